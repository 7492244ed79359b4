package wal

import (
	"fmt"

	"quorumlab/node"
)

// Log is a write-ahead log on one machine's disk, together with its auxiliary files. It belongs to
// a handler, and must be used only from within that handler's methods.
//
// Records are numbered from 1 in the order in which they were appended. Neither a restart nor a
// call to Drop renumbers them.
type Log struct {
	env    node.Env
	name   string
	failed error // the error that made the log unusable, or nil

	numbers Numbers // nil if the disk does not implement Numbers
	endName string
	lost    bool // the log was recreated after the server lost data (see MarkLoss), so other files may be missing

	written position // everything written so far
	durable position // everything covered by a completed sync
	syncing node.Sync
	covered position // everything covered by the sync in progress

	segments  []segment // oldest first
	file      string    // the segment being written; if empty, the next record starts a new segment
	newest    uint64    // number of the newest segment
	dropBelow uint64    // records below this number are to be dropped
	dropAfter uint64    // records are dropped only once this many writes are durable
	length    int64     // total bytes in the records since the last Cut

	previous uint32 // checksum of the last frame
	buffer   []byte // reusable buffer for encoding a frame or file
	held     []heldMessage
	copies   map[string]uint64 // latest version number written for each file that has two copies

	ungrouped *ungrouped // nil unless group commit is disabled
}

// position identifies a point in the log's history of writes.
type position struct {
	records uint64 // number of the last record
	mark    uint64 // durability mark stored in the last record
	dropped uint64 // the last record's header declares all records below this number to be discarded
	writes  uint64 // number of writes to records and files since the process started
}

// heldMessage is a message that is held back until the given number of writes are durable.
type heldMessage struct {
	writes  uint64
	to      node.ID
	message node.Message
}

// Open reads the named log, whose segments are the files name.000001, name.000002, and so on. It
// returns the record payloads, oldest first, excluding any that were dropped (see Drop). The caller
// must not modify the payloads. If no segments exist, the log is empty. Any torn tail is discarded.
//
// A record is considered durable only if a later frame marks it as such, because a process that
// exited while its machine stayed up may have left its last records only in the operating system's
// cache. Open rewrites the unmarked records at the start of a new segment, and the first call to
// Flush on an existing log always starts a sync.
//
// If the log is corrupt, Open returns a *CorruptError and leaves the files unchanged (see Restart).
// Any other error comes from the disk.
func Open(env node.Env, name string) (*Log, [][]byte, error) {
	l := newLog(env, name)
	r, newest, err := readSegments(env.Disk(), name)
	if err != nil {
		return nil, nil, fmt.Errorf("write-ahead log: %w", err)
	}
	if err := r.check(name); err != nil {
		return nil, nil, err
	}
	l.segments, l.newest = r.segments, newest
	if len(r.segments) == 0 {
		return l, nil, nil
	}
	l.durable.records = min(r.durable(), r.last())
	l.durable.mark, l.durable.dropped = l.durable.records, r.dropped
	l.written = l.durable
	l.written.records, l.written.writes = r.last(), 1
	l.Drop(r.dropped)
	if len(r.frames) > 0 {
		l.previous = r.frames[len(r.frames)-1].checksum
	}
	for _, f := range r.kept() {
		l.length += int64(len(f.payload))
	}
	if err := l.copyUncertain(r.frames); err != nil {
		return nil, nil, err
	}
	return l, payloads(r.kept()), nil
}

func newLog(env node.Env, name string) *Log {
	numbers, _ := env.Disk().(Numbers)
	return &Log{env: env, name: name, numbers: numbers, endName: EndName(name), copies: make(map[string]uint64)}
}

// copyUncertain rewrites the records that may not be durable into a new segment.
func (l *Log) copyUncertain(frames []frame) error {
	var content []byte
	var first uint64
	for _, f := range frames {
		if f.number > l.durable.records {
			if first == 0 {
				first = f.number
			}
			content = append(content, f.encoded...)
		}
	}
	if first == 0 {
		return nil
	}
	l.begin(first)
	if err := l.env.Disk().Replace(l.file, content); err != nil {
		return l.fail(err)
	}
	return nil
}

// begin starts a new segment whose first record has the given number.
func (l *Log) begin(first uint64) {
	l.newest++
	l.file = segmentFile(l.name, l.newest)
	supersede(l.segments, first)
	l.segments = append(l.segments, segment{file: l.file, first: first})
}

// Restart atomically replaces the entire log with the given records, so that a crash leaves either
// the old log or the new one. A protocol calls it to recover from corruption that its peers can
// repair. It passes the intact records that precede the corruption, followed by a protocol-specific
// record that describes what is missing.
func Restart(env node.Env, name string, records [][]byte) (*Log, error) {
	r, newest, err := readSegments(env.Disk(), name)
	if err != nil {
		return nil, fmt.Errorf("write-ahead log: %w", err)
	}
	l := newLog(env, name)
	l.segments = r.segments
	l.newest = newest
	l.lost = r.loss != nil
	// Number the new records after the highest number used so far. Otherwise, a frame in a replaced
	// segment could claim that a record beyond the new log's end was durable, and the log would
	// appear corrupt.
	l.written = position{records: r.highest(), writes: 1}
	l.durable.records = l.written.records
	var content []byte
	for _, record := range records {
		l.written.records++
		n := frameNumbers{number: l.written.records, mark: l.durable.records}
		content, l.previous = appendFrame(content, l.previous, n, record)
	}
	supersede(l.segments, 0)
	l.begin(l.durable.records + 1)
	l.dropAfter = 1
	if err := env.Disk().Replace(l.file, content); err != nil {
		return nil, l.fail(err)
	}
	if l.lost {
		if err := env.Disk().Remove(lossFile(name)); err != nil {
			return nil, l.fail(err)
		}
	}
	return l, nil
}

// Append adds a copy of record, which must not exceed 64 MiB, to the log. The record is not durable
// until a sync started by Flush completes. After a disk error, the log is no longer usable.
func (l *Log) Append(record []byte) error {
	if l.failed != nil {
		return l.failed
	}
	if len(record) > MaxRecordBytes {
		return fmt.Errorf("write-ahead log %s: record of %d bytes exceeds the limit of %d bytes", l.name, len(record), MaxRecordBytes)
	}
	n := frameNumbers{number: l.written.records + 1, mark: l.mark(), dropped: l.dropped()}
	if l.file == "" {
		l.begin(n.number)
	}
	header, checksum := appendHeader(l.buffer[:0], l.previous, n, record)
	if err := l.writeFrame(header, record); err != nil {
		return l.fail(err)
	}
	l.previous, l.length = checksum, l.length+int64(len(record))
	l.written = position{records: n.number, mark: n.mark, dropped: n.dropped, writes: l.written.writes + 1}
	return nil
}

// writeFrame appends a frame to the current segment. A large payload is written separately from its
// header, because a second write is cheaper than copying it.
func (l *Log) writeFrame(header, payload []byte) error {
	disk := l.env.Disk()
	if len(payload) <= maxBuffer {
		framed := append(header, payload...)
		l.buffer = Reusable(framed)
		return disk.Append(l.file, framed)
	}
	if err := disk.Append(l.file, header); err != nil {
		return err
	}
	return disk.Append(l.file, payload)
}

// maxBuffer is the capacity of the largest buffer that is kept for reuse. An idle server retains
// two such buffers.
const maxBuffer = 1536 << 10

// Reusable returns b if it is small enough to keep for reuse, or nil if its memory should be
// released.
func Reusable(b []byte) []byte {
	if cap(b) > maxBuffer {
		return nil
	}
	return b
}

// Send sends m as soon as all records and files written so far are durable, which may be
// immediately. Messages are sent in the order in which Send was called.
func (l *Log) Send(to node.ID, m node.Message) {
	if l.failed != nil {
		return // the state that m depends on may never become durable
	}
	if l.durable.writes == l.written.writes {
		l.env.Send(to, m)
		return
	}
	l.held = append(l.held, heldMessage{writes: l.written.writes, to: to, message: m})
}

// Flush starts a sync if any written data is not yet durable. If a sync is already in progress,
// Synced starts the next one when it completes. Protocols call Flush at the end of every handler
// call.
func (l *Log) Flush() {
	l.queueSyncs()
	if l.failed != nil || l.syncing != 0 {
		return
	}
	l.removeSegments()
	if l.failed == nil && l.durable.writes != l.written.writes {
		l.syncing = l.env.Disk().Sync()
		l.covered = l.takeSync()
	}
}

// Synced must be called from the handler's Synced method for every sync. It sends the messages that
// were waiting for the sync, and starts another sync if more data has been written in the meantime.
// It ignores successful syncs that the log did not start.
//
// Any failed sync may have lost records from this log, even if a later sync succeeds (Rebello et
// al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020). After a failure, Synced
// therefore returns the error, the log becomes unusable, and held messages are never sent.
func (l *Log) Synced(s node.Sync, err error) error {
	if l.failed != nil {
		return l.failed
	}
	if err != nil {
		return l.fail(err)
	}
	if l.syncing == 0 || s != l.syncing {
		return nil
	}
	l.syncing = 0
	l.durable = l.covered
	l.finishSync()
	if l.numbers != nil {
		l.numbers.Raise(l.endName, l.durable.records)
	}
	l.release()
	l.Flush()
	return l.failed
}

// Appended returns the number of the last record appended, or zero if there is none.
func (l *Log) Appended() uint64 { return l.written.records }

// Durable returns the number of the last record that is known to be durable. All earlier records
// are durable too.
func (l *Log) Durable() uint64 { return l.durable.records }

// Written returns the number of writes since the process started. Pass the result to Covers later
// to find out whether those writes are durable.
func (l *Log) Written() uint64 { return l.written.writes }

// Failed reports whether a write or sync has failed. After a failure, the result of Written no
// longer increases.
func (l *Log) Failed() bool { return l.failed != nil }

// Err returns the error that made the log unusable, or nil.
func (l *Log) Err() error { return l.failed }

// Covers reports whether all writes up to a count previously returned by Written are durable.
func (l *Log) Covers(written uint64) bool { return l.durable.writes >= written }

// release sends the held messages whose data has become durable.
func (l *Log) release() {
	released := 0
	for _, h := range l.held {
		if h.writes > l.durable.writes {
			break
		}
		l.env.Send(h.to, h.message)
		released++
	}
	rest := copy(l.held, l.held[released:])
	clear(l.held[rest:]) // allow the sent messages to be garbage collected
	l.held = l.held[:rest]
}

// fail records an error that makes the log unusable, and returns it.
func (l *Log) fail(err error) error {
	l.failed = fmt.Errorf("write-ahead log %s: %w", l.name, err)
	return l.failed
}
