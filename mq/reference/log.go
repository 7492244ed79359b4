package reference

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/mq"
)

type log struct {
	name       string
	options    mq.LogOptions
	partitions []*partition
	groups     []*group
}

type partition struct {
	start   uint64
	records []mq.Record // all records that were ever appended
}

func (m *Machine) log(name string) *log {
	for _, l := range m.logs {
		if l.name == name {
			return l
		}
	}
	return nil
}

// logOf returns the named log, or the mq.Code with which to reject the command.
func (m *Machine) logOf(name string) (*log, any) {
	if l := m.log(name); l != nil {
		return l, nil
	}
	if m.queue(name) != nil {
		return nil, mq.ErrWrongType
	}
	return nil, mq.ErrUnknownQueue
}

func (m *Machine) partitionOf(name string, number uint32) (*log, *partition, any) {
	l, rejection := m.logOf(name)
	if rejection != nil {
		return nil, nil, rejection
	}
	if int(number) >= len(l.partitions) {
		return nil, nil, mq.ErrUnknownPartition
	}
	return l, l.partitions[number], nil
}

func (m *Machine) applyToLog(command mq.Command) any {
	switch c := command.(type) {
	case mq.DeclareLog:
		return m.declareLog(c)
	case mq.DeleteLog:
		return m.deleteLog(c)
	case mq.DescribeLog:
		return m.describeLog(c)
	case mq.Append:
		return m.appendAll(c)
	case mq.Fetch:
		return m.fetch(c)
	case mq.Join:
		return m.join(c)
	case mq.Commit:
		return m.commit(c)
	case mq.Heartbeat:
		return m.heartbeat(c)
	case mq.Leave:
		return m.leave(c)
	case mq.DescribeGroup:
		return m.describeGroup(c)
	}
	panic("reference: not a log command")
}

func (m *Machine) declareLog(c mq.DeclareLog) any {
	o := c.Options
	if c.Log == "" {
		return mq.ErrBadName
	}
	if o.Partitions > mq.MaxPartitions || o.RetainAge < 0 || o.RetainAge > 10*365*24*time.Hour {
		return mq.ErrBadOption
	}
	if o.Partitions == 0 {
		o.Partitions = 1
	}
	if l := m.log(c.Log); l != nil && l.options == o {
		return mq.Declared{}
	} else if l != nil || m.queue(c.Log) != nil {
		return mq.ErrMismatch
	}
	l := &log{name: c.Log, options: o}
	for range o.Partitions {
		l.partitions = append(l.partitions, &partition{})
	}
	m.logs = append(m.logs, l)
	slices.SortFunc(m.logs, func(a, b *log) int { return cmp.Compare(a.name, b.name) })
	return mq.Declared{Created: true}
}

func (m *Machine) deleteLog(c mq.DeleteLog) any {
	l, rejection := m.logOf(c.Log)
	if rejection != nil {
		return rejection
	}
	m.unbindAll(c.Log)
	m.logs = slices.DeleteFunc(m.logs, func(x *log) bool { return x == l })
	return nil
}

func (m *Machine) describeLog(c mq.DescribeLog) any {
	l, rejection := m.logOf(c.Log)
	if rejection != nil {
		return rejection
	}
	state := mq.LogState{Options: l.options}
	for _, p := range l.partitions {
		state.Partitions = append(state.Partitions, mq.Range{Start: p.start, End: uint64(len(p.records))})
	}
	return state
}

func (m *Machine) appendAll(c mq.Append) any {
	if len(c.Records) == 0 || len(c.Records) > mq.MaxBatch {
		return mq.ErrTooMany
	}
	for _, x := range c.Records {
		if len(x.Key)+len(x.Body) > mq.MaxMessageBytes {
			return mq.ErrTooLarge
		}
	}
	return m.once(c.Number, c, mq.Appended{}, func() any {
		l, p, rejection := m.partitionOf(c.Log, c.Partition)
		if rejection != nil {
			return rejection
		}
		first := uint64(len(p.records))
		for _, x := range c.Records {
			m.append(l, c.Partition, x.Key, string(x.Body))
		}
		return mq.Appended{First: first}
	})
}

func (m *Machine) append(l *log, partition uint32, key, body string) uint64 {
	p := l.partitions[partition]
	offset := uint64(len(p.records))
	p.records = append(p.records, mq.Record{Offset: offset, Published: m.now, Key: key, Body: []byte(body)})
	if keep := l.options.RetainCount; keep > 0 && offset+1 > keep {
		p.start = max(p.start, offset+1-keep)
	}
	return offset
}

func (m *Machine) fetch(c mq.Fetch) any {
	_, p, rejection := m.partitionOf(c.Log, c.Partition)
	if rejection != nil {
		return rejection
	}
	end := uint64(len(p.records))
	if c.Max < 1 || c.Max > mq.MaxBatch {
		return mq.ErrTooMany
	}
	if c.Offset < p.start || c.Offset > end {
		return mq.ErrOffsetOutOfRange
	}
	fetched := mq.Fetched{Range: mq.Range{Start: p.start, End: end}}
	for _, x := range p.records[c.Offset:] {
		if len(fetched.Records) < c.Max {
			fetched.Records = append(fetched.Records, x)
		}
	}
	return fetched
}

func (m *Machine) expireLog(l *log) {
	for _, p := range l.partitions {
		for l.options.RetainAge > 0 && p.start < uint64(len(p.records)) &&
			m.now-p.records[p.start].Published >= l.options.RetainAge {
			p.start++
		}
	}
	slices.SortFunc(l.groups, func(a, b *group) int { return cmp.Compare(a.name, b.name) })
	for _, g := range l.groups {
		m.expireMembers(g)
	}
}
