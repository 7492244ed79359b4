package kafkaload

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/internal/text/blame"
	"quorumlab/internal/text/difference"
	"quorumlab/mq"
)

// reference is a deliberately naive implementation of the Kafka state machine. It keeps every batch
// forever and uses linear searches. It ignores limits on sizes and counts that the clients never
// reach.
type reference struct {
	clock        *mq.Machine // a queue state machine used only as a clock; another scenario tests its timekeeping
	topics       map[string]*topic
	groups       map[string]*group
	transactions map[string]*transaction
	memberIDs    map[string]bool // every member ID that has ever been used

	lastProducer, lastAtDeletion int64
	// swept is when the service last looked for idle producers to forget. It does so on every
	// command, but only after it has timed out transactions.
	swept time.Duration
}

func newReference() *reference {
	return &reference{
		clock: mq.New(), topics: map[string]*topic{}, groups: map[string]*group{},
		transactions: map[string]*transaction{}, memberIDs: map[string]bool{"": true},
	}
}

const (
	day  = 24 * time.Hour
	week = 7 * day
)

func (r *reference) now() time.Duration { return r.clock.Now() }

// Apply implements workload.Reference.
func (r *reference) Apply(command, response []byte) error {
	tick := mq.Encode(mq.Batch{})
	copy(tick[:len(tick)-1], command) // copy only the timestamp
	r.clock.Apply(tick)
	for _, name := range slices.Sorted(maps.Keys(r.transactions)) {
		r.expireTransaction(name)
	}
	maps.DeleteFunc(r.groups, func(_ string, g *group) bool { return g.expire(r.now()) })
	r.swept = r.now()
	return r.Read(command, response)
}

// Read implements workload.Reference.
func (r *reference) Read(command, response []byte) error {
	if err := r.check(command, response); err != nil {
		return blame.Wrap(err, blame.Subject{Commands: []string{string(command)}})
	}
	return nil
}

func (r *reference) check(command, response []byte) error {
	response, err := mq.Topics{}.Result(response)
	if err != nil {
		return fmt.Errorf("%s was rejected: %w", r.Describe(command), err)
	}
	switch c := decode(command).(type) {
	case topics.CreateTopic:
		return compare(c, response, r.createTopic)
	case topics.DeleteTopic:
		return compare(c, response, r.deleteTopic)
	case topics.GrowTopic:
		return compare(c, response, r.growTopic)
	case topics.ConfigureTopic:
		return compare(c, response, r.configureTopic)
	case topics.DescribeTopics:
		return compare(c, response, r.describeTopics)
	case topics.Produce:
		return compare(c, response, r.produce)
	case topics.Fetch:
		return compare(c, response, r.fetch)
	case topics.FindOffset:
		return compare(c, response, r.findOffset)
	case topics.DeleteRecords:
		return compare(c, response, r.deleteRecords)
	case topics.JoinGroup:
		return compare(c, response, r.joinGroup)
	case topics.AwaitJoin:
		return compare(c, response, r.awaitJoin)
	case topics.SyncGroup:
		return compare(c, response, r.syncGroup)
	case topics.AwaitSync:
		return compare(c, response, r.awaitSync)
	case topics.Heartbeat:
		return compare(c, response, r.heartbeat)
	case topics.LeaveGroup:
		return compare(c, response, r.leaveGroup)
	case topics.DescribeGroup:
		return compare(c, response, r.describeGroup)
	case topics.ListGroups:
		return compare(c, response, r.listGroups)
	case topics.DeleteGroup:
		return compare(c, response, r.deleteGroup)
	case topics.CommitOffsets:
		return compare(c, response, r.commitOffsets)
	case topics.FetchOffsets:
		return compare(c, response, r.fetchOffsets)
	case topics.InitProducer:
		return compare(c, response, r.initProducer)
	case topics.AddToTransaction:
		return compare(c, response, r.addToTransaction)
	case topics.EndTransaction:
		return compare(c, response, r.endTransaction)
	case topics.Upgrade:
		return compare(c, response, func(topics.Upgrade, topics.Code) topics.Code { return 0 })
	case topics.PlanCleanings:
		return compare(c, response, r.planCleanings)
	case topics.Compact:
		return r.compact(c, response)
	}
	return fmt.Errorf("the reference implementation does not support the command %s", r.Describe(command))
}

// Describe implements workload.Reference.
func (*reference) Describe(command []byte) string { return describe(decode(command)) }

// decode extracts the topics command from an encoded queue command, or returns nil if there is
// none.
func decode(command []byte) any {
	c, _ := mq.Decode(command)
	carrier, _ := c.(mq.Topics)
	return topics.Decode(carrier.Command)
}

// compare returns an error if a response differs from the expected response, which right computes.
// The right function also receives the actual response, because the service is free to choose some
// values, such as error messages and member IDs.
func compare[C topics.Command[R], R any](c C, response []byte, right func(c C, got R) R) error {
	got, err := topics.Result(c, response)
	if err != nil {
		return fmt.Errorf("%s: %w", describe(c), err)
	}
	wrong := difference.Describe(got, right(c, got), describeField)
	if wrong != "" {
		return fmt.Errorf("%s returned %s", describe(c), wrong)
	}
	return nil
}

// topic holds a topic's settings and the log of each partition.
type topic struct {
	id           string // the topic ID, unknown until the service includes it in a compaction plan
	settings     topics.Settings
	reconfigured bool
	logs         []*log
}

func (r *reference) log(p topics.Partition) *log {
	if t := r.topics[p.Topic]; t != nil && p.Index >= 0 && int(p.Index) < len(t.logs) {
		return t.logs[p.Index]
	}
	return nil
}

func (r *reference) grow(t *topic, partitions int32) {
	for len(t.logs) < int(partitions) {
		t.logs = append(t.logs, &log{topic: t, olderProducers: r.lastAtDeletion})
	}
}

func status(code topics.Code, got topics.Status) topics.Status {
	return topics.Status{Code: code, Message: got.Message}
}

func (r *reference) createTopic(c topics.CreateTopic, got topics.Status) topics.Status {
	if r.topics[c.Topic] != nil {
		return status(topics.TopicAlreadyExists, got)
	}
	if !c.ValidateOnly {
		r.topics[c.Topic] = &topic{settings: c.Settings}
		r.grow(r.topics[c.Topic], c.Partitions)
	}
	return topics.Status{}
}

func (r *reference) deleteTopic(c topics.DeleteTopic, got topics.Status) topics.Status {
	if r.topics[c.Topic] == nil {
		return status(topics.UnknownTopicOrPartition, got)
	}
	delete(r.topics, c.Topic)
	r.lastAtDeletion = r.lastProducer
	for _, g := range r.groups {
		g.commits = slices.DeleteFunc(g.commits, func(o commit) bool { return o.Topic == c.Topic })
	}
	return topics.Status{}
}

func (r *reference) growTopic(c topics.GrowTopic, got topics.Status) topics.Status {
	switch t := r.topics[c.Topic]; {
	case t == nil:
		return status(topics.UnknownTopicOrPartition, got)
	case int(c.Partitions) <= len(t.logs):
		return status(topics.InvalidPartitions, got)
	case !c.ValidateOnly:
		r.grow(t, c.Partitions)
	}
	return topics.Status{}
}

func (r *reference) configureTopic(c topics.ConfigureTopic, got topics.Status) topics.Status {
	t := r.topics[c.Topic]
	if t == nil {
		return status(topics.UnknownTopicOrPartition, got)
	}
	if c.ValidateOnly {
		return topics.Status{}
	}
	for _, l := range t.logs {
		l.retain(r.now())
	}
	var kept topics.Settings
	for _, s := range t.settings {
		if _, given := c.Set.Get(s.Name); !given && !c.ResetAll && !slices.Contains(c.Reset, s.Name) {
			kept = append(kept, s)
		}
	}
	t.settings, t.reconfigured = append(kept, c.Set...), true
	return topics.Status{}
}

// describeTopics returns the expected response to DescribeTopics. It supports only requests for all
// topics.
func (r *reference) describeTopics(_ topics.DescribeTopics, got []topics.TopicState) (want []topics.TopicState) {
	for i, name := range slices.Sorted(maps.Keys(r.topics)) {
		s := topics.TopicState{Name: name, Settings: r.topics[name].settings}
		for j, l := range r.topics[name].logs {
			s.Partitions = append(s.Partitions, l.bounds(r.now(), at(at(got, i).Partitions, j).Start))
		}
		want = append(want, s)
	}
	return want
}

// at returns list[i], or the zero value if i is out of range.
func at[T any](list []T, i int) (x T) {
	if i < len(list) {
		x = list[i]
	}
	return x
}
