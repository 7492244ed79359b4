package kafkaload

import (
	"slices"
	"time"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/queue/topics"
	"quorumlab/internal/simulation/draws"
	"quorumlab/linearizability"
)

// consume returns the records that a read_committed consumer would deliver from a fetch response,
// and the next offset to fetch. As in Kafka, the client is responsible for skipping aborted
// transactions.
func consume(from topics.Position, f topics.Fetched) (all []consistency.Record, next int64) {
	next = from.Offset
	aborted := slices.Clone(f.Aborted)
	for b := range topics.Batches(f.Batches) {
		i := slices.IndexFunc(aborted, func(s topics.Span) bool { return s.Producer == b.Producer().ID && s.First <= b.Offset() })
		next = b.End()
		switch {
		case i >= 0 && b.Control():
			aborted = slices.Delete(aborted, i, i+1)
		case i < 0 && !b.Control():
			for j, r := range records(b) {
				if offset := b.Offset() + int64(j); offset >= from.Offset {
					all = append(all, consistency.Record{Key: key(from.Partition), Offset: offset, Value: string(r.Value)})
				}
			}
		}
	}
	return all, next
}

// fetchBytes returns a byte limit for a fetch request. The limit is small and random, except for
// the client that reads everything at the end of the run.
func (c *client) fetchBytes() int32 {
	if c.last {
		return 20_000
	}
	return draws.Pick[int32](c.r, 1, 300, 2000)
}

// reader is a client that reads both topics from the beginning.
type reader struct {
	*client
	from []topics.Position
}

func newReader(c *client) *reader {
	r, rewind := &reader{client: c}, consistency.LogOperation{Move: consistency.Rewind}
	for i := range int32(partitions) {
		r.from = append(r.from, topics.Position{Partition: in(i)}, topics.Position{Partition: out(i)})
		rewind.Keys = append(rewind.Keys, key(in(i)), key(out(i)))
	}
	if c.last { // a Rewind in the history tells the checker that this client reads to the end
		c.end(c.begin(rewind), linearizability.OutcomeOK)
	}
	return r
}

func (r *reader) poll(then func(atEnd bool)) {
	o := r.begin(consistency.LogOperation{Polled: true})
	for i := range r.from {
		r.from[i].MaxBytes = r.fetchBytes()
	}
	request(r.client, topics.Fetch{Committed: true, MaxBytes: r.fetchBytes(), From: r.from}, func(all []topics.Fetched) {
		atEnd := true
		for i, f := range all {
			atEnd = atEnd && r.from[i].Offset == f.End
			got, next := consume(r.from[i], f)
			o.Polls, r.from[i].Offset = append(o.Polls, got...), next
		}
		r.end(o, linearizability.OutcomeOK)
		then(atEnd)
	})
}

// copier is a consumer group member that copies records from the "in" topic to the "out" topic.
// Each transaction contains the copied records and the group's offset commit.
type copier struct {
	*producer
	self     topics.Membership
	next     func() // action to perform in the next step
	assigned []topics.Partition
	offsets  []topics.Committed // offsets of the assigned partitions, or nil if they must be fetched
}

func newCopier(c *client) *copier {
	p := &copier{producer: newProducer(c, c.name), self: topics.Membership{Group: "copiers", Generation: -1}}
	p.next = p.join
	if c.sometimes(3) {
		p.self.Instance = c.name
	}
	return p
}

func (c *copier) step() { c.next() }

func (c *copier) restThen(next func()) {
	c.next = next
	c.rest()
}

// rejoin handles an error from the group coordinator by joining the group again.
func (c *copier) rejoin(code topics.Code) {
	if code == topics.UnknownMemberID || code == topics.FencedInstanceID {
		c.self.Member = ""
	}
	c.restThen(c.join)
}

// rebalanceTimeout is the minimum allowed value, so that a run goes through many generations.
const rebalanceTimeout = time.Second

func (c *copier) join() {
	profile := topics.Profile{Client: c.name, SessionTimeout: 6 * time.Second, RebalanceTimeout: rebalanceTimeout, Protocols: []topics.Protocol{{Name: "random"}}}
	request(c.client, topics.JoinGroup{Membership: c.self, Profile: profile, ProtocolType: "consumer", RequireID: true}, c.joined)
}

func (c *copier) joined(j topics.Joined) {
	c.self.Member = j.Member
	c.self.Generation = j.Generation
	switch {
	case j.Code != 0:
		c.rejoin(j.Code)
	case j.Wait:
		c.restThen(func() { request(c.client, topics.AwaitJoin{Membership: c.self}, c.joined) })
	default:
		sync := topics.SyncGroup{Membership: c.self}
		for _, x := range j.Members {
			sync.Assignments = append(sync.Assignments, topics.Assignment{Member: x.ID})
		}
		for i := 0; i < partitions && len(j.Members) > 0; i++ { // an assignment is encoded as one digit per partition
			sync.Assignments[c.r.IntN(len(j.Members))].Assignment += string(rune('0' + i))
		}
		request(c.client, sync, c.synced)
	}
}

func (c *copier) synced(s topics.Synced) {
	switch {
	case s.Code != 0:
		c.rejoin(s.Code)
	case s.Wait:
		c.restThen(func() { request(c.client, topics.AwaitSync{Membership: c.self}, c.synced) })
	default:
		c.assigned, c.offsets = nil, nil
		for _, digit := range s.Assignment {
			c.assigned = append(c.assigned, in(digit-'0'))
		}
		c.restThen(c.work)
	}
}

func (c *copier) work() {
	switch {
	case c.sometimes(60): // simulate a crash
		c.self.Member = ""
		c.id = topics.NoProducer
		c.failed = true
		c.join()
	case c.sometimes(30):
		c.join()
	case c.sometimes(60):
		request(c.client, topics.LeaveGroup{Membership: c.self}, c.rejoin)
	case len(c.assigned) == 0 || c.sometimes(4):
		request(c.client, topics.Heartbeat{Membership: c.self}, func(code topics.Code) {
			if code != 0 {
				c.rejoin(code)
			} else {
				c.rest()
			}
		})
	default:
		c.copy(c.r.IntN(len(c.assigned)), func(bool) { c.rest() })
	}
}

// copy fetches records from the i'th assigned partition and copies them in a transaction.
func (c *copier) copy(i int, then func(atEnd bool)) {
	if c.failed {
		c.init(func() { c.copy(i, then) })
		return
	}
	if c.offsets == nil {
		request(c.client, topics.FetchOffsets{Group: c.self.Group, Partitions: c.assigned, Stable: true}, func(all []topics.Committed) {
			if !slices.ContainsFunc(all, func(o topics.Committed) bool { return o.Code != 0 }) {
				c.offsets = all
			}
			then(false)
		})
		return
	}
	from := topics.Position{Partition: c.assigned[i], Offset: max(c.offsets[i].Offset.Offset, 0), MaxBytes: c.fetchBytes()}
	request(c.client, topics.Fetch{Committed: true, MaxBytes: from.MaxBytes, From: []topics.Position{from}}, func(f []topics.Fetched) {
		got, next := consume(from, f[0])
		var values []string
		for _, r := range got {
			values = append(values, r.Value)
		}
		commit := func() { c.commit(i, next, func() { then(false) }) }
		switch {
		case next == from.Offset:
			then(next == f[0].End)
		case len(values) == 0:
			commit()
		default: // after a stall, the partition may belong to another member
			c.stall(30, rebalanceTimeout*3/2, func() { c.write(out(from.Index), values, func(topics.Produced) { commit() }) })
		}
	})
}

func (c *copier) commit(i int, next int64, then func()) {
	offset := topics.Offset{Partition: c.assigned[i], Offset: next}
	commit := topics.CommitOffsets{Membership: c.self, Offsets: []topics.Offset{offset}, Transaction: c.transaction, Producer: c.id, Implicit: true}
	request(c.client, commit, func(codes topics.Codes) {
		c.stall(30, rebalanceTimeout*3/2, func() {
			c.endTransaction(codes.At(0) == 0 && !c.sometimes(10), func(outcome linearizability.Outcome) {
				c.offsets[i].Offset = offset
				if outcome != linearizability.OutcomeOK {
					c.offsets = nil
				}
				then()
			})
		})
	})
}

// finish copies all remaining records from the "in" topic to the "out" topic at the end of a run,
// without joining the consumer group.
func (c *copier) finish(then func()) {
	for i := range int32(partitions) {
		c.assigned = append(c.assigned, in(i))
	}
	var proceed func(i int)
	proceed = func(i int) {
		if i == partitions {
			then()
			return
		}
		c.copy(i, func(atEnd bool) {
			if atEnd {
				i++
			}
			proceed(i)
		})
	}
	proceed(0)
}
