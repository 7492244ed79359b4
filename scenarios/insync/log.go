package insync

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"slices"
	"sort"

	"quorumlab/node"
)

// log is a broker's record log, kept both in memory and in a file. The file contains the start
// offset, followed by the length, checksum and contents of each record.
type log struct {
	disk    node.Disk
	start   int64
	records []Record
	ends    []int // file offset of the end of each record

	durable int64  // all records below this offset have been synced
	syncs   []sync // syncs in flight
}

// sync is an in-flight disk sync that will make all records below offset end durable.
type sync struct {
	number node.Sync
	end    int64
}

const (
	logFile     = "log"
	prefixBytes = 8
	headerBytes = 8
)

// openLog recovers a log from disk, discarding everything from the first incomplete or corrupt
// record onwards.
func openLog(disk node.Disk) (*log, error) {
	l := &log{disk: disk}
	defer func() { l.sync() }() // the records that we read may not be durable yet
	content, err := disk.Read(logFile)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(content) < prefixBytes {
		return l, l.reset(0)
	}
	if err != nil {
		return nil, err
	}
	l.start = int64(binary.BigEndian.Uint64(content))
	at := prefixBytes
	for {
		r, size, whole := decodeRecord(content[at:])
		if !whole {
			return l, disk.Truncate(logFile, at)
		}
		at += size
		l.records, l.ends = append(l.records, r), append(l.ends, at)
	}
}

func encodeRecord(r Record) []byte {
	body := binary.AppendUvarint(nil, r.Epoch)
	body = binary.AppendUvarint(body, r.Producer)
	body = binary.AppendUvarint(body, r.Number)
	body = append(body, r.Value...)
	b := binary.BigEndian.AppendUint32(nil, uint32(len(body)))
	b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(body))
	return append(b, body...)
}

func decodeRecord(b []byte) (r Record, size int, whole bool) {
	if len(b) < headerBytes {
		return r, 0, false
	}
	length := int(binary.BigEndian.Uint32(b))
	if length > len(b)-headerBytes {
		return r, 0, false
	}
	body := b[headerBytes : headerBytes+length]
	if crc32.ChecksumIEEE(body) != binary.BigEndian.Uint32(b[4:]) {
		return r, 0, false
	}
	for _, field := range []*uint64{&r.Epoch, &r.Producer, &r.Number} {
		value, n := binary.Uvarint(body)
		if n <= 0 {
			return r, 0, false
		}
		*field, body = value, body[n:]
	}
	r.Value = string(body)
	return r, headerBytes + length, true
}

// end returns the offset of the next record to be appended.
func (l *log) end() int64 { return l.start + int64(len(l.records)) }

// from returns up to limit records in the offset range [offset, until). The caller must not modify
// them.
func (l *log) from(offset, until int64, limit int) []Record {
	until = min(until, offset+int64(limit))
	if offset < l.start || offset >= until {
		return nil
	}
	return l.records[offset-l.start : until-l.start : until-l.start]
}

// last returns the log's end offset and the epoch of its last record.
func (l *log) last() End { return End{l.end(), l.lastEpoch()} }

// lastEpoch returns the epoch of the last record, or zero if the log is empty.
func (l *log) lastEpoch() uint64 {
	if len(l.records) == 0 {
		return 0
	}
	return l.records[len(l.records)-1].Epoch
}

// agrees reports whether the record just before offset has the given epoch. It also returns true if
// that record precedes the start of the log.
func (l *log) agrees(offset int64, epoch uint64) bool {
	return offset <= l.start || offset <= l.end() && l.records[offset-1-l.start].Epoch == epoch
}

// endOf finds the last record whose epoch is at most the given epoch. It returns the offset that
// follows that record, and the record's epoch.
func (l *log) endOf(epoch uint64) (int64, uint64) {
	n := sort.Search(len(l.records), func(i int) bool { return l.records[i].Epoch > epoch })
	if n == 0 {
		return l.start, 0
	}
	return l.start + int64(n), l.records[n-1].Epoch
}

// find reports whether the log already contains a producer's record with the given sequence number,
// which it assumes if the producer's latest record has that number or a higher one. The offset is
// always that of the latest record, because no client is waiting for the offsets of earlier
// records.
func (l *log) find(producer, number uint64) (offset int64, found bool) {
	for i := len(l.records) - 1; i >= 0 && producer != 0; i-- {
		if r := l.records[i]; r.Producer == producer {
			return l.start + int64(i), r.Number >= number
		}
	}
	return 0, false
}

// offsetOf returns the offset of the producer's record with exactly the given sequence number.
func (l *log) offsetOf(producer, number uint64) (offset int64, found bool) {
	for i, r := range slices.Backward(l.records) {
		if r.Producer == producer && r.Number <= number {
			return l.start + int64(i), r.Number == number
		}
	}
	return 0, false
}

func (l *log) append(records ...Record) error {
	for _, r := range records {
		b := encodeRecord(r)
		if err := l.disk.Append(logFile, b); err != nil {
			return err
		}
		l.records, l.ends = append(l.records, r), append(l.ends, l.size()+len(b))
	}
	l.sync()
	return nil
}

// sync starts a disk sync that covers all records appended so far.
func (l *log) sync() { l.syncs = append(l.syncs, sync{l.disk.Sync(), l.end()}) }

// synced advances the durable offset when sync n completes.
func (l *log) synced(n node.Sync) {
	for len(l.syncs) > 0 && l.syncs[0].number <= n {
		l.durable = l.syncs[0].end
		l.syncs = l.syncs[1:]
	}
}

// size returns the size of the log file in bytes.
func (l *log) size() int {
	if len(l.ends) == 0 {
		return prefixBytes
	}
	return l.ends[len(l.ends)-1]
}

// truncate removes all records at or after offset. If offset precedes the start of the log, the log
// is emptied and restarts at that offset, because a follower could not otherwise back up to a point
// at which its log matches the leader's.
func (l *log) truncate(offset int64) error {
	if offset >= l.end() {
		return nil
	}
	// Earlier syncs do not cover the records that will replace the truncated records.
	l.durable = min(l.durable, offset)
	for i := range l.syncs {
		l.syncs[i].end = min(l.syncs[i].end, offset)
	}
	if offset < l.start {
		return l.reset(offset)
	}
	n := offset - l.start
	l.records, l.ends = l.records[:n:n], l.ends[:n]
	err := l.disk.Truncate(logFile, l.size())
	l.sync()
	return err
}

// drop removes all records before offset.
func (l *log) drop(offset int64) error {
	if offset <= l.start {
		return nil
	}
	return l.rewrite(offset, l.from(min(offset, l.end()), l.end(), len(l.records)))
}

// reset empties the log and sets its start offset.
func (l *log) reset(offset int64) error { return l.rewrite(offset, nil) }

// rewrite atomically replaces the log with the given start offset and records.
func (l *log) rewrite(start int64, records []Record) error {
	content := binary.BigEndian.AppendUint64(nil, uint64(start))
	var ends []int
	for _, r := range records {
		content = append(content, encodeRecord(r)...)
		ends = append(ends, len(content))
	}
	l.start = start
	l.records = append([]Record(nil), records...)
	l.ends = ends
	err := l.disk.Replace(logFile, content)
	l.sync()
	return err
}
