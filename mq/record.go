package mq

import (
	"encoding/binary"
	"slices"
	"time"
)

// Record is an entry in a log. When appending a record, set only Key and Body; the log assigns the
// other fields.
type Record struct {
	Offset    uint64
	Published time.Duration // state machine time at which the record was appended
	Key       string        // at most MaxNameBytes long
	Body      []byte
}

// Append atomically adds records to the end of a partition. Use [Partition] to choose the partition
// for a key.
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrUnknownPartition, ErrTooMany, ErrTooLarge, ErrBadName,
// ErrSequenceGap, ErrSequenceReused.
type Append struct {
	change
	Log       string
	Partition uint32
	Number    Number // optional; lets the service detect duplicates
	Records   []Record
}

// Appended is the result of [Append].
type Appended struct {
	First uint64 // offset of the first record; zero for a duplicate whose original result is no longer stored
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

// Result decodes the response to the command.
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

// Fetch reads up to Max records from a partition, starting at Offset. At the end of the partition
// it returns no records. Fetch is read-only, so the reader must track its own offset or store it in
// a consumer group with [Commit].
//
// Errors: ErrUnknownQueue, ErrWrongType, ErrUnknownPartition, ErrTooMany, ErrOffsetOutOfRange.
type Fetch struct {
	question
	Log       string
	Partition uint32
	Offset    uint64
	Max       int // maximum number of records, from 1 to MaxBatch
}

// Fetched is the result of [Fetch].
type Fetched struct {
	Range   // offsets that the partition currently holds
	Records []Record
}

func (c Fetch) kind() kind { return kindFetch }

func (c Fetch) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(appendBytes(b, c.Log), uint64(c.Partition))
	b = binary.AppendUvarint(b, c.Offset)
	return binary.AppendUvarint(b, uint64(max(0, c.Max)))
}

// Result decodes the response to the command.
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

// appendTo encodes the record, omitting its offset.
func (r *Record) appendTo(b []byte) []byte {
	return appendBytes(appendBytes(appendDuration(b, r.Published), r.Key), r.Body)
}
