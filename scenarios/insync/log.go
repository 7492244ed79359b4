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

// log is a log that starts at an offset, and its file. The file has that offset, and then the
// length, checksum and contents of each record.
type log struct {
	disk    node.Disk
	start   int64
	records []Record
	ends    []int // where each record ends in the file

	durable int64  // everything before this offset is on disk
	syncs   []sync // syncs under way
}

// sync makes everything before an offset durable.
type sync struct {
	number node.Sync
	end    int64
}

const (
	logFile     = "log"
	prefixBytes = 8
	headerBytes = 8
)

// openLog reads a log after a crash, up to the first incomplete record.
func openLog(disk node.Disk) (*log, error) {
	l := &log{disk: disk}
	defer func() { l.sync() }() // the records read may only be in memory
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

// end is the offset of the next record.
func (l *log) end() int64 { return l.start + int64(len(l.records)) }

// from returns the records between two offsets, up to a maximum number. The caller must not
// change them.
func (l *log) from(offset, until int64, limit int) []Record {
	until = min(until, offset+int64(limit))
	if offset < l.start || offset >= until {
		return nil
	}
	return l.records[offset-l.start : until-l.start : until-l.start]
}

// last returns where the log ends.
func (l *log) last() End { return End{l.end(), l.lastEpoch()} }

// lastEpoch returns the epoch of the last record, or zero.
func (l *log) lastEpoch() uint64 {
	if len(l.records) == 0 {
		return 0
	}
	return l.records[len(l.records)-1].Epoch
}

// agrees reports whether the record right before an offset has the given epoch.
func (l *log) agrees(offset int64, epoch uint64) bool {
	return offset <= l.start || offset <= l.end() && l.records[offset-1-l.start].Epoch == epoch
}

// endOf returns where the records of epochs up to the given one end, and the last of these
// epochs.
func (l *log) endOf(epoch uint64) (int64, uint64) {
	n := sort.Search(len(l.records), func(i int) bool { return l.records[i].Epoch > epoch })
	if n == 0 {
		return l.start, 0
	}
	return l.start + int64(n), l.records[n-1].Epoch
}

// find returns the offset of a record by its producer's number. It doesn't look for numbers
// before the producer's last: those records are stored, and no client waits for them.
func (l *log) find(producer, number uint64) (offset int64, found bool) {
	for i := len(l.records) - 1; i >= 0 && producer != 0; i-- {
		if r := l.records[i]; r.Producer == producer {
			return l.start + int64(i), r.Number >= number
		}
	}
	return 0, false
}

// offsetOf returns the offset of the record with exactly this number.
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

// sync starts to make all records durable.
func (l *log) sync() { l.syncs = append(l.syncs, sync{l.disk.Sync(), l.end()}) }

// synced takes the end of a sync.
func (l *log) synced(n node.Sync) {
	for len(l.syncs) > 0 && l.syncs[0].number <= n {
		l.durable = l.syncs[0].end
		l.syncs = l.syncs[1:]
	}
}

// size returns the size of the file.
func (l *log) size() int {
	if len(l.ends) == 0 {
		return prefixBytes
	}
	return l.ends[len(l.ends)-1]
}

// truncate removes the records from an offset on. If the log starts after that offset, it starts
// there again. Otherwise a follower could never get back to where its leader's log agrees.
func (l *log) truncate(offset int64) error {
	if offset >= l.end() {
		return nil
	}
	// Earlier syncs don't cover the records that replace them.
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

// drop removes the records before an offset.
func (l *log) drop(offset int64) error {
	if offset <= l.start {
		return nil
	}
	return l.rewrite(offset, l.from(min(offset, l.end()), l.end(), len(l.records)))
}

// reset makes an empty log that starts at an offset.
func (l *log) reset(offset int64) error { return l.rewrite(offset, nil) }

// rewrite replaces all records.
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
