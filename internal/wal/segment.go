package wal

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorumlab/node"
)

// segment is one of the files of a log.
type segment struct {
	file       string
	first      uint64 // number of its first record
	superseded bool   // later segments have replaced all its records
}

// supersede marks the segments that are replaced by a segment with this first record.
func supersede(segments []segment, first uint64) {
	for i := range segments {
		segments[i].superseded = segments[i].superseded || segments[i].first >= first
	}
}

func segmentFile(name string, number uint64) string { return numberedFile(name, ".", number) }

// numberedFile returns a name like raft.000007. Each snapshot needs several, and fmt is slow.
func numberedFile(name, separator string, number uint64) string {
	const zeros = "000000"
	digits := strconv.FormatUint(number, 10)
	return name + separator + zeros[min(len(digits), len(zeros)):] + digits
}

// segmentNumber returns the number in a segment's file name.
func segmentNumber(name, file string) (uint64, bool) {
	digits, ok := strings.CutPrefix(file, name+".")
	if !ok {
		return 0, false
	}
	number, err := strconv.ParseUint(digits, 10, 64)
	return number, err == nil && segmentFile(name, number) == file
}

// readSegments reads the segments of a log. It also returns the number of the newest
// one, or zero if there is none.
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

// Cut makes the next record begin a new segment, so that Drop can remove the earlier
// ones.
func (l *Log) Cut() { l.file, l.length = "", 0 }

// WorthCompacting reports whether to replace the records since the last Cut by new ones of
// the given length. If those are long and little would be dropped, the protocol should wait for its
// next snapshot. Otherwise, it could write a long command again with every snapshot.
func (l *Log) WorthCompacting(kept int) bool {
	const short = 1 << 20
	return kept <= short || 3*int64(kept) <= 2*(l.length-int64(kept))
}

// Drop removes the records numbered below n, once everything written so far is durable.
// First, later records mark them as dropped. When that is durable too, segments that
// hold only dropped records are removed. A crash or a failed sync may bring these
// segments back. Without the mark, the records missing between them and the log would
// look like damage.
func (l *Log) Drop(n uint64) {
	l.dropBelow = max(l.dropBelow, min(n, l.written.records+1))
	l.dropAfter = l.written.writes
}

// dropped returns the number below which all records are dropped.
func (l *Log) dropped() uint64 {
	if l.durable.writes < l.dropAfter {
		return l.written.dropped
	}
	return l.dropBelow
}

// removeSegments removes segments that are no longer needed. A segment stays until a
// later record marks its successor as durable. Before that, damage to the successor
// would look like a torn tail.
func (l *Log) removeSegments() {
	if len(l.segments) < 2 || l.durable.writes < l.dropAfter {
		return
	}
	next := segment{superseded: true} // the oldest segment in use after i
	for i := len(l.segments) - 1; i >= 0; i-- {
		s := l.segments[i]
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
