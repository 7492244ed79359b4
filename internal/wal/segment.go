package wal

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorumlab/node"
)

// segment is one of the files that make up a log.
type segment struct {
	file       string
	first      uint64 // number of the segment's first record
	superseded bool   // later segments have replaced all of its records
}

// supersede marks the segments that are entirely replaced by a new segment starting at record
// first.
func supersede(segments []segment, first uint64) {
	for i := range segments {
		segments[i].superseded = segments[i].superseded || segments[i].first >= first
	}
}

func segmentFile(name string, number uint64) string { return numberedFile(name, ".", number) }

// numberedFile returns a file name such as raft.000007. It avoids package fmt for speed, because
// every snapshot needs multiple names.
func numberedFile(name, separator string, number uint64) string {
	const zeros = "000000"
	digits := strconv.FormatUint(number, 10)
	return name + separator + zeros[min(len(digits), len(zeros)):] + digits
}

// segmentNumber parses the number from a segment's file name. It returns false if file is not a
// segment of the named log.
func segmentNumber(name, file string) (uint64, bool) {
	digits, ok := strings.CutPrefix(file, name+".")
	if !ok {
		return 0, false
	}
	number, err := strconv.ParseUint(digits, 10, 64)
	return number, err == nil && segmentFile(name, number) == file
}

// readSegments reads all segments of a log. It also returns the number of the newest segment, or
// zero if there are none.
func readSegments(disk node.Disk, name string) (r recovery, newest uint64, err error) {
	files, err := disk.List()
	if err != nil {
		return recovery{}, 0, err
	}
	var numbers []uint64
	for _, file := range files {
		if number, ok := segmentNumber(name, file); ok {
			numbers = append(numbers, number)
		}
	}
	slices.Sort(numbers)
	names, contents := make([]string, len(numbers)), make([][]byte, len(numbers))
	for i, number := range numbers {
		names[i] = segmentFile(name, number)
		if contents[i], err = disk.Read(names[i]); err != nil {
			return recovery{}, 0, fmt.Errorf("%s: %w", names[i], err)
		}
		newest = number
	}
	r = read(names, contents)
	if kept, ok := disk.(Numbers); ok {
		r.recordedEnd = kept.Number(EndName(name))
	}
	if slices.Contains(files, lossFile(name)) {
		r.loss, err = readLoss(disk, name)
	}
	return r, newest, err
}

// Cut causes the next record to start a new segment, so that Drop can later remove the earlier
// segments.
func (l *Log) Cut() { l.file, l.length = "", 0 }

// WorthCompacting reports whether it is worthwhile to replace the records since the last Cut with
// new records that total kept bytes. If the new records are large and little space would be saved,
// the protocol should wait for its next snapshot. This avoids rewriting a large command with every
// snapshot.
func (l *Log) WorthCompacting(kept int) bool {
	const short = 1 << 20
	return kept <= short || 3*int64(kept) <= 2*(l.length-int64(kept))
}

// Drop discards the records numbered below n, once everything written so far is durable. This
// happens in two steps. First, subsequent records mark the old records as dropped. Once that mark
// is durable, the segments that contain only dropped records are removed. The mark is needed
// because a crash or a failed sync may bring removed segments back, and the records missing between
// them and the rest of the log would otherwise look like corruption.
func (l *Log) Drop(n uint64) {
	l.dropBelow = max(l.dropBelow, min(n, l.written.records+1))
	l.dropAfter = l.written.writes
}

// dropped returns the value of the next frame's dropped field, which declares all lower-numbered
// records to be discarded. A call to Drop takes effect here only once the writes that preceded it
// are durable.
func (l *Log) dropped() uint64 {
	if l.durable.writes < l.dropAfter {
		return l.written.dropped
	}
	return l.dropBelow
}

// removeSegments deletes the segment files that are no longer needed. A segment is kept until a
// later frame shows that the next segment's first record is durable, because until then corruption
// in the next segment would look like an incomplete write.
func (l *Log) removeSegments() {
	if len(l.segments) < 2 || l.durable.writes < l.dropAfter {
		return
	}
	next := segment{superseded: true} // the oldest live segment after index i
	for i, s := range slices.Backward(l.segments) {
		if !next.superseded && l.durable.mark >= next.first && (s.superseded || next.first <= l.durable.dropped) {
			if err := l.env.Disk().Remove(s.file); err != nil {
				l.fail(err)
				return
			}
			l.segments = slices.Delete(l.segments, i, i+1)
			l.written.writes++
		}
		if !s.superseded {
			next = s
		}
	}
}
