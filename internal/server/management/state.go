package management

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

// state is what this server knows. Names of queues and exchanges are qualified.
type state struct {
	mq.Listing
	cluster broker.Status
	hosts   []vhost.Host
	blocked string // why publishers have to wait
	current bool   // the leader has just answered
}

const (
	noMajority = "no majority of the servers answers"
	// leaderTimeout is how long a request waits for the leader. It is longer than an election.
	leaderTimeout = 5 * time.Second
)

// readState reads the replica. With catchUp, it first sends a command through the leader, which tells
// this server about all earlier ones. So a client sees its own changes.
func readState(ctx context.Context, q Queue, catchUp bool) (s state, err error) {
	current := catchUp && reachLeader(ctx, q)
	err = q.Inspect(func(m *mq.Machine, status broker.Status) {
		s = state{Listing: m.List(), cluster: status, current: current}
	})
	s.hosts = []vhost.Host{vhost.Default}
	s.Queues = slices.DeleteFunc(s.Queues, func(q mq.ListedQueue) bool {
		host, name := vhost.Split(q.Name)
		if name == "" {
			s.hosts = append(s.hosts, host)
		}
		return name == "" || isBookkeeping(q)
	})
	slices.Sort(s.hosts)
	s.blocked = blockedReason(q)
	return s, err
}

// readNamed returns a state that has only one host, and its queue and its exchange with a name. So
// declaring or deleting something costs the same however many others there are.
func readNamed(ctx context.Context, q Queue, h vhost.Host, name string) (s state, err error) {
	s.current, s.blocked = reachLeader(ctx, q), blockedReason(q)
	if !s.current {
		return s, nil
	}
	qualified := h.Qualify(name)
	awaitQueue := front.Begin(q, mq.Statistics{Queue: qualified})
	x, exchangeErr := front.Ask(q, mq.DescribeExchange{Exchange: qualified})
	if exchangeErr == nil {
		s.Exchanges = []mq.ListedExchange{{Name: qualified, ExchangeState: x}}
	}
	statistics, queueErr := awaitQueue()
	if listed := (mq.ListedQueue{Name: qualified, QueueStatistics: statistics}); queueErr == nil && name != "" && !isBookkeeping(listed) {
		s.Queues = []mq.ListedQueue{listed}
	}
	exists, err := h.Exists(q)
	if exists {
		s.hosts = []vhost.Host{h}
	}
	return s, errors.Join(err, ignoreRejection(exchangeErr), ignoreRejection(queueErr))
}

// ignoreRejection returns an error only if the queue hasn't answered.
func ignoreRejection(err error) error {
	if _, refused := errors.AsType[*mq.Error](err); refused {
		return nil
	}
	return err
}

// blockedReason returns why publishers have to wait, or an empty text.
func blockedReason(q Queue) (reason string) {
	if q, ok := q.(interface {
		Blocked() (string, <-chan struct{})
	}); ok {
		reason, _ = q.Blocked()
	}
	return reason
}

// isBookkeeping reports whether package mqtt has declared a queue for something else than messages.
func isBookkeeping(q mq.ListedQueue) bool {
	kind, _, _ := strings.Cut(q.Name, "/")
	return q.Options.Arguments == "" && strings.HasPrefix(kind, "mqtt-") && kind != "mqtt-session" && kind != "mqtt-share"
}

func reachLeader(ctx context.Context, q Queue) bool {
	var known broker.Status
	if q.Inspect(func(_ *mq.Machine, s broker.Status) { known = s }) != nil || known.Leader == 0 && 2*len(known.Running) <= len(known.Members) {
		return false // commands would pile up
	}
	answered := make(chan bool, 1)
	go q.Do(mq.DescribeProducer{}, func(_ []byte, err error) { answered <- err == nil })
	select {
	case ok := <-answered:
		return ok
	case <-ctx.Done():
	case <-time.After(leaderTimeout):
	}
	return false
}

func (s *state) queue(qualified string) (q mq.ListedQueue, ok bool) {
	if i, ok := slices.BinarySearchFunc(s.Queues, qualified, func(q mq.ListedQueue, name string) int { return strings.Compare(q.Name, name) }); ok {
		return s.Queues[i], true
	}
	return q, false
}

func (s *state) hasExchange(qualified string) bool {
	_, ok := slices.BinarySearchFunc(s.Exchanges, qualified, func(x mq.ListedExchange, name string) int { return strings.Compare(x.Name, name) })
	return ok || vhost.Name(qualified) == ""
}
