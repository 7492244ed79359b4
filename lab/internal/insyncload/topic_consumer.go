package insyncload

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/scenarios/insync"
	"quorumlab/scenarios/mqjudge"
)

// topicConsumer is a member of the consumer group. It processes one record at a time, while
// fetching more records and committing offsets in the background. In its workload, Sessions is the
// number of records buffered per partition, and Think is the mean processing time.
type topicConsumer struct {
	workload.Idle
	*topicDriver
	env    node.Env
	number int
	load   workload.Load

	leaders    leaders
	generation int
	owned      []*position
	revoked    bool // a rebalance has started
	attempts   uint64

	held    []fetchedRecord // buffered records; the first is the one being processed
	working bool
	began   time.Duration
}

// position tracks a consumer's progress in one of its partitions.
type position struct {
	partition                     int
	fetched, processed, committed int64 // next offset to fetch, process and commit

	last        string // value of the last processed record
	committedAt time.Duration

	attempt             uint64 // ID of the in-flight poll, or zero
	firstAsked, askedAt time.Duration
}

// fetchedRecord is a record that a consumer has fetched.
type fetchedRecord struct {
	*record
	offset   int64
	read, at time.Duration // when the leader sent the record, and when it arrived
	from     *position
}

// commitTimer is the consumer's third timer, in addition to beatTimer and workTimer.
const commitTimer = workTimer + 1

func newTopicConsumer(d *topicDriver, env node.Env, number int, load workload.Load) *topicConsumer {
	c := &topicConsumer{topicDriver: d, env: env, number: number, load: load, leaders: make(leaders, d.Partitions)}
	c.attempts = uint64(d.Now()) // start above any attempt ID used before a crash
	return c
}

func (c *topicConsumer) Start() {
	c.beat()
	if c.CommitEvery > 0 { // stagger the members' commits
		c.env.SetTimer(commitTimer, c.env.Rand().N(c.CommitEvery))
	}
}

func (c *topicConsumer) Timeout(t node.Timer) {
	switch t {
	case beatTimer:
		c.beat()
	case workTimer:
		c.finish()
	case commitTimer:
		c.commitAll()
		c.env.SetTimer(commitTimer, c.CommitEvery)
	}
}

// beat sends a heartbeat, requests the current leaders, and retries polls that may have been lost.
func (c *topicConsumer) beat() {
	c.env.Send(controllerID, heartbeat{Ready: len(c.owned) == 0})
	c.env.Send(controllerID, whoLeads{})
	c.env.SetTimer(beatTimer, c.times.memberBeat)
	for _, p := range c.owned {
		if p.attempt != 0 && c.Now()-p.askedAt >= c.times.request {
			c.poll(p)
		}
	}
	if c.Now() >= c.Until {
		c.commitAll()
	}
}

func (c *topicConsumer) Receive(_ node.ID, m node.Message) {
	switch m := m.(type) {
	case leaders:
		for _, i := range c.leaders.learn(m) {
			if p := c.positionIn(i); p != nil && p.attempt != 0 {
				c.poll(p)
			}
		}
	case assignment:
		c.assigned(m)
	case envelope:
		c.polled(m.Partition, m.Message.(insync.Polled))
	}
	c.proceed()
}

func (c *topicConsumer) positionIn(partition int) *position {
	if i := slices.IndexFunc(c.owned, func(p *position) bool { return p.partition == partition }); i >= 0 {
		return c.owned[i]
	}
	return nil
}

// assigned handles the coordinator's response to a heartbeat.
func (c *topicConsumer) assigned(a assignment) {
	switch {
	case a.Generation < c.generation:
		return
	case a.Generation > c.generation:
		c.beginGeneration(a)
	case a.Owners[0] == 0:
		c.revoke()
	}
	isStored := true
	for _, p := range c.owned {
		if c.revoked && p.committed != p.processed {
			c.commit(p)
		} else if a.Committed[p.partition] != p.committed && c.Now()-p.committedAt >= c.times.request {
			c.sendCommit(p) // the previous commit was lost
		}
		isStored = isStored && a.Committed[p.partition] == p.processed
	}
	if c.revoked && !c.working && isStored {
		c.owned = nil
	}
}

func (c *topicConsumer) beginGeneration(a assignment) {
	c.revoke()
	c.generation = a.Generation
	c.revoked = false
	c.owned = nil
	for i, owner := range a.Owners {
		if offset := a.Committed[i]; owner == c.env.ID() {
			c.owned = append(c.owned, &position{partition: i, fetched: offset, processed: offset, committed: offset})
		}
	}
}

// revoke discards the buffered records that the consumer has not started to process.
func (c *topicConsumer) revoke() {
	c.revoked = true
	if c.working {
		c.held = c.held[:1]
	} else {
		c.held = nil
	}
}

// proceed starts processing the next record, and polls each partition that has free buffer space.
func (c *topicConsumer) proceed() {
	if !c.working && len(c.held) > 0 {
		c.working = true
		c.began = c.Now()
		length := time.Duration(c.env.Rand().ExpFloat64() * float64(c.load.Think))
		if left := c.usualUntil - c.Now(); length > left { // processing takes no time once the log is being drained
			length = max(0, left+1)
		}
		c.env.SetTimer(workTimer, length)
	}
	for _, p := range c.owned {
		if p.attempt == 0 && !c.revoked && c.capacity(p) > 0 {
			c.attempts++
			p.attempt = c.attempts
			p.firstAsked = c.Now()
			c.poll(p)
		}
	}
}

// capacity returns the number of additional records that the consumer can buffer from a partition.
func (c *topicConsumer) capacity(p *position) int {
	return max(1, c.load.Sessions) - int(p.fetched-p.processed)
}

func (c *topicConsumer) poll(p *position) {
	p.askedAt = c.Now()
	if known := c.leaders[p.partition]; known.Leader != 0 {
		c.env.Send(known.Leader, envelope{p.partition, insync.Poll{Attempt: p.attempt, Epoch: known.Epoch, Offset: p.fetched}})
	}
}

func (c *topicConsumer) polled(partition int, answer insync.Polled) {
	p := c.positionIn(partition)
	if p == nil || c.revoked || answer.Attempt != p.attempt || answer.Status == insync.NotLeader {
		return
	}
	if answer.Status == insync.OutOfRange { // the log has lost its tail
		if p.fetched == p.processed {
			p.fetched, p.processed = answer.High, answer.High
			p.attempt = 0
			c.commit(p)
		}
		return
	}
	p.attempt = 0
	c.note(c.invariants[partition], c.invariants[partition].Polled(c.env.ID(), p.fetched, answer.Values))
	for _, value := range answer.Values[:min(len(answer.Values), c.capacity(p))] {
		o := c.recorder.Call(c.number, 0, linearizability.Poll{Offset: p.fetched})
		o.Key = partitionBox(partition)
		o.Called = p.firstAsked
		c.recorder.Return(o, linearizability.OutcomeOK, value)
		r := c.byValue[value]
		if r == nil { // the history check reports unknown records
			r = &record{Trace: mqjudge.Trace{Value: value}}
		}
		r.firstRead = cmp.Or(r.firstRead, r.lastRead)
		c.held = append(c.held, fetchedRecord{r, p.fetched, r.lastRead, c.Now(), p})
		p.fetched++
	}
}

// finish completes the processing of the current record.
func (c *topicConsumer) finish() {
	r := c.held[0]
	c.held = c.held[1:]
	c.working = false
	c.worked = append(c.worked, mqjudge.Work{Machine: c.number, Queue: topicName, Group: groupName, Value: r.Value, Began: c.began, Ended: c.Now()})
	if r.Deliveries == 0 {
		r.Delivered = c.Now()
		r.Times = c.timesOf(r)
	}
	r.Deliveries++
	partition := &c.partitions[r.from.partition]
	partition.uncommitted = append(partition.uncommitted, r)
	r.from.processed = r.offset + 1
	r.from.last = r.Value
	if c.CommitEvery == 0 || c.revoked {
		c.commitAll()
	}
	c.proceed()
}

func (c *topicConsumer) commitAll() {
	for _, p := range c.owned {
		if p.processed != p.committed {
			c.commit(p)
		}
	}
}

func (c *topicConsumer) commit(p *position) {
	p.committed = p.processed
	c.sendCommit(p)
}

func (c *topicConsumer) sendCommit(p *position) {
	p.committedAt = c.Now()
	c.env.Send(controllerID, commit{c.generation, p.partition, p.committed, p.last})
}
