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

// Topic is the configuration of insync-simple: a log with several partitions. C1 is the controller and the
// group's coordinator, and C2 is the producer. The other clients are the members of one consumer group.
type Topic struct {
	Partitions int
	Acks       insync.Acks
	MinInSync  int // at most the number of servers counts
	Flush      bool
	// CommitEvery is the time between a consumer's commits. With zero it commits after each record.
	CommitEvery time.Duration
}

// MaxPartitions keeps the timers of all partitions within those of a machine.
const MaxPartitions = 64

// topicWorkload is the name of the workload of a Topic.
const topicWorkload = "topic with in-sync replicas"

// Workload returns the workload of the topic's clients and servers.
func (t Topic) Workload() workload.Workload {
	return workload.Workload{
		Name: topicWorkload, Drain: time.Minute, Promises: topicPromises,
		Driver: func(ctx workload.Context) workload.Driver { return newTopicDriver(t, ctx) },
	}
}

// topicTimes are about a hundredth of Kafka's defaults, as in insync.DefaultConfig. In a slow network they
// all grow by the same factor.
type topicTimes struct {
	request                  time.Duration // until a request is repeated
	delivery                 time.Duration // until the producer gives up a record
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

// record is the life of a record. Its Trace has what studies measure.
type record struct {
	mqjudge.Trace
	passage
	partition int
	send      *workload.Operation
	epoch     uint64 // of the leader to which it was first sent
}

// topicPartition is what the driver knows about a partition.
type topicPartition struct {
	config      insync.Config
	uncommitted []fetchedRecord // processed
	readable    int64           // the high watermark, as far as noteReadable has seen it
	// forgetful means that its last in-sync replica has restarted without all of its disk.
	forgetful bool
	hasTooFew bool // in-sync replicas, as its last leader knew
}

// topicDriver is the driver of a Topic. It keeps what survives the crash of a client.
type topicDriver struct {
	Topic
	workload.Context
	findings
	times      topicTimes
	recorder   *workload.Recorder
	partitions []topicPartition
	invariants partitionInvariants

	servers     map[node.ID]*topicServer // the last incarnation of each
	coordinator *coordinator
	producer    *topicProducer
	consumers   int
	overtime    time.Duration // see KeepPace

	records []*record
	byValue map[string]*record
	worked  []mqjudge.Work
	// tooFewInSync is that of mqjudge.Record. The last period has no end while it lasts.
	tooFewInSync []mqjudge.Period
}

func newTopicDriver(t Topic, ctx workload.Context) *topicDriver {
	d := &topicDriver{
		Topic: t, Context: ctx, times: timesFor(ctx.TryTimeout), recorder: workload.NewRecorder(ctx),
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

// Configuration returns what the driver was made from.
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

// committed notes which records a commit covers.
func (d *topicDriver) committed(c commit) {
	p := &d.partitions[c.Partition]
	p.uncommitted = slices.DeleteFunc(p.uncommitted, func(r fetchedRecord) bool {
		if r.offset < c.Offset && r.Committed == 0 {
			r.Committed = d.Now()
		}
		return r.offset < c.Offset
	})
}

// KeepPace lets the consumers go on as usual for a time after the producer has stopped. Then they hurry.
func (d *topicDriver) KeepPace(overtime time.Duration) (until time.Duration) {
	d.overtime = overtime
	return d.Until + overtime
}

// Done implements workload.Driver: the producer has stopped, and the group has committed all that it can read.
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

// isDrained reports whether a partition has nothing left for the group. A confirmed record that waits for
// the high watermark, or for a leader, is not lost yet.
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

// leaderLog returns the replica of a partition's leader, if it has one that knows of it.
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

// Messages returns what happened to each record, for lab.Result.
func (d *topicDriver) Messages() *mqjudge.Record {
	kept := make(map[string]bool)
	led := make([]bool, d.Partitions) // without a leader, it is not known which replica counts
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
	all := mqjudge.LogRecord(traces, d.worked, d.Done())
	all.UsualUntil = d.Until + d.overtime
	all.IdleMembers = max(0, d.consumers-d.Partitions)
	for _, p := range d.tooFewInSync {
		all.TooFewInSync = append(all.TooFewInSync, mqjudge.Period{Start: p.Start, End: cmp.Or(p.End, d.Now())})
	}
	return all
}
