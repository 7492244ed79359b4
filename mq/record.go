package mq

import (
	"encoding/binary"
	"slices"
	"time"
)

// Record is an entry of a log. To append one, set Key and Body.
type Record struct {
	Offset    uint64
	Published time.Duration // in the time of the state machine
	Key       string        // up to MaxNameBytes
	Body      []byte
}

// Append adds records to the end of a partition, atomically. [Partition] chooses the
// partition for a key.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrUnknownPartition, ErrTooMany, ErrTooLarge,
// ErrBadName, ErrSequenceGap, ErrSequenceReused.
type Append struct {
	change
	Log       string
	Partition uint32
	Number    Number // prevents a second application of a repeated command; optional
	Records   []Record
}

// Appended is the answer to Append.
type Appended struct {
	First uint64 // the offset of the first record; 0 if no longer known
	Repetition
}

func (c Append) kind() kind { return kindAppend }

func (c Append) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(appendBytes(b, c.Log), uint64(c.Partition))
	b = c.Number.appendTo(b)
	b = binary.AppendUvarint(b, uint64(len(c.Records)))
	for _, r := range c.Records {
		b = appendBytes(appendBytes(b, r.Key), r.Body)
	}
	return b
}

func decodeAppend(r *reader) Append {
	c := Append{Log: r.string(), Partition: r.number32(), Number: decodeNumber(r)}
	n := r.count()
	r.records = r.records[:0]
	for ; n > 0 && !r.failed; n-- {
		r.records = append(r.records, Record{Key: r.string(), Body: r.bytes()})
	}
	c.Records = r.records
	return c
}

// Result decodes the answer.
func (c Append) Result(response []byte) (Appended, error) {
	first, repetition, err := readOnce(response)
	return Appended{First: first, Repetition: repetition}, err
}

func (m *Machine) applyAppend(c Append) ([]byte, *Error) {
	if len(c.Records) < 1 || len(c.Records) > MaxBatch {
		return nil, errorf(ErrTooMany, "%d Records: must be 1 to %d", len(c.Records), MaxBatch)
	}
	for i, r := range c.Records {
		if len(r.Key)+len(r.Body) > MaxMessageBytes {
			return nil, errorf(ErrTooLarge, "record %d has %d bytes: must be at most %d", i, len(r.Key)+len(r.Body), MaxMessageBytes)
		}
		if len(r.Key) > MaxNameBytes {
			return nil, errorf(ErrBadName, "Key of record %d has %d bytes: must be at most %d", i, len(r.Key), MaxNameBytes)
		}
	}
	return m.once(c.Number, func() (uint64, *Error) {
		l, p, err := m.partition(c.Log, c.Partition)
		if err != nil {
			return 0, err
		}
		first := p.end
		for _, r := range c.Records {
			l.append(m, c.Partition, Record{Key: r.Key, Body: slices.Clone(r.Body)})
		}
		return first, nil
	})
}

// Fetch reads up to Max records of a partition, starting at an offset. At the end of
// the partition it returns none. It changes nothing: the reader stores its own
// progress, or its group does (see [Commit]).
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrUnknownPartition, ErrTooMany,
// ErrOffsetOutOfRange.
type Fetch struct {
	question
	Log       string
	Partition uint32
	Offset    uint64
	Max       int // 1 to MaxBatch
}

// Fetched is the answer to Fetch.
type Fetched struct {
	Range   // the offsets of the partition
	Records []Record
}

func (c Fetch) kind() kind { return kindFetch }

func (c Fetch) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(appendBytes(b, c.Log), uint64(c.Partition))
	b = binary.AppendUvarint(b, c.Offset)
	return binary.AppendUvarint(b, uint64(max(0, c.Max)))
}

// Result decodes the answer.
func (c Fetch) Result(response []byte) (Fetched, error) {
	r, err := readResponse(response)
	if err != nil {
		return Fetched{}, err
	}
	f := Fetched{Range: Range{Start: r.number(), End: r.number()}}
	for offset := c.Offset; len(r.rest) > 0; offset++ {
		f.Records = append(f.Records, Record{
			Offset: offset, Published: r.duration(), Key: r.string(), Body: r.bytes(),
		})
	}
	if err := r.finish(); err != nil {
		return Fetched{}, err
	}
	return f, nil
}

func (m *Machine) applyFetch(c Fetch) ([]byte, *Error) {
	_, p, err := m.partition(c.Log, c.Partition)
	switch {
	case err != nil:
		return nil, err
	case c.Max < 1 || c.Max > MaxBatch:
		return nil, errorf(ErrTooMany, "Max %d: must be 1 to %d", c.Max, MaxBatch)
	case c.Offset < p.start || c.Offset > p.end:
		return nil, errorf(ErrOffsetOutOfRange, "Offset %d: must be %d to %d", c.Offset, p.start, p.end)
	}
	response := binary.AppendUvarint(append(m.scratch[:0], 0), p.start)
	response = binary.AppendUvarint(response, p.end)
	for i := 0; i < c.Max && c.Offset < p.end && len(response) < MaxAnswerBytes; i++ {
		response = p.at(c.Offset).appendTo(response)
		c.Offset++
	}
	return m.finishResponse(response, &m.scratch), nil
}

// appendTo appends the record without its offset.
func (r *Record) appendTo(b []byte) []byte {
	return appendBytes(appendBytes(appendDuration(b, r.Published), r.Key), r.Body)
}
