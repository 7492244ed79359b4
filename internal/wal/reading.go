package wal

import (
	"errors"
	"fmt"
	"slices"
)

// ErrCorrupt means that durable data can't be read.
var ErrCorrupt = errors.New("write-ahead log: corrupt")

// CorruptError reports damage in the middle of a log. It wraps ErrCorrupt, and holds
// what a protocol needs for a repair by its peers.
type CorruptError struct {
	Name   string   // of the log
	Record uint64   // the oldest unreadable record; 0 if its number is unknown
	Before [][]byte // the intact records before it
	// After holds the readable records after the damage, in the order of the files.
	// Some records between them may be missing, and some may already have been
	// replaced.
	After [][]byte
	Loss  *Loss // nil unless MarkLoss was called
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("%v: %s: record %d was durable and is unreadable, after %d whole ones; %d more can be read behind it",
		ErrCorrupt, e.Name, e.Record, len(e.Before), len(e.After))
}

func (e *CorruptError) Unwrap() error { return ErrCorrupt }

// recovery assembles a log from its segments.
type recovery struct {
	segments    []segment
	frames      []frame // the consecutive records of the log
	strays      []frame // all other readable records
	dropped     uint64  // all records below this number have been dropped
	gaps        []gap
	recordedEnd uint64 // the last durable record according to Numbers
	loss        *Loss  // see MarkLoss
}

// gap is an unreadable part of a segment that later frames of the same segment mark as
// durable. Frames of other segments don't count: they may hold copies of the same
// records, and then the log has no gap. But only this segment has the records after the
// gap.
type gap struct {
	segment int    // its index among the files
	last    uint64 // the last record that cannot be read
}

// findGaps finds the gaps of a segment. Each readable frame after a break follows the
// record with the previous number. That record is unreadable, or among the frames
// itself. If it was marked as durable, a crash can't be the cause.
func findGaps(segment int, strays []frame) (gaps []gap) {
	mark := uint64(0)
	for _, f := range strays {
		mark = max(mark, f.mark)
	}
	for _, f := range strays {
		if f.number <= mark+1 {
			gaps = append(gaps, gap{segment, f.number - 1})
		}
	}
	return gaps
}

// read reads the segments, oldest first.
func read(files []string, contents [][]byte) (r recovery) {
	chains := make([][]frame, len(files))
	for i, content := range contents {
		chain, end := readChain(content)
		chains[i] = chain
		strays := findFrames(content[end:])
		r.strays = append(r.strays, strays...)
		r.gaps = append(r.gaps, findGaps(i, strays)...)
		for _, f := range chain {
			r.dropped = max(r.dropped, f.dropped)
		}
	}
	for _, f := range r.strays {
		r.dropped = max(r.dropped, f.dropped)
	}
	for i, file := range files {
		r.add(file, chains[i])
	}
	return r
}

// kept returns the records that were not dropped. A crash may bring back some of the
// dropped ones without their predecessors, and then they can't be used.
func (r *recovery) kept() []frame {
	skipped := 0
	for skipped < len(r.frames) && r.frames[skipped].number < r.dropped {
		skipped++
	}
	return r.frames[skipped:]
}

func (r *recovery) last() uint64 {
	if len(r.frames) == 0 {
		return 0
	}
	return r.frames[len(r.frames)-1].number
}

// add adds the next segment. Its first frame says after which record it continues the
// log. It replaces all later records. If the segment doesn't continue the log, its
// records are strays: the records before them are damaged, or were lost and then
// written again in a later segment.
func (r *recovery) add(file string, chain []frame) {
	if len(chain) == 0 {
		r.segments = append(r.segments, segment{file: file, superseded: true})
		return
	}
	head := chain[0]
	switch {
	case r.continues(head):
		kept := head.number - r.frames[0].number
		r.frames = append(r.frames[:kept], chain...) // in place, because the segment replaces these records
		r.supersede(head.number)
	case head.previous == 0, head.number <= r.dropped:
		// The log begins here: with the first record ever, after a Restart, or because
		// all earlier records were dropped.
		r.frames = chain
		r.supersede(0)
	default:
		r.strays = append(r.strays, chain...)
		r.segments = append(r.segments, segment{file: file, superseded: true})
		return
	}
	r.segments = append(r.segments, segment{file: file, first: head.number})
}

// supersede marks what the next segment replaces.
func (r *recovery) supersede(first uint64) {
	supersede(r.segments, first)
	next := len(r.segments)
	r.gaps = slices.DeleteFunc(r.gaps, func(g gap) bool { return g.segment < next && g.last >= first })
}

// continues reports whether a frame follows a record of the log.
func (r *recovery) continues(f frame) bool {
	if len(r.frames) == 0 || f.number < r.frames[0].number || f.number > r.last()+1 {
		return false
	}
	if f.number == r.frames[0].number {
		return f.previous == r.frames[0].previous
	}
	return f.previous == r.frames[f.number-r.frames[0].number-1].checksum
}

// check reports damage. The end of the log is no torn tail if a stray frame marks later
// records as durable, or if a segment in use has a gap.
func (r *recovery) check(name string) error {
	corrupt := slices.ContainsFunc(r.strays, func(f frame) bool { return f.mark > r.last() })
	gap := slices.ContainsFunc(r.gaps, func(g gap) bool { return g.last >= r.dropped })
	if !corrupt && !gap && r.recordedEnd <= r.last() && r.loss == nil {
		return nil
	}
	e := &CorruptError{Name: name, Before: payloads(r.kept()), After: payloads(r.strays), Loss: r.loss}
	if len(r.frames) > 0 {
		e.Record = r.last() + 1
	}
	return e
}

// durable returns the highest record that is marked as durable.
func (r *recovery) durable() uint64 {
	var mark uint64
	for _, f := range r.frames {
		mark = max(mark, f.mark)
	}
	return mark
}

// highest returns the highest record number that was used. No mark exceeds it.
func (r *recovery) highest() uint64 {
	highest := max(r.last(), r.recordedEnd)
	if r.loss != nil {
		highest = max(highest, r.loss.Records)
	}
	for _, f := range r.strays {
		highest = max(highest, f.number)
	}
	return highest
}

func payloads(frames []frame) [][]byte {
	var all [][]byte
	for _, f := range frames {
		all = append(all, f.payload)
	}
	return all
}
