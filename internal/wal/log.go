package wal

import (
	"fmt"

	"quorumlab/node"
)

// Log is a write-ahead log on one machine's disk, with the small files beside it. It is
// part of a handler. Use it only within the handler's calls.
//
// Records are numbered from 1 in the order in which they were appended. Restarts and
// Drop never change the numbers.
type Log struct {
	env    node.Env
	name   string
	failed error // the error that ended the log; nil while it can be used

	numbers Numbers // nil if the disk has none
	endName string
	lost    bool // it was restarted after MarkLoss, so other files may be missing

	written position // everything written so far
	durable position // covered by a completed sync
	syncing node.Sync
	covered position // covered by the sync under way

	segments  []segment // oldest first
	file      string    // the segment being written; if empty, the next record begins one
	newest    uint64    // number of the newest segment
	dropBelow uint64    // drop the records below this number
	dropAfter uint64    // once this many writes are durable
	length    int64     // of the records since the last Cut

	previous uint32 // checksum of the last frame
	buffer   []byte // the current frame or file; its memory is used again
	held     []heldMessage
	copies   map[string]uint64 // the newest written version number of each file in two copies

	ungrouped *ungrouped // nil with group commit
}

// position is an amount of written data.
type position struct {
	records uint64 // the mark of the last record: the last durable record
	mark    uint64 // all records below this number are marked as dropped
	dropped uint64 // and given up below here
	writes  uint64 // number of writes to records and files since the process started
}

// heldMessage is a message that waits until this many writes are durable.
type heldMessage struct {
	writes  uint64
	to      node.ID
	message node.Message
}

// Open reads the log with the given name. Its segments are the files name.000001,
// name.000002, and so on. Open returns the payloads of the records, oldest first,
// without dropped ones (see Drop). The caller must not change them. Without files, the
// log is empty. A torn tail is removed.
//
// Records count as durable only if the log marks them so. A process that stopped while
// its machine continued may have left its last records only in memory. So Open writes
// these records again, at the beginning of a new segment, and the first Flush always
// starts a sync.
//
// The error is a *CorruptError if the log is damaged; the files are then unchanged (see
// Restart). Otherwise it is the error of the disk.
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

// copyUncertain begins a new segment with the records that may not be durable.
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

// begin starts a new segment.
func (l *Log) begin(first uint64) {
	l.newest++
	l.file = segmentFile(l.name, l.newest)
	supersede(l.segments, first)
	l.segments = append(l.segments, segment{file: l.file, first: first})
}

// Restart replaces the whole log by the given records. After a crash, the disk has
// either the old log or the new one. A protocol calls it after damage that its peers
// can repair. It passes the intact records before the damage, and a record of its own
// that says what is missing.
func Restart(env node.Env, name string, records [][]byte) (*Log, error) {
	r, newest, err := readSegments(env.Disk(), name)
	if err != nil {
		return nil, fmt.Errorf("write-ahead log: %w", err)
	}
	l := newLog(env, name)
	l.segments = r.segments
	l.newest = newest
	l.lost = r.loss != nil
	// The new log continues after the highest number used so far. Otherwise, marks in
	// the replaced segments would suggest that the new log is damaged.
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

// Append adds a copy of a record of at most 64 MiB to the log. It is not durable yet:
// Flush starts the sync. After an error of the disk, the log can't be used any more.
func (l *Log) Append(record []byte) error {
	if l.failed != nil {
		return l.failed
	}
	if len(record) > MaxRecordBytes {
		return fmt.Errorf("write-ahead log %s: a record of %d bytes is longer than the limit of %d bytes", l.name, len(record), MaxRecordBytes)
	}
	n := frameNumbers{number: l.written.records + 1, mark: l.durable.records, dropped: l.dropped()}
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

// writeFrame appends a frame to the segment. For a long one, a second write costs less than a copy.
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

// maxBuffer is the length of the longest buffer that is used again. An idle server keeps two of them.
const maxBuffer = 1536 << 10

// Reusable returns a buffer to use again, or nil if it is so long that its memory should be freed.
func Reusable(b []byte) []byte {
	if cap(b) > maxBuffer {
		return nil
	}
	return b
}

// Send sends m once all records and files written so far are durable, or at once if
// they already are. Messages are sent in the order of the calls.
func (l *Log) Send(to node.ID, m node.Message) {
	if l.failed != nil {
		return // what m promises may never become durable
	}
	if l.durable.writes == l.written.writes {
		l.env.Send(to, m)
		return
	}
	l.held = append(l.held, heldMessage{writes: l.written.writes, to: to, message: m})
}

// Flush starts a sync if there is data that is not durable. If a sync is already under
// way, Synced starts the next one. Protocols call Flush at the end of each handler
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

// Synced must be called from the handler's method of that name, for every sync. It
// sends the messages that waited for this sync, and starts the next one if more was
// written meanwhile. It ignores successful syncs that the log did not start.
//
// Any failed sync may have lost records of this log, and a later successful one proves
// nothing (Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC
// 2020). So after an error, the log can't be used any more, and waiting messages are
// never sent. Synced returns that error.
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
	if l.numbers != nil {
		l.numbers.Raise(l.endName, l.durable.records)
	}
	l.release()
	l.Flush()
	return l.failed
}

// Appended returns the number of the last record, or zero if there was none.
func (l *Log) Appended() uint64 { return l.written.records }

// Durable returns the number of the last record that is known to be durable. All
// earlier ones are durable too.
func (l *Log) Durable() uint64 { return l.durable.records }

// Written returns the number of writes since the process started, to pass to Covers.
func (l *Log) Written() uint64 { return l.written.writes }

// Failed reports whether a write or a sync has failed. Written then counts no further writes.
func (l *Log) Failed() bool { return l.failed != nil }

// Err returns the error that has ended the log, or nil.
func (l *Log) Err() error { return l.failed }

// Covers reports whether the given number of writes, returned by Written, is durable.
func (l *Log) Covers(written uint64) bool { return l.durable.writes >= written }

// release sends the waiting messages whose data is durable now.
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
	clear(l.held[rest:]) // release their memory
	l.held = l.held[:rest]
}

// fail makes the log unusable.
func (l *Log) fail(err error) error {
	l.failed = fmt.Errorf("write-ahead log %s: %w", l.name, err)
	return l.failed
}
