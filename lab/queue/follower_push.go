package queue

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"quorumlab/internal/queue/channel"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/scenarios/mqjudge"
)

// pushFollower is a Follower on a channel. The leader sends it each record as soon as it is stored. It works on
// one record after the other, and doesn't wait for the answers to its commits.
type pushFollower struct {
	workload.Idle
	Follower
	env     node.Env
	driver  *driver
	number  int
	load    workload.Load
	setup   *setup
	channel *channel.Client

	generation uint64
	partitions []*followed
	reading    bool // it knows its partitions
	delayed    bool // it has waited for the other members
	beating    bool // a heartbeat has no answer yet

	held    []heldRecord // it works on the first one
	working bool
	began   time.Duration
}

// followed is a follower's progress in a partition. The offsets are those behind the records.
type followed struct {
	partition                               uint32
	allowed, received, processed, committed uint64
	held                                    int // how many of its records wait for their work, or have it
	// unconfirmed has the records whose commit comes first, until that is answered.
	unconfirmed []mq.Record
}

type heldRecord struct {
	mq.Record
	from *followed
}

// The timers of a follower, besides those of all clients. Its heartbeats use settleTimer.
const (
	commitTimer = workTimer + 1 + iota
	joinTimer
)

// defaultTryTimeout is the timeout of clients in a fast network.
const defaultTryTimeout = 100 * time.Millisecond

func (f Follower) newPushFollower(env node.Env, d *driver, number int, load workload.Load, open openChannel) node.Handler {
	p := &pushFollower{Follower: f, env: env, driver: d, number: number, load: load}
	if d.channels.BuiltIn && !d.channels.FixedClients { // the sessions of a named scenario follow the settings
		p.SessionTimeout = min(mq.MaxSessionTimeout, time.Duration(float64(f.SessionTimeout)*max(1, float64(d.TryTimeout)/float64(defaultTryTimeout))))
	}
	p.Max = max(f.Max, 1)
	p.setup = newSetup(env, d, number, p.begin)
	p.channel = open(d.clientConfig(f.Reconnect), channel.Events{Answered: p.answered, Fetched: p.fetched})
	return flushing{p, p.channel}
}

// Start implements node.Handler.
func (f *pushFollower) Start() {
	f.setup.begin()
	if f.CommitEvery > 0 { // members commit at different moments
		f.env.SetTimer(commitTimer, time.Duration(f.env.Rand().Int64N(int64(f.CommitEvery))))
	}
}

// Receive implements node.Handler.
func (f *pushFollower) Receive(from node.ID, m node.Message) {
	if !f.setup.receive(from, m) {
		f.channel.Receive(from, m)
	}
}

// Timeout implements node.Handler.
func (f *pushFollower) Timeout(t node.Timer) {
	switch t {
	case setupTimer:
		f.setup.session.Timeout()
	case requestTimer:
		f.channel.Timeout()
	case workTimer:
		f.worked()
	case settleTimer:
		f.beat()
	case commitTimer:
		f.commitAll()
		f.env.SetTimer(commitTimer, f.CommitEvery)
	case joinTimer:
		f.begin()
	}
}

// stop gives up the partitions, and the records that another member will get. It finishes the current one.
func (f *pushFollower) stop() {
	f.reading = false
	f.channel.Unfollow()
	switch {
	case f.CommitFirst:
	case f.working:
		f.held = f.held[:1]
	default:
		f.held = nil
	}
}

// begin joins the group, or takes all partitions.
func (f *pushFollower) begin() {
	f.stop()
	if f.Group != "" {
		f.channel.Send(mq.Join{Log: f.Log, Group: f.Group, Member: f.member(), SessionTimeout: f.SessionTimeout})
		return
	}
	f.partitions = nil
	for i := range max(1, f.driver.topology.Logs[f.Log].Partitions) {
		f.partitions = append(f.partitions, &followed{partition: i})
	}
	f.channel.Send(mq.DescribeLog{Log: f.Log})
}

func (f *pushFollower) member() mq.ConsumerID { return mq.ConsumerID(f.number) }

func (f *pushFollower) answered(command mq.Command, answer []byte) {
	switch c := command.(type) {
	case mq.Join:
		f.joined(c.Result(answer))
	case mq.DescribeLog:
		f.seek(c.Result(answer))
	case mq.Heartbeat:
		f.beating = false
		f.rejoinIf(isRejected(answer), c.Generation)
	case mq.Commit:
		if !isRejected(answer) {
			f.confirm(c)
		}
		f.rejoinIf(isRejected(answer), c.Generation)
	}
}

// rejoinIf handles the first sign that a generation is over.
func (f *pushFollower) rejoinIf(rejected bool, generation uint64) {
	if !rejected || !f.reading || generation != f.generation {
		return
	}
	if f.driver.hurrying() {
		f.SessionTimeout = max(f.sessionTimeout(), drainingSession)
	}
	f.begin()
}

// drainingSession is the shortest session while the log is read to its end. With shorter ones, the joins alone can
// keep a slow cluster so busy that each session ends before its first heartbeat. The servers are not to blame for that.
const drainingSession = 2 * time.Second

func (f *pushFollower) joined(j mq.Joined, err error) {
	if err != nil {
		f.setup.begin()
		return
	}
	// The first member of a new group would get all partitions, and lose them at once. So it waits for the
	// others, as with Kafka's group.initial.rebalance.delay.ms.
	isNew := !slices.ContainsFunc(j.Partitions, func(p mq.PartitionOffset) bool { return p.Committed })
	if isNew && !f.delayed {
		f.delayed = true
		f.env.SetTimer(joinTimer, min(2*f.driver.TryTimeout, f.sessionTimeout()/2))
		return
	}
	f.delayed = true
	f.generation = j.Generation
	f.partitions = nil
	for _, p := range j.Partitions {
		f.partitions = append(f.partitions, &followed{partition: p.Partition, received: p.Offset, processed: p.Offset, committed: p.Offset})
	}
	f.env.SetTimer(settleTimer, f.sessionTimeout()/3)
	f.driver.wasReady[f.number] = true
	f.read()
}

func (f *pushFollower) sessionTimeout() time.Duration {
	return cmp.Or(f.SessionTimeout, mq.DefaultSessionTimeout)
}

func (f *pushFollower) beat() {
	f.env.SetTimer(settleTimer, f.sessionTimeout()/3)
	if !f.beating { // in a slow cluster, heartbeats would pile up until each session ends before its answer
		f.beating = true
		f.channel.Send(mq.Heartbeat{Log: f.Log, Group: f.Group, Member: f.member(), Generation: f.generation})
	}
	if f.driver.hurrying() {
		f.commitAll()
	}
}

// seek continues at the start of each partition that has dropped the next record.
func (f *pushFollower) seek(state mq.LogState, err error) {
	if err != nil {
		f.setup.begin()
		return
	}
	for _, p := range f.partitions {
		if int(p.partition) < len(state.Partitions) {
			r := state.Partitions[p.partition]
			p.received = min(max(p.received, r.Start), r.End)
		}
	}
	f.read()
}

func (f *pushFollower) read() {
	f.reading = true
	for _, p := range f.partitions {
		p.allowed = p.received
		f.follow(p)
	}
}

// capacity returns how many more records of a partition the follower may ask for.
func (f *pushFollower) capacity(p *followed) int {
	return f.Max - p.held - len(p.unconfirmed) - int(p.allowed-p.received)
}

func (f *pushFollower) follow(p *followed) {
	if capacity := f.capacity(p); capacity > 0 && f.reading {
		p.allowed += uint64(capacity)
		f.channel.Follow(mq.Fetch{Log: f.Log, Partition: p.partition, Offset: p.received, Max: int(p.allowed - p.received)})
	}
}

func (f *pushFollower) partition(number uint32) *followed {
	if i := slices.IndexFunc(f.partitions, func(p *followed) bool { return p.partition == number }); i >= 0 {
		return f.partitions[i]
	}
	return nil
}

func (f *pushFollower) fetched(partition uint32, fetched mq.Fetched, err error) {
	p := f.partition(partition)
	p.received += uint64(len(fetched.Records))
	switch {
	case errors.Is(err, mq.ErrOffsetOutOfRange):
		f.reading = false
		f.channel.Unfollow()
		f.channel.Send(mq.DescribeLog{Log: f.Log})
	case err != nil:
		f.stop()
		f.setup.begin()
	case f.Group == "":
		f.driver.positions[logPosition{f.number, f.Log, partition}] = p.received
		f.followSoon(p)
	case f.CommitFirst:
		p.unconfirmed = append(p.unconfirmed, fetched.Records...)
		f.commit(p, p.received)
	default:
		f.take(p, fetched.Records)
	}
}

// followSoon asks for more records before the follower runs out of them.
func (f *pushFollower) followSoon(p *followed) {
	if int(p.allowed-p.received) <= f.Max/2 {
		f.follow(p)
	}
}

// confirm lets the follower work on the records that it has committed first.
func (f *pushFollower) confirm(c mq.Commit) {
	p := f.partition(c.Partition)
	if p == nil || c.Generation != f.generation {
		return
	}
	n := 0
	for n < len(p.unconfirmed) && p.unconfirmed[n].Offset < c.Offset {
		n++
	}
	confirmed := p.unconfirmed[:n]
	p.unconfirmed = p.unconfirmed[n:]
	f.take(p, confirmed)
}

func (f *pushFollower) take(p *followed, records []mq.Record) {
	for _, r := range records {
		f.held = append(f.held, heldRecord{r, p})
	}
	p.held += len(records)
	f.work()
}

func (f *pushFollower) work() {
	if !f.working && len(f.held) > 0 {
		f.working = true
		f.began = f.driver.Now()
		f.env.SetTimer(workTimer, f.driver.work(f.env, f.load))
	}
}

func (f *pushFollower) worked() {
	r := f.held[0]
	f.held = f.held[1:]
	f.working = false
	f.driver.record.Work = append(f.driver.record.Work, mqjudge.Work{
		Machine: f.number, Queue: f.Log, Group: f.Group, Value: string(r.Body), Began: f.began, Ended: f.driver.Now(),
	})
	r.from.held--
	r.from.processed = r.Offset + 1
	if f.CommitEvery == 0 || f.driver.draining() {
		f.commitAll()
	}
	if slices.Contains(f.partitions, r.from) {
		f.followSoon(r.from)
	}
	if f.reading && f.Leave > 0 && !f.driver.hurrying() && f.env.Rand().Float64() < f.Leave {
		f.commitAll()
		f.channel.Send(mq.Leave{Log: f.Log, Group: f.Group, Member: f.member()})
		f.begin()
	}
	f.work()
}

func (f *pushFollower) commitAll() {
	for _, p := range f.partitions {
		if f.reading && p.processed > p.committed {
			f.commit(p, p.processed)
		}
	}
}

func (f *pushFollower) commit(p *followed, offset uint64) {
	p.committed = offset
	f.channel.Send(mq.Commit{Log: f.Log, Group: f.Group, Member: f.member(), Generation: f.generation, Partition: p.partition, Offset: offset})
}
