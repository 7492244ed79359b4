package mqjudge

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/linearizability"
	"quorumlab/mq"
)

// Evidence describes what happened to the messages of a transcript, as far as clients know.
type Evidence struct {
	Case
	enqueues   []*enqueue
	sends      []*send
	deliveries []delivery
	receives   []receive
	settled    []settlement
	fetches    []fetched
	contents   map[mq.Number]string // what was sent with each number; empty if that differs
	removals   []removal
	bindings   []rebinding
	gateways   map[mq.GatewayID]*gateway

	followsExchanges bool // see FollowDeadLetterExchanges

	published map[queueValue]publishOptions // see manners
	numbers   []queueMessage                // see byMessage
	byNumber  map[queueMessage][]delivery
	byLease   map[queueLease][]settlement // see settlementsByLease
}

// interval is when a command was called and answered, in the order of all events at clients. End
// is 0 if there was no answer.
type interval struct {
	call, end     int64
	called, ended time.Duration
}

func (a Asked) interval() interval { return interval{a.Call, a.End, a.Called, a.Ended} }

// enqueue is an attempt to store a message in a queue. If a producer numbers its messages, its
// attempts for one message are combined.
type enqueue struct {
	interval
	machine  int
	queue    string
	value    string
	position int       // in its batch
	number   mq.Number // the last number used; zero if there is none
	outcome  linearizability.Outcome

	exchange, key string
	copies        int // the number of queues that stored it, as the publisher was told, or -1
	ttl           time.Duration
	priority      uint8
}

// send is an attempt to store a record in a log.
type send struct {
	enqueue
	partition uint32
	offset    int64 // -1 if it is unknown
}

// answer returns the offset that the client was told, or nil.
func (s *send) answer() any {
	if s.offset < 0 {
		return nil
	}
	return s.offset
}

// delivery is a message that a client received. For a dead letter, origin and number identify the
// original message.
type delivery struct {
	interval
	machine  int
	consumer mq.ConsumerID
	queue    string
	lease    mq.Lease
	length   time.Duration // of the lease, as declared or requested
	told     time.Duration // of the lease, as the answer says
	now      time.Duration // the service's time
	publish  time.Duration // when the message was stored, in the service's time
	key      string
	value    string
	origin   string
	number   uint64
	reason   mq.Reason // why it is a dead letter, or zero
	died     uint32    // the number of deliveries before it died
}

// receive is a request for messages.
type receive struct {
	interval
	queue   string
	max     int
	known   bool          // there was an answer
	now     time.Duration // the service's time
	numbers []uint64      // of the messages
}

// settlement is what a client requested for a lease.
type settlement struct {
	interval
	machine int
	queue   string
	lease   mq.Lease
	how     mq.Settlement
	known   bool // there was an answer
	err     error
	timeout time.Duration // the requested length, when extending or postponing
	now     time.Duration // the service's time when it granted that
	implied bool          // no client has sent it, see endLeases
}

// removal is a purge or the deletion of a queue, unless it was refused.
type removal struct {
	interval
	queue    string
	whole    bool // the queue itself was deleted
	known    bool // there was an answer
	messages uint64
}

// rebinding is a change of a binding, unless it was refused.
type rebinding struct {
	interval
	mq.Bind
	bound bool
}

// fetched is an answered request for records.
type fetched struct {
	interval
	machine   int
	log       string
	partition uint32
	offset    uint64
	mq.Fetched
	push *push
}

// Read interprets a transcript.
func Read(c Case) *Evidence {
	m := &Evidence{Case: c}
	m.closeChannels()
	m.unbatch()
	stored := make(map[attemptKey]*enqueue)
	kept := make(map[attemptKey]*send)
	m.contents = make(map[mq.Number]string)
	for i := range m.Transcript.Asked {
		a := &m.Transcript.Asked[i]
		if m.isWalker(a.Machine) {
			continue // they have their own check
		}
		switch command := a.Command.(type) {
		case mq.Publish:
			m.content(command.Number, command)
			m.publish(a, command, stored, kept)
		case mq.Append:
			m.content(command.Number, command)
			m.append(a, command, kept)
		case mq.DescribeProducer:
			m.describe(a, command, stored, kept)
		case mq.Receive:
			m.receive(a, command)
		case mq.Acknowledge:
			m.settle(a, command.Queue, command.Leases, mq.Acknowledging, command.Result)
		case mq.Return:
			m.settle(a, command.Queue, command.Leases, mq.Returning, command.Result)
		case mq.Reject:
			m.settle(a, command.Queue, command.Leases, mq.Rejecting, command.Result)
		case mq.Extend:
			m.extend(a, command)
		case mq.Purge:
			removed, err := command.Result(a.Answer)
			m.remove(a, removal{queue: command.Queue, messages: removed.Messages}, err)
		case mq.DeleteQueue:
			removed, err := command.Result(a.Answer)
			m.remove(a, removal{queue: command.Queue, messages: removed.Messages, whole: true}, err)
			m.rebind(a, mq.Bind{Queue: command.Queue}, false, err)
		case mq.Bind:
			_, err := command.Result(a.Answer)
			m.rebind(a, command, true, err)
		case mq.Unbind:
			m.rebind(a, mq.Bind(command), false, command.Result(a.Answer))
		case mq.Fetch:
			m.fetch(a, command)
		}
	}
	m.route()
	m.readGateways()
	m.endLeases()
	return m
}

// queueMessage identifies a message by queue and number.
type queueMessage struct {
	queue  string
	number uint64
}

// byMessage returns the deliveries of each message, sorted by attempt. All rules share the result.
func (ev *Evidence) byMessage() (names []queueMessage, all map[queueMessage][]delivery) {
	if ev.byNumber == nil {
		ev.numbers, ev.byNumber = ev.groupByMessage()
	}
	return ev.numbers, ev.byNumber
}

func (ev *Evidence) groupByMessage() (names []queueMessage, all map[queueMessage][]delivery) {
	all = make(map[queueMessage][]delivery)
	for _, d := range ev.deliveries {
		name := queueMessage{d.queue, d.lease.Message}
		if all[name] == nil {
			names = append(names, name)
		}
		all[name] = append(all[name], d)
	}
	slices.SortFunc(names, func(a, b queueMessage) int {
		return cmp.Or(cmp.Compare(a.queue, b.queue), cmp.Compare(a.number, b.number))
	})
	for _, list := range all {
		slices.SortStableFunc(list, func(a, b delivery) int { return cmp.Compare(a.lease.Attempt, b.lease.Attempt) })
	}
	return names, all
}

// settlements returns the settlements of each message.
func (ev *Evidence) settlements() map[queueMessage][]settlement {
	all := make(map[queueMessage][]settlement)
	for _, s := range ev.settled {
		name := queueMessage{s.queue, s.lease.Message}
		all[name] = append(all[name], s)
	}
	return all
}

// settlementsByLease returns the settlements of each lease. A poisoned message may have thousands of leases.
func (ev *Evidence) settlementsByLease() map[queueLease][]settlement {
	if ev.byLease == nil {
		ev.byLease = make(map[queueLease][]settlement, len(ev.settled))
		for _, s := range ev.settled {
			name := queueLease{s.queue, s.lease}
			ev.byLease[name] = append(ev.byLease[name], s)
		}
	}
	return ev.byLease
}

// settlementsOf returns the settlements of a delivery's lease.
func (ev *Evidence) settlementsOf(d delivery) []settlement {
	return ev.settlementsByLease()[queueLease{d.queue, d.lease}]
}

// queueValue identifies a message by queue and value.
type queueValue struct{ queue, value string }
