package insyncload

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
	"quorumlab/scenarios/mqjudge"
)

// Names of the topic and its consumer group.
const (
	topicName = "events"
	groupName = "group"
)

// topicProducer sends each record to a random partition immediately, without waiting for earlier
// records to be confirmed. As in Kafka, it retries records that receive no response, and brokers
// deduplicate the retries only with acks=all.
type topicProducer struct {
	workload.Idle
	*topicDriver
	env    node.Env
	number int
	load   workload.Load

	made     int
	next     workload.Call
	leaders  leaders
	numbers  []uint64         // last sequence number used in each partition
	waiting  [][]*unconfirmed // unconfirmed records by partition, oldest first
	messages map[node.ID]uint64
	lastSent time.Duration
}

// unconfirmed is a record that the producer may still need to retry.
type unconfirmed struct {
	*record
	number uint64 // sequence number within the partition
	sentAt time.Duration
}

// Timers used by the producer.
const (
	makeTimer node.Timer = iota
	refreshTimer
)

func newTopicProducer(d *topicDriver, number int, load workload.Load) *topicProducer {
	return &topicProducer{
		topicDriver: d, number: number, load: load, messages: make(map[node.ID]uint64),
		leaders: make(leaders, d.Partitions), numbers: make([]uint64, d.Partitions), waiting: make([][]*unconfirmed, d.Partitions),
	}
}

// boot starts or restarts the producer, preserving all of its state. A real producer would need an
// outbox to achieve this.
func (p *topicProducer) boot(env node.Env) node.Handler {
	p.env = env
	return p
}

func (p *topicProducer) Start() {
	p.refresh()
	started := min(2*p.times.request, p.Until/2) // give the cluster and the group time to start
	p.awaitRecord(max(p.Now(), started))
}

// awaitRecord sets a timer for the first record scheduled after the given time. It produces overdue
// records immediately, so that a busy or paused producer maintains its average rate.
func (p *topicProducer) awaitRecord(after time.Duration) {
	for {
		call, more := p.load.Next(p.env.Rand(), after, p.made)
		if !more {
			return
		}
		p.next = call
		if call.At >= p.Now() || p.Now() >= p.Until {
			p.env.SetTimer(makeTimer, call.At-p.Now())
			return
		}
		p.make(call.At)
		after = call.At
	}
}

func (p *topicProducer) Timeout(t node.Timer) {
	switch {
	case t == refreshTimer:
		p.refresh()
	case p.Now() < p.Until:
		arrived := min(p.next.At, p.Now()) // the timer fires early if the clock is fast
		p.make(arrived)
		p.awaitRecord(arrived)
	}
}

func (p *topicProducer) make(arrived time.Duration) {
	p.made++
	value := fmt.Sprintf("C%d-%d", p.number, p.next.Number)
	r := &record{
		Trace:     mqjudge.Trace{Queue: topicName, Value: value, Machine: p.number, Made: arrived},
		partition: p.Rand(value).IntN(p.Partitions),
		send:      p.recorder.Call(p.number, p.next.Number, linearizability.Send{Value: value}),
	}
	r.send.Key = partitionBox(r.partition)
	p.records = append(p.records, r)
	p.byValue[value] = r
	p.numbers[r.partition]++
	u := &unconfirmed{record: r, number: p.numbers[r.partition]}
	p.waiting[r.partition] = append(p.waiting[r.partition], u)
	p.send(r.partition, []*unconfirmed{u})
}

// refresh requests the current leaders, abandons records that have exceeded the delivery timeout,
// and retries records whose response is overdue.
func (p *topicProducer) refresh() {
	p.env.Send(controllerID, whoLeads{})
	p.env.SetTimer(refreshTimer, p.times.brokerBeat)
	for i := range p.waiting {
		for len(p.waiting[i]) > 0 && p.Now()-p.waiting[i][0].Made >= p.times.delivery {
			p.waiting[i] = p.waiting[i][1:]
		}
		overdue := slices.DeleteFunc(slices.Clone(p.waiting[i]), func(u *unconfirmed) bool { return p.Now()-u.sentAt < p.times.request })
		// resend everything, because the leader drops all records after a gap
		if len(overdue) > 0 && p.Acks == insync.AcksAll {
			overdue = p.waiting[i]
		}
		p.send(i, overdue)
	}
}

// send sends records to the partition's leader. It does nothing if no leader is known.
func (p *topicProducer) send(partition int, records []*unconfirmed) {
	leader := p.leaders[partition].Leader
	if leader == 0 || len(records) == 0 {
		return
	}
	p.messages[leader]++
	m := produce{Sequence: p.messages[leader], Partition: partition}
	for _, u := range records {
		one := insync.Produce{Acks: p.Acks, Attempt: u.number, Value: u.Value}
		if p.Acks == insync.AcksAll {
			one.Producer = uint64(p.env.ID())
			one.Number = u.number
			one.Oldest = p.waiting[partition][0].number
		}
		m.Records = append(m.Records, one)
		u.sentAt = p.Now()
		if u.Sent == 0 {
			u.Sent = p.Now()
			u.epoch = p.leaders[partition].Epoch
		}
	}
	p.env.Send(leader, m)
	p.lastSent = p.Now()
	if p.Acks == insync.AcksNone {
		for _, u := range slices.Clone(records) {
			p.confirm(partition, u.number, nil)
		}
	}
}

func (p *topicProducer) Receive(_ node.ID, m node.Message) {
	switch m := m.(type) {
	case leaders:
		for _, i := range p.leaders.learn(m) {
			p.send(i, p.waiting[i])
		}
	case envelope:
		// Ignore errors. The record is retried when its request times out or when a new leader is
		// elected.
		answer := m.Message.(insync.Produced)
		if answer.Status != insync.OK {
			return
		}
		p.confirm(m.Partition, answer.Attempt, answer.Offset)
		if p.Acks == insync.AcksAll {
			p.note(p.invariants[m.Partition], p.invariants[m.Partition].Acknowledged(answer.Offset))
		}
	}
}

// confirm marks a record as confirmed and stops retrying it. With acks=0, offset is nil.
func (p *topicProducer) confirm(partition int, number uint64, offset any) {
	i := slices.IndexFunc(p.waiting[partition], func(u *unconfirmed) bool { return u.number == number })
	if i < 0 {
		return
	}
	u := p.waiting[partition][i]
	p.waiting[partition] = slices.Delete(p.waiting[partition], i, i+1)
	u.Confirmed = p.Now()
	p.recorder.Return(u.send, linearizability.OutcomeOK, offset)
}

// isQuiet reports whether the producer has no unconfirmed records and its last message has had time
// to arrive.
func (p *topicProducer) isQuiet() bool {
	waits := slices.ContainsFunc(p.waiting, func(records []*unconfirmed) bool { return len(records) > 0 })
	return !waits && p.Now() >= p.lastSent+p.times.request
}
