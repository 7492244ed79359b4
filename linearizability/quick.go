package linearizability

import (
	"bytes"
	"errors"
	"io"
	"math"
)

// Quick is the result of [QuickCheck].
type Quick struct {
	Linearizable bool
	Operations   int
	Unknown      int  // operations of unknown outcome
	Keyed        bool // whether the first write has a key
}

// QuickCheck checks a long history of registers or keys while it reads it. It needs a
// small part of the time and memory of [ReadHistory] and [Check], because it keeps a few
// numbers for each value and no operations.
//
// It decides only histories that are linearizable and consist of simple lines with reads
// and writes, in the order of their calls, in which no value is written twice. For all
// others, valid or not, Linearizable is false, and only Check can tell.
func QuickCheck(r io.Reader) Quick {
	s := stream{orderTracker: newOrderTracker(), values: newTextTable()}
	if err := readLines(r, false, s.add); err != nil || s.writes == 0 {
		return Quick{}
	}
	s.Linearizable = s.ordered()
	return s.Quick
}

// errNotSimple ends a quick check.
var errNotSimple = errors.New("only Check can check this history")

// stream is the state of a quick check. It uses the theorem at registerMonitor, with one
// block per value.
type stream struct {
	Quick
	parser       lineParser
	orderTracker orderTracker
	values       textTable // keys with their values
	written      list[writtenValue]
	writes       int
	numbers      bool // some values are integers
	digits       bool // some values are texts that begin like an integer
}

// writtenValue is what the operations on one value say about their order.
type writtenValue struct {
	key      int32
	wrote    bool  // whether its write was found
	happened bool  // whether its write happened, as an answer shows
	call     int64 // of the write
	f, s     int64 // the earliest return and the latest call, as in zone
}

// add adds the operation in a line.
func (s *stream) add(line []byte) error {
	op, plain := s.parser.parsePlainFields(line)
	if !plain || !s.isInOrder(op) {
		return errNotSimple
	}
	s.Operations++
	known := op.outcome == "ok"
	if op.outcome == "unknown" {
		s.Unknown++
	}
	switch {
	case op.op == "write" && isNull(op.out) && s.isValue(op.in):
		s.writes++
		if s.writes == 1 {
			s.Keyed = op.key != ""
		}
		if op.outcome == "failed" {
			return nil
		}
		v := s.value(op.key, op.in)
		if v.wrote {
			return errNotSimple
		}
		v.wrote = true
		v.call = op.call
		v.s = max(v.s, op.call)
		if known {
			v.happened, v.f = true, min(v.f, op.ret)
		}
		return nil
	case op.op == "read" && isNull(op.in) && !known && isNull(op.out):
		return nil
	case op.op == "read" && isNull(op.in) && known && (string(op.out) == "null" || s.isValue(op.out)):
		v := s.value(op.key, op.out)
		v.happened = true
		v.f = min(v.f, op.ret)
		v.s = max(v.s, op.call)
		return nil
	}
	return errNotSimple
}

// isInOrder reports whether an operation has valid times and comes after the earlier ones of
// its client.
func (s *stream) isInOrder(op fields) bool {
	answered := op.outcome == "ok" || op.outcome == "failed" && op.hasReturn
	valid := answered && op.hasReturn && op.ret >= op.call || !answered && !op.hasReturn && (op.outcome == "failed" || op.outcome == "unknown")
	return valid && op.hasClient && op.hasCall && op.client >= 0 && s.orderTracker.take(op.client, op.call, op.ret, answered)
}

// isValue reports whether a field is a value that can be compared as text. Histories with
// both 1 and "1" are left to ReadHistory.
func (s *stream) isValue(raw []byte) bool {
	const maxDigits = 18 // digits
	switch {
	case len(raw) == 0:
		return false
	case raw[0] == '"':
		s.digits = s.digits || raw[1] == '-' || raw[1] >= '0' && raw[1] <= '9'
	case raw[0] == '-' || raw[0] >= '0' && raw[0] <= '9':
		s.numbers = true
		if len(raw) > maxDigits || bytes.HasPrefix(raw, []byte("-0")) {
			return false
		}
	default:
		return false
	}
	return !s.numbers || !s.digits
}

// value returns what is known of a value of a key. The number of a key is that of its
// initial value.
func (s *stream) value(key string, raw []byte) *writtenValue {
	initial := s.number(none, []byte(key))
	if string(raw) == "null" {
		return s.written.at(initial)
	}
	if raw[0] == '"' { // see isValue
		raw = raw[1 : len(raw)-1]
	}
	return s.written.at(s.number(initial, raw))
}

func (s *stream) number(key int32, text []byte) int32 {
	i, fresh := s.values.number(key, text)
	if fresh {
		s.written.add(writtenValue{key: key, f: math.MaxInt64, s: math.MinInt64})
	}
	return i
}

// ordered reports whether an order of the values explains all reads, as in
// zones.sortBlocks.
func (s *stream) ordered() bool {
	blocks := make([]int32, 0, s.written.len) // backward zones first
	for _, forward := range []bool{false, true} {
		for i := range int32(s.written.len) {
			v := s.written.at(i)
			if v.key == none || !v.happened || v.f < v.s != forward {
				continue
			}
			if !v.wrote || v.f < v.call {
				return false
			}
			blocks = append(blocks, i)
		}
	}
	at := func(i int32) int64 { return min(s.written.at(blocks[i]).f, s.written.at(blocks[i]).s) }
	for _, i := range new(byTime).sort(len(blocks), at) {
		v := s.written.at(blocks[i])
		before := s.written.at(v.key) // its s is now the latest call of all earlier blocks of the key
		if v.f < before.s {
			return false
		}
		before.s = max(before.s, v.s)
	}
	return true
}
