// Package lifecycle reconstructs the life of each queue message from the causal record of a run:
// its publication, deliveries and acknowledgement, with the network messages that carried them.
package lifecycle

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/mq"
	"quorumlab/node"
)

// Stage is an exchange in the life of a queue message.
type Stage struct {
	*Exchange
	Kind Kind
	Body string
	Err  error // with which the service rejected the command

	Queue string // or log
	Lease mq.Lease
	// Leased is the start of a delivery's lease on the queue's clock, and Duration is its length.
	Leased, Duration time.Duration
	Death            *mq.Death // nil unless this is the delivery of a dead letter
	// Offset is the position of a log record, or the offset that a consumer commits.
	Offset uint64

	order int // position among all stages, in the order of their commands
}

// Kind is the kind of a [Stage].
type Kind int

const (
	Publishing Kind = iota
	Delivering
	Fetching
	Acknowledging
	Returning
	Rejecting
	Extending
	Committing
)

// IsDelivery reports whether the stage passes the message to a consumer.
func (s *Stage) IsDelivery() bool { return s.Kind == Delivering || s.Kind == Fetching }

// Settles reports whether the service confirmed that a consumer has finished with the message.
func (s *Stage) Settles() bool {
	final := s.Kind == Acknowledging || s.Kind == Rejecting || s.Kind == Committing
	return final && s.Err == nil && len(s.Responses) > 0
}

// First returns the first message of a stage. A poll does not concern any particular message, so a
// delivery starts with the response.
func (s *Stage) First() *causal.Journey {
	if !s.IsDelivery() {
		return s.Requests[0]
	}
	response, _ := s.Response()
	return cmp.Or(s.LostResponse(), response)
}

// LastCall returns the last call that takes part in a stage.
func (s *Stage) LastCall() causal.Index {
	m, _ := s.Response()
	m = cmp.Or(m, s.Request())
	return max(m.Cause, m.Received)
}

// Sort puts stages in chronological order.
func Sort(stages []*Stage) {
	slices.SortStableFunc(stages, func(a, b *Stage) int { return cmp.Compare(a.First().Cause, b.First().Cause) })
}

// Lives contains the stages of all messages in a run.
type Lives struct {
	Stages    map[string][]*Stage                 // by body, in chronological order
	Exchanges []*Exchange                         // all commands, in the order of their first messages
	Joins     map[node.ID]mq.Join                 // the last Join command of each client
	Redirects map[*causal.Journey]*causal.Journey // by the request that a server redirected

	count        int // number of stages
	bodies       map[queuedMessage]string
	declarations map[string]*Exchange // by queue
	commits      map[reader][]*Exchange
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

// Read finds the stages of every message in a run.
func Read(g *causal.Graph) *Lives {
	traffic := readTraffic(g)
	l := &Lives{
		Stages:       make(map[string][]*Stage),
		Redirects:    traffic.redirects,
		Joins:        make(map[node.ID]mq.Join),
		bodies:       make(map[queuedMessage]string),
		declarations: make(map[string]*Exchange),
		commits:      make(map[reader][]*Exchange),
	}
	for _, x := range traffic.exchanges {
		if c, ok := x.Command.(mq.Commit); ok {
			key := reader{x.Client, c.Log, c.Partition}
			l.commits[key] = append(l.commits[key], x)
		}
	}
	for _, batch := range traffic.exchanges {
		for _, x := range batch.unbatched() {
			l.Exchanges = append(l.Exchanges, x)
			l.addExchange(x)
		}
	}
	for _, stages := range l.Stages {
		Sort(stages)
	}
	return l
}

func (l *Lives) add(s Stage) {
	l.count++
	s.order = l.count
	s.Err = s.Exchange.Err()
	sameExchange := func(other *Stage) bool { return other.Exchange == s.Exchange && other.Lease == s.Lease }
	if !slices.ContainsFunc(l.Stages[s.Body], sameExchange) {
		l.Stages[s.Body] = append(l.Stages[s.Body], &s)
	}
}

func (l *Lives) addExchange(x *Exchange) {
	_, result := x.Response()
	switch c := x.Command.(type) {
	case mq.DeclareQueue:
		if l.declarations[c.Queue] == nil && len(x.Requests) > 0 {
			l.declarations[c.Queue] = x
		}
	case mq.Join:
		l.Joins[x.Client] = c
	case mq.Publish:
		for _, body := range c.Messages {
			l.add(Stage{Exchange: x, Kind: Publishing, Body: string(body)})
		}
	case mq.Append:
		for _, record := range c.Records {
			l.add(Stage{Exchange: x, Kind: Publishing, Body: string(record.Body)})
		}
	case mq.Receive:
		received, _ := c.Result(result)
		for _, d := range received.Deliveries {
			l.bodies[queuedMessage{c.Queue, d.Message}] = string(d.Body)
			l.add(Stage{
				Exchange: x, Kind: Delivering, Body: string(d.Body), Queue: c.Queue,
				Lease: d.Lease, Leased: received.Now, Duration: received.Lease, Death: d.Death,
			})
		}
	case mq.Fetch:
		fetched, _ := c.Result(result)
		for _, record := range fetched.Records {
			l.addFetch(x, c, record)
		}
	case mq.Acknowledge:
		l.addSettlement(x, Acknowledging, c.Queue, c.Leases)
	case mq.Return:
		l.addSettlement(x, Returning, c.Queue, c.Leases)
	case mq.Reject:
		l.addSettlement(x, Rejecting, c.Queue, c.Leases)
	case mq.Extend:
		l.addSettlement(x, Extending, c.Queue, c.Leases)
	}
}

func (l *Lives) addSettlement(x *Exchange, kind Kind, queue string, leases []mq.Lease) {
	for _, lease := range leases {
		if body, known := l.bodies[queuedMessage{queue, lease.Message}]; known {
			l.add(Stage{Exchange: x, Kind: kind, Body: body, Queue: queue, Lease: lease})
		}
	}
}

// addFetch adds the delivery of a log record, and the reader's next commit of a later offset.
func (l *Lives) addFetch(x *Exchange, fetch mq.Fetch, record mq.Record) {
	body := string(record.Body)
	l.add(Stage{Exchange: x, Kind: Fetching, Body: body, Queue: fetch.Log, Offset: record.Offset})
	response, _ := x.Response()
	if !response.Delivered() {
		return
	}
	commits := l.commits[reader{x.Client, fetch.Log, fetch.Partition}]
	next, _ := slices.BinarySearchFunc(commits, response.Received, func(commit *Exchange, call causal.Index) int {
		return cmp.Compare(commit.Requests[0].Cause, call)
	})
	for _, commit := range commits[next:] {
		if offset := commit.Command.(mq.Commit).Offset; offset > record.Offset {
			l.add(Stage{Exchange: commit, Kind: Committing, Body: body, Queue: fetch.Log, Offset: offset})
			return
		}
	}
}

// FollowsExpiry reports whether a delivery repeats an attempt that no consumer returned.
func FollowsExpiry(delivery *Stage, life []*Stage) bool {
	previous := mq.Lease{Message: delivery.Lease.Message, Attempt: delivery.Lease.Attempt - 1}
	return delivery.Kind == Delivering && previous.Attempt > 0 && !slices.ContainsFunc(life, func(s *Stage) bool {
		return s.Kind == Returning && s.Queue == delivery.Queue && s.Lease == previous && !errors.Is(s.Err, mq.ErrLeaseExpired)
	})
}
