package lab

import (
	"maps"
	"slices"

	"quorumlab/mq"
)

// ScriptLog is a log in a [Script], with one producer.
type ScriptLog struct {
	name       string
	partitions uint32
	producer   *ScriptClient
}

// Log declares a log, as [Script.Queue] declares a queue.
func (s *Script) Log(name string, options ...mq.LogOptions) *ScriptLog {
	s.t.Helper()
	producer := s.queueClient()
	if len(options) == 0 && s.isNew("log", name, sortedKeys(s.topology().Logs)) {
		options = []mq.LogOptions{{}}
	}
	for _, o := range options {
		producer.must(mq.DeclareLog{Log: name, Options: o})
	}
	return &ScriptLog{name: name, partitions: max(1, s.topology().Logs[name].Partitions), producer: producer}
}

// Append adds a record to the partition of its key.
func (l *ScriptLog) Append(key, text string) {
	l.producer.script.t.Helper()
	record := mq.Record{Key: key, Body: []byte(text)}
	l.producer.must(mq.Append{Log: l.name, Partition: mq.Partition(key, l.partitions), Records: []mq.Record{record}})
}

// ScriptMember is a member of a consumer group in a [Script]. It sends no heartbeats, so the group removes
// it if it is silent for mq.DefaultSessionTimeout.
type ScriptMember struct {
	log, group string
	client     *ScriptClient
	generation uint64
	positions  map[uint32]uint64 // the next offset in each of its partitions
}

// Join adds a new member to a group, which then assigns its partitions again.
func (l *ScriptLog) Join(group string) *ScriptMember {
	s := l.producer.script
	s.t.Helper()
	m := &ScriptMember{log: l.name, group: group, client: s.Client()}
	m.join()
	return m
}

// join learns the member's partitions. In a new generation, it continues at the committed offsets.
func (m *ScriptMember) join() {
	m.client.script.t.Helper()
	joined := mustQuery(m.client, mq.Join{Log: m.log, Group: m.group, Member: m.client.consumerID()})
	if joined.Generation == m.generation {
		return
	}
	m.generation = joined.Generation
	m.positions = make(map[uint32]uint64)
	for _, p := range joined.Partitions {
		m.positions[p.Partition] = p.Offset
	}
}

// Poll returns the texts of the new records in the member's partitions. After a change of the group,
// these are all records since the last commit. It skips records that retention has removed.
func (m *ScriptMember) Poll() (texts []string) {
	m.client.script.t.Helper()
	m.join()
	for _, partition := range slices.Sorted(maps.Keys(m.positions)) {
		for more := true; more; {
			fetched := m.fetch(partition)
			for _, r := range fetched.Records {
				texts = append(texts, string(r.Body))
			}
			m.positions[partition] += uint64(len(fetched.Records))
			more = len(fetched.Records) > 0 && m.positions[partition] < fetched.End
		}
	}
	return texts
}

func (m *ScriptMember) fetch(partition uint32) mq.Fetched {
	s := m.client.script
	s.t.Helper()
	if o := s.topology().Logs[m.log]; o.RetainAge > 0 || o.RetainCount > 0 {
		state := mustQuery(m.client, mq.DescribeLog{Log: m.log})
		if int(partition) < len(state.Partitions) {
			m.positions[partition] = max(m.positions[partition], state.Partitions[partition].Start)
		}
	}
	return mustQuery(m.client, mq.Fetch{Log: m.log, Partition: partition, Offset: m.positions[partition], Max: mq.MaxBatch})
}

// Commit tells the group that the member has processed all records that it has polled.
func (m *ScriptMember) Commit() {
	s := m.client.script
	s.t.Helper()
	if err := m.TryCommit(); err != nil {
		s.t.Fatalf("commit of group %s: %v (at %v)", m.group, err, s.Now())
	}
}

// TryCommit is Commit with an error, such as mq.ErrStaleGeneration or [ErrNoAnswer].
func (m *ScriptMember) TryCommit() error {
	m.client.script.t.Helper()
	for _, partition := range slices.Sorted(maps.Keys(m.positions)) {
		commit := mq.Commit{
			Log: m.log, Group: m.group, Member: m.client.consumerID(), Generation: m.generation,
			Partition: partition, Offset: m.positions[partition],
		}
		if _, err := m.client.try(commit); err != nil {
			return err
		}
	}
	return nil
}

// Leave removes the member from its group.
func (m *ScriptMember) Leave() {
	m.client.script.t.Helper()
	m.client.must(mq.Leave{Log: m.log, Group: m.group, Member: m.client.consumerID()})
}
