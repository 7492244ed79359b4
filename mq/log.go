package mq

import (
	"encoding/binary"
	"time"
)

// LogOptions configures a log.
type LogOptions struct {
	// Partitions is the number of partitions, at most MaxPartitions. Records are ordered only
	// within a partition. If zero, it defaults to 1.
	Partitions uint32
	// RetainCount is the maximum number of records to keep in each partition. If zero, there is no
	// limit.
	RetainCount uint64
	// RetainAge is how long to keep each record. If zero, records do not expire.
	RetainAge time.Duration
}

// MaxPartitions is the maximum number of partitions in a log.
const MaxPartitions = 1024

func (o LogOptions) check() *Error {
	if o.Partitions > MaxPartitions {
		return errorf(ErrBadOption, "Partitions %d: must be at most %d", o.Partitions, MaxPartitions)
	}
	return checkDuration("RetainAge", o.RetainAge, maxAge)
}

func (o LogOptions) withDefaults() LogOptions {
	o.Partitions = max(o.Partitions, 1)
	return o
}

func (o LogOptions) appendTo(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(o.Partitions))
	b = binary.AppendUvarint(b, o.RetainCount)
	return appendDuration(b, o.RetainAge)
}

func decodeLogOptions(r *reader) LogOptions {
	return LogOptions{Partitions: r.number32(), RetainCount: r.number(), RetainAge: r.duration()}
}

// log is a partitioned sequence of records. Unlike a queue, it keeps records after they have been
// read.
type log struct {
	name       string
	options    LogOptions
	partitions []partition
	groups     named[*group]
}

func newLog(name string, options LogOptions) *log {
	return &log{name: name, options: options, partitions: make([]partition, options.Partitions)}
}

func (l *log) getName() string { return l.name }

// append adds a record to a partition and returns its offset.
func (l *log) append(m *Machine, partition uint32, r Record) uint64 {
	p := &l.partitions[partition]
	r.Offset, r.Published = p.end, m.clock.now
	p.append(r)
	if keep := l.options.RetainCount; keep > 0 && p.end-p.start > keep {
		p.trim(p.end - keep)
	}
	if l.options.RetainAge > 0 {
		m.dueAt(m.clock.now + l.options.RetainAge)
	}
	return r.Offset
}

// expire removes records that are older than RetainAge and group members whose session has timed
// out.
func (l *log) expire(m *Machine) {
	if age := l.options.RetainAge; age > 0 {
		for i := range l.partitions {
			p := &l.partitions[i]
			for p.start < p.end && p.at(p.start).Published+age <= m.clock.now {
				p.trim(p.start + 1)
			}
		}
	}
	for _, g := range l.groups.sorted {
		g.expire(m)
	}
}

// due returns the time at which the next record or group member expires.
func (l *log) due() time.Duration {
	due := never
	if age := l.options.RetainAge; age > 0 {
		for i := range l.partitions {
			if p := &l.partitions[i]; p.start < p.end {
				due = min(due, p.at(p.start).Published+age)
			}
		}
	}
	for _, g := range l.groups.sorted {
		due = min(due, g.due())
	}
	return due
}

func (m *Machine) isLog(name string) bool {
	_, ok := m.logs.get(name)
	return ok
}

// log returns the log with the given name.
func (m *Machine) log(name string) (*log, *Error) {
	if l, ok := m.logs.get(name); ok {
		return l, nil
	}
	if _, ok := m.queues.get(name); ok {
		return nil, errorf(ErrWrongType, "%q is a queue", name)
	}
	return nil, errorf(ErrUnknownQueue, "%q", name)
}

func (m *Machine) partition(name string, number uint32) (*log, *partition, *Error) {
	l, err := m.log(name)
	if err != nil {
		return nil, nil, err
	}
	if number >= l.options.Partitions {
		return nil, nil, errorf(ErrUnknownPartition, "%d of log %q: must be below %d", number, name, l.options.Partitions)
	}
	return l, &l.partitions[number], nil
}

// DeclareLog creates a log. It also succeeds if the log already exists with the same options. Logs
// and queues share a single namespace.
//
// Errors: ErrBadName, ErrBadOption, ErrMismatch.
type DeclareLog struct {
	change
	Log     string
	Options LogOptions
}

func (c DeclareLog) kind() kind { return kindDeclareLog }

func (c DeclareLog) appendTo(b []byte) []byte { return c.Options.appendTo(appendBytes(b, c.Log)) }

// Result decodes the response to the command.
func (c DeclareLog) Result(response []byte) (Declared, error) { return readDeclared(response) }

func (m *Machine) applyDeclareLog(c DeclareLog) ([]byte, *Error) {
	if err := checkName("Log", c.Log); err != nil {
		return nil, err
	}
	if err := c.Options.check(); err != nil {
		return nil, err
	}
	options := c.Options.withDefaults()
	if l, exists := m.logs.get(c.Log); exists {
		if l.options != options {
			return nil, errorf(ErrMismatch, "log %q has options %+v", c.Log, l.options)
		}
		return declaredResponse(false), nil
	}
	if _, exists := m.queues.get(c.Log); exists {
		return nil, errorf(ErrMismatch, "%q is a queue", c.Log)
	}
	m.logs.add(newLog(c.Log, options))
	return declaredResponse(true), nil
}

// DeleteLog deletes a log along with its records, consumer groups and bindings.
//
// Errors: ErrUnknownQueue, ErrWrongType.
type DeleteLog struct {
	change
	Log string
}

func (c DeleteLog) kind() kind               { return kindDeleteLog }
func (c DeleteLog) appendTo(b []byte) []byte { return appendBytes(b, c.Log) }

// Result decodes the response to the command.
func (c DeleteLog) Result(response []byte) error { return readDone(response) }

func (m *Machine) applyDeleteLog(c DeleteLog) ([]byte, *Error) {
	l, err := m.log(c.Log)
	if err != nil {
		return nil, err
	}
	m.unbindAll(target{log: l})
	m.logs.remove(c.Log)
	return doneResponse, nil
}

// DescribeLog returns a log's options and the offset range of each partition.
//
// Errors: ErrUnknownQueue, ErrWrongType.
type DescribeLog struct {
	question
	Log string
}

// LogState is the result of [DescribeLog].
type LogState struct {
	Options    LogOptions // with the defaults filled in
	Partitions []Range
}

// Range is the half-open range of offsets [Start, End) that a partition currently holds.
type Range struct {
	Start, End uint64
}

func (c DescribeLog) kind() kind               { return kindDescribeLog }
func (c DescribeLog) appendTo(b []byte) []byte { return appendBytes(b, c.Log) }

// Result decodes the response to the command.
func (c DescribeLog) Result(response []byte) (LogState, error) {
	r, err := readResponse(response)
	if err != nil {
		return LogState{}, err
	}
	state := LogState{Options: decodeLogOptions(&r)}
	for len(r.rest) > 0 {
		state.Partitions = append(state.Partitions, Range{Start: r.number(), End: r.number()})
	}
	if err := r.finish(); err != nil {
		return LogState{}, err
	}
	return state, nil
}

func (m *Machine) applyDescribeLog(c DescribeLog) ([]byte, *Error) {
	l, err := m.log(c.Log)
	if err != nil {
		return nil, err
	}
	b := l.options.appendTo([]byte{0})
	for i := range l.partitions {
		b = binary.AppendUvarint(b, l.partitions[i].start)
		b = binary.AppendUvarint(b, l.partitions[i].end)
	}
	return b, nil
}
