package sequence

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"quorumlab/internal/worlds/causal"
	"quorumlab/mq"
	"quorumlab/node"
)

// stage is an exchange in the life of a queue message.
type stage struct {
	*exchange
	kind stageKind
	body string
	err  error // with which the service rejected the command

	queue string // or log
	lease mq.Lease
	// leased is the start of a delivery's lease on the queue's clock, and duration is its length.
	leased, duration time.Duration
	death            *mq.Death // nil unless this is the delivery of a dead letter
	// offset is the position of a log record, or the offset that a consumer commits.
	offset uint64
}

type stageKind int

const (
	publishing stageKind = iota
	delivering
	fetching
	acknowledging
	returning
	rejecting
	extending
	committing
)

func (s *stage) isDelivery() bool { return s.kind == delivering || s.kind == fetching }

// settles reports whether the service confirmed that a consumer has finished with the message.
func (s *stage) settles() bool {
	final := s.kind == acknowledging || s.kind == rejecting || s.kind == committing
	return final && s.err == nil && len(s.responses) > 0
}

// first returns the first message of a stage. A poll does not concern any particular message, so a
// delivery starts with the response.
func (s *stage) first() *message {
	if !s.isDelivery() {
		return s.requests[0]
	}
	response, _ := s.response()
	return cmp.Or(s.lostResponse(), response)
}

// lastCall returns the last call that takes part in a stage.
func (s *stage) lastCall() causal.Index {
	m, _ := s.response()
	m = cmp.Or(m, s.request())
	return max(m.Cause, m.received)
}

func sortStages(stages []*stage) {
	slices.SortStableFunc(stages, func(a, b *stage) int { return cmp.Compare(a.first().Cause, b.first().Cause) })
}

// lives contains the stages of all messages in a run.
type lives struct {
	stages    map[string][]*stage // by body, in chronological order
	redirects map[*message]*message

	bodies  map[queuedMessage]string
	commits map[reader][]*exchange
}

type queuedMessage struct {
	queue  string
	number uint64
}

// reader identifies a partition as read by one client.
type reader struct {
	client    node.ID
	log       string
	partition uint32
}

func (r *run) readLives() *lives {
	traffic := r.readTraffic()
	l := &lives{
		stages:    make(map[string][]*stage),
		redirects: traffic.redirects,
		bodies:    make(map[queuedMessage]string),
		commits:   make(map[reader][]*exchange),
	}
	for _, x := range traffic.exchanges {
		if c, ok := x.command.(mq.Commit); ok {
			key := reader{x.client, c.Log, c.Partition}
			l.commits[key] = append(l.commits[key], x)
		}
	}
	for _, batch := range traffic.exchanges {
		for _, x := range batch.unbatched() {
			l.addExchange(x)
		}
	}
	for _, stages := range l.stages {
		sortStages(stages)
	}
	return l
}

func (l *lives) add(s stage) {
	if response, result := s.response(); response != nil && (len(result) == 0 || result[0] != 0) {
		s.err = mq.Acknowledge{}.Result(result) // all commands encode errors in the same way
	}
	sameExchange := func(other *stage) bool { return other.exchange == s.exchange && other.lease == s.lease }
	if !slices.ContainsFunc(l.stages[s.body], sameExchange) {
		l.stages[s.body] = append(l.stages[s.body], &s)
	}
}

func (l *lives) addExchange(x *exchange) {
	_, result := x.response()
	switch c := x.command.(type) {
	case mq.Publish:
		for _, body := range c.Messages {
			l.add(stage{exchange: x, kind: publishing, body: string(body)})
		}
	case mq.Append:
		for _, record := range c.Records {
			l.add(stage{exchange: x, kind: publishing, body: string(record.Body)})
		}
	case mq.Receive:
		received, _ := c.Result(result)
		for _, d := range received.Deliveries {
			l.bodies[queuedMessage{c.Queue, d.Message}] = string(d.Body)
			l.add(stage{
				exchange: x, kind: delivering, body: string(d.Body), queue: c.Queue,
				lease: d.Lease, leased: received.Now, duration: received.Lease, death: d.Death,
			})
		}
	case mq.Fetch:
		fetched, _ := c.Result(result)
		for _, record := range fetched.Records {
			l.addFetch(x, c, record)
		}
	case mq.Acknowledge:
		l.addSettlement(x, acknowledging, c.Queue, c.Leases)
	case mq.Return:
		l.addSettlement(x, returning, c.Queue, c.Leases)
	case mq.Reject:
		l.addSettlement(x, rejecting, c.Queue, c.Leases)
	case mq.Extend:
		l.addSettlement(x, extending, c.Queue, c.Leases)
	}
}

func (l *lives) addSettlement(x *exchange, kind stageKind, queue string, leases []mq.Lease) {
	for _, lease := range leases {
		if body, known := l.bodies[queuedMessage{queue, lease.Message}]; known {
			l.add(stage{exchange: x, kind: kind, body: body, queue: queue, lease: lease})
		}
	}
}

// addFetch adds the delivery of a log record, and the reader's next commit of a later offset.
func (l *lives) addFetch(x *exchange, fetch mq.Fetch, record mq.Record) {
	body := string(record.Body)
	l.add(stage{exchange: x, kind: fetching, body: body, queue: fetch.Log, offset: record.Offset})
	response, _ := x.response()
	if !response.delivered() {
		return
	}
	commits := l.commits[reader{x.client, fetch.Log, fetch.Partition}]
	next, _ := slices.BinarySearchFunc(commits, response.received, func(commit *exchange, call causal.Index) int {
		return cmp.Compare(commit.requests[0].Cause, call)
	})
	for _, commit := range commits[next:] {
		if offset := commit.command.(mq.Commit).Offset; offset > record.Offset {
			l.add(stage{exchange: commit, kind: committing, body: body, queue: fetch.Log, offset: offset})
			return
		}
	}
}

// followsExpiry reports whether a delivery repeats an attempt that no consumer returned.
func followsExpiry(delivery *stage, life []*stage) bool {
	previous := mq.Lease{Message: delivery.lease.Message, Attempt: delivery.lease.Attempt - 1}
	return delivery.kind == delivering && previous.Attempt > 0 && !slices.ContainsFunc(life, func(s *stage) bool {
		return s.kind == returning && s.queue == delivery.queue && s.lease == previous && !errors.Is(s.err, mq.ErrLeaseExpired)
	})
}

// isRedelivered reports whether a queue delivered the message again, or a log's consumer fetched
// the record again.
func isRedelivered(life []*stage) bool {
	fetched := make(map[node.ID]bool)
	for _, s := range life {
		if s.lease.Attempt > 1 || s.kind == fetching && fetched[s.client] {
			return true
		}
		fetched[s.client] = fetched[s.client] || s.kind == fetching
	}
	return false
}

func isDeadLetter(life []*stage) bool {
	return slices.ContainsFunc(life, func(s *stage) bool { return s.death != nil })
}
