package insyncload

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
	"quorumlab/scenarios/mqjudge"
)

// Topic configures the insync-simple scenario, which uses a log with multiple partitions. C1 is the
// controller and group coordinator, C2 is the producer, and the remaining clients form a single
// consumer group.
type Topic struct {
	Partitions int
	Acks       insync.Acks
	MinInSync  int // capped at the number of servers
	Flush      bool
	// CommitEvery is the interval between a consumer's offset commits. If zero, consumers commit
	// after every record.
	CommitEvery time.Duration
}

// MaxPartitions is the maximum number of partitions, which is limited by the number of timers
// available on a machine.
const MaxPartitions = 64

// topicWorkload is the name of the workload that Topic.Workload returns.
const topicWorkload = "topic with in-sync replicas"

// Workload returns a workload that runs the topic's brokers and clients.
func (t Topic) Workload() workload.Workload {
	return workload.Workload{
		Name: topicWorkload, Drain: time.Minute, Promises: topicPromises,
		Driver: func(ctx workload.Context) workload.Driver { return newTopicDriver(t, ctx) },
	}
}

// topicTimes holds the topic's timeouts and intervals. As in insync.DefaultConfig, they are about a
// hundredth of Kafka's defaults. On a slow network, they are all scaled up by the same factor.
type topicTimes struct {
	request                  time.Duration // timeout before a request is retried
	delivery                 time.Duration // timeout before the producer gives up on a record
	brokerBeat, brokerSilent time.Duration
	memberBeat, memberSilent time.Duration
	maxLag                   time.Duration
}

func timesFor(try time.Duration) topicTimes {
	unit := max(time.Millisecond, try/100)
	return topicTimes{
		request: 100 * unit, delivery: 2000 * unit, maxLag: 300 * unit,
		brokerBeat: 20 * unit, brokerSilent: 90 * unit,
		memberBeat: 30 * unit, memberSilent: 450 * unit,
	}
}

// record tracks a record's lifecycle. The embedded Trace holds the times that studies measure.
type record struct {
	mqjudge.Trace
	passage
	partition int
	send      *workload.Operation
	epoch     uint64 // epoch of the leader to which the record was first sent
}

// topicPartition holds the driver's state for a partition.
type topicPartition struct {
	config      insync.Config
	leader      *insync.Broker  // latest leader, which may have crashed
	uncommitted []fetchedRecord // records that have been processed but not committed
	readable    int64           // high watermark at the last call to noteReadable
	// forgetful reports whether the partition's last in-sync replica restarted and may have lost
	// unflushed records.
	forgetful bool
	hasTooFew bool // the latest leader had fewer than the minimum number of in-sync replicas
}

// topicDriver is the driver for a Topic. It holds the state that survives a client crash.
type topicDriver struct {
	Topic
	workload.Context
	findings
	times      topicTimes
	recorder   *workload.Recorder
	partitions []topicPartition
	invariants partitionInvariants

	servers     map[node.ID]*topicServer // latest incarnation of each server
	coordinator *coordinator
	producer    *topicProducer
	consumers   int
	usualUntil  time.Duration // see KeepPace

	records []*record
	byValue map[string]*record
	worked  []mqjudge.Work
	dropped []mqjudge.Work // records that were missing from a new leader's log
	// tooFewInSync lists the periods in which a partition had fewer in-sync replicas than the
	// minimum. The End of the last period is zero while that period is still open.
	tooFewInSync []mqjudge.Period
}

func newTopicDriver(t Topic, ctx workload.Context) *topicDriver {
	d := &topicDriver{
		Topic: t, Context: ctx, usualUntil: ctx.Until, times: timesFor(ctx.TryTimeout), recorder: workload.NewRecorder(ctx),
		servers: make(map[node.ID]*topicServer), byValue: make(map[string]*record),
	}
	for i := range t.Partitions {
		first := i % len(ctx.Servers)
		config := insync.Config{
			Brokers: slices.Concat(ctx.Servers[first:], ctx.Servers[:first]), Controller: controllerID,
			MinInSync: min(t.MinInSync, len(ctx.Servers)), Flush: t.Flush, LongPoll: true,
			FetchInterval: d.times.request, MaxLag: d.times.maxLag,
			HeartbeatInterval: d.times.brokerBeat, SessionTimeout: d.times.brokerSilent,
		}
		d.partitions = append(d.partitions, topicPartition{config: config})
		d.invariants = append(d.invariants, insync.NewInvariants(config))
	}
	return d
}

// Configuration returns the Topic from which the driver was created.
func (d *topicDriver) Configuration() Topic { return d.Topic }

// Client implements workload.Driver.
func (d *topicDriver) Client(number int, load workload.Load) node.Factory {
	switch id := workload.ClientID(number); {
	case id == controllerID:
		return d.bootCoordinator
	case load.Silent():
		return func(node.Env) node.Handler { return workload.Idle{} }
	case id == producerID:
		d.producer = newTopicProducer(d, number, load)
		return d.producer.boot
	}
	d.consumers++
	return func(env node.Env) node.Handler { return newTopicConsumer(d, env, number, load) }
}

func (d *topicDriver) bootCoordinator(env node.Env) node.Handler {
	if d.coordinator != nil {
		return d.coordinator
	}
	c := newCoordinator(env, d.Servers, d.Partitions, d.times.memberSilent)
	c.partitioned = eachPartition(env, d.Partitions, func(i int, env node.Env) node.Handler {
		controller := insync.NewController(env, d.partitions[i].config)
		d.invariants[i].Watch(controller)
		return controller
	})
	c.awaits = func(i int) bool { return c.decision(i).Epoch == 0 && d.Now() < d.times.brokerSilent }
	c.onCommitted = d.committed
	d.coordinator = c
	return c
}

// committed records the current time as the commit time of every processed record below the offset
// that c commits.
func (d *topicDriver) committed(c commit) {
	p := &d.partitions[c.Partition]
	p.uncommitted = slices.DeleteFunc(p.uncommitted, func(r fetchedRecord) bool {
		if r.offset < c.Offset && r.Committed == 0 {
			r.Committed = d.Now()
		}
		return r.offset < c.Offset
	})
}

// KeepPace makes the consumers keep their processing time until the given time, after which they drain
// the log as fast as possible. Without this call, they do so as soon as the producer stops.
func (d *topicDriver) KeepPace(until time.Duration) { d.usualUntil = until }

// AwaitedLease returns zero, because the consumers of a log hold no leases.
func (d *topicDriver) AwaitedLease() time.Duration { return 0 }

// Done implements workload.Driver. It reports whether the producer has finished and the group has
// committed every readable record.
func (d *topicDriver) Done() bool {
	if d.producer != nil && !d.producer.isQuiet() {
		return false
	}
	for i := range d.partitions {
		if d.consumers > 0 && !d.isDrained(i) {
			return false
		}
	}
	return true
}

// isDrained reports whether a partition has no records left for the group to process. A confirmed
// record still counts if it is waiting for the high watermark to advance or for a leader to be
// elected.
func (d *topicDriver) isDrained(partition int) bool {
	log, led := d.leaderLog(partition)
	if !led {
		return !slices.ContainsFunc(d.records, func(r *record) bool { return r.partition == partition && r.isUnprocessed() })
	}
	committed := min(d.coordinator.Committed[partition], end(log))
	isConfirmed := func(r insync.Record) bool { return d.byValue[r.Value] != nil && d.byValue[r.Value].Confirmed > 0 }
	return committed >= log.High && !slices.ContainsFunc(log.Records[committed:], isConfirmed)
}

func (r *record) isUnprocessed() bool { return r.Confirmed > 0 && r.Deliveries == 0 }

// leaderLog returns the leader's replica of a partition. It reports false if the partition has no
// leader, or if the leader has not yet learned of its election.
func (d *topicDriver) leaderLog(partition int) (log insync.Replica, led bool) {
	if d.coordinator == nil {
		return log, false
	}
	decided := d.coordinator.decision(partition)
	if decided.Leader == 0 {
		return log, false
	}
	log = d.servers[decided.Leader].of(partition).Replica()
	return log, log.Epoch == decided.Epoch
}

// Messages returns the lifecycle of each record, for use in lab.Result.
func (d *topicDriver) Messages() *mqjudge.Record {
	kept := make(map[string]bool)
	led := make([]bool, d.Partitions) // without a leader, no replica is authoritative
	for i := range led {
		var log insync.Replica
		log, led[i] = d.leaderLog(i)
		for _, stored := range log.Records {
			kept[stored.Value] = true
		}
	}
	traces := make([]mqjudge.Trace, len(d.records))
	for i, r := range d.records {
		traces[i] = r.Trace
		traces[i].Discarded = r.Confirmed > 0 && r.Deliveries > 0 && led[r.partition] && !kept[r.Value]
	}
	wasRestored := func(w mqjudge.Work) bool { return kept[w.Value] } // by a later leader
	all := mqjudge.LogRecord(traces, d.worked, slices.DeleteFunc(slices.Clone(d.dropped), wasRestored), d.Done())
	all.UsualUntil = min(d.usualUntil, d.Now())
	all.IdleMembers = max(0, d.consumers-d.Partitions)
	for _, p := range d.tooFewInSync {
		all.TooFewInSync = append(all.TooFewInSync, mqjudge.Period{Start: p.Start, End: cmp.Or(p.End, d.Now())})
	}
	return all
}
