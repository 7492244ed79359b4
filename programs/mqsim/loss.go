package mqsim

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"quorumlab/internal/server/mqstory"
	"quorumlab/mq"
)

// losses notes in the journal what the broker does with messages, and collects those that it drops by accident.
//
// A broker drops many messages because a program has asked for it: they expire, overflow, are rejected or purged,
// have no subscriber, or their queue or session lasts only as long as its client. None of that is a loss. These are:
//
//   - A durable queue deletes itself with its last consumer, although the program declares it again. Its messages
//     are lost, and so are those that find no queue until it is back.
//   - A restart loses a message in a queue that is meant to stay.
//   - A Kafka group moves past a record that no consumer has got, see offsets.go.
type losses struct {
	wire *wire

	mu       sync.Mutex
	seen     map[mq.Movement]bool // each server reports a movement, and again when it replays its log
	receives map[route][]string   // the queues that a route has led to
	absent   map[string]bool      // for the queues that have deleted themselves: whether no message has come since
	cameBack map[string]bool      // the queues that have been absent, and have then got a message
	all      []loss
}

// route is where a message is published to.
type route struct{ exchange, key string }

// loss is a message that the broker has dropped by accident. It counts only if a publisher has a confirmation,
// and no consumer gets a copy.
type loss struct {
	kind  lossKind
	body  string
	queue string // or topic
	cause string
}

type lossKind int

const (
	deletedWithQueue lossKind = iota
	missedQueue
	lostInRestart
	skippedByGroup
)

func newLosses(w *wire) *losses {
	return &losses{
		wire:     w,
		seen:     map[mq.Movement]bool{},
		receives: map[route][]string{},
		absent:   map[string]bool{},
		cameBack: map[string]bool{},
	}
}

// observe handles what a server's state machine does.
func (l *losses) observe(m mq.Movement) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen[m] {
		return
	}
	l.seen[m] = true
	if text := describeMovement(m); text != "" {
		l.wire.noteAbout(m.Body, text)
	}

	to := route{m.Exchange, m.Key}
	switch m.Fate {
	case mq.FateStored:
		l.observeStored(m.Queue, to)
	case mq.FateUnrouted:
		l.observeUnrouted(m.Body, to)
	case mq.FateQueueDeleted:
		l.absent[m.Queue] = isAccident(m)
	case mq.FateDeleted:
		if isAccident(m) {
			l.all = append(l.all, loss{kind: deletedWithQueue, body: m.Body, queue: m.Queue, cause: autoDeleted(m.Queue)})
		}
	}
}

// isAccident reports whether a deletion contradicts the declaration of its queue. A durable queue says that it
// keeps its messages. One that is exclusive, expires or isn't durable says that it doesn't.
func isAccident(m mq.Movement) bool {
	o := m.Options
	return !m.Explicit && o.AutoDelete && o.Owner == 0 && o.Expires == 0 && mqstory.IsDurable(o.Arguments)
}

func autoDeleted(queue string) string {
	return fmt.Sprintf("the queue %s is auto-delete, so it was deleted when its last consumer left", mqstory.Quote(queue))
}

func (l *losses) observeStored(queue string, to route) {
	if !slices.Contains(l.receives[to], queue) {
		l.receives[to] = append(l.receives[to], queue)
	}
	if l.absent[queue] {
		l.absent[queue] = false
		l.cameBack[queue] = true
	}
}

// observeUnrouted notes a loss if the route led to a queue that is absent now.
func (l *losses) observeUnrouted(body string, to route) {
	for _, queue := range l.receives[to] {
		if l.absent[queue] {
			l.wire.noteAbout(body, "missed the deleted queue "+mqstory.Quote(queue))
			l.all = append(l.all, loss{kind: missedQueue, body: body, queue: queue, cause: autoDeleted(queue)})
		}
	}
}

// observeRestart handles a message that a restart of RabbitMQ would lose, for a reason.
func (l *losses) observeRestart(queue string, o mq.QueueOptions, body, why string) {
	l.wire.noteAbout(body, "lost in the broker's next restart "+why)
	isTemporary := o.AutoDelete || o.Owner != 0 || o.Expires > 0 || o.TTL > 0
	if !isTemporary {
		l.add(loss{kind: lostInRestart, body: body, queue: queue, cause: "a restart of the broker lost it, " + why})
	}
}

func (l *losses) add(one loss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, one)
}

// check requires that no loss counts.
func (l *losses) check() *finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	lost := slices.DeleteFunc(slices.Clone(l.all), func(one loss) bool { return !l.counts(one) })
	if len(lost) == 0 {
		return nil
	}
	// A consumer may have handled a message that it has got, so the clearest cases are those without a delivery.
	slices.SortStableFunc(lost, func(a, b loss) int {
		return cmp.Compare(l.wire.summary(a.body).deliveries, l.wire.summary(b.body).deliveries)
	})
	var bodies []string
	for _, one := range lost {
		bodies = append(bodies, one.body)
	}
	first := lost[0]
	f := violation(noMessageLost, "the confirmed message %s is lost: %s", mqstory.Quote(first.body), first.cause)
	f.advice = adviceForLosses[first.kind] + "\nIf the loss is intended, set AllowLoss in mqsim.System."
	return f.about("The lost messages:", bodies...)
}

// counts reports whether a publisher relies on a dropped message, and no consumer has finished a copy of it.
func (l *losses) counts(one loss) bool {
	m := l.wire.summary(one.body)
	// A consumer may leave out the name of the queue that its channel has just declared.
	settled := slices.Contains(m.settledIn, one.queue) || slices.Contains(m.settledIn, "")
	if !m.confirmed || settled {
		return false
	}
	switch one.kind {
	case deletedWithQueue:
		return l.cameBack[one.queue]
	case missedQueue:
		return l.cameBack[one.queue] && !m.returned
	case skippedByGroup:
		return m.deliveries == 0
	}
	return true
}

// describeMovement returns a step for the life of a message, or nothing if the wire shows enough.
func describeMovement(m mq.Movement) string {
	location := "the queue " + mqstory.Quote(m.Queue)
	if client, ok := mqttOwner(m.Queue); ok {
		location = "the MQTT session of " + mqstory.Quote(client)
	}
	switch {
	case m.Fate == mq.FateUnrouted && m.Exchange == mqttExchange:
		return "matched no subscription"
	case m.Fate == mq.FateUnrouted:
		return "reached no queue"
	case m.Fate == mq.FatePurged:
		return "purged from " + location
	case m.Fate == mq.FateDeleted:
		return "deleted with " + location
	case m.Fate == mq.FateGivenUp && m.DeadLettered:
		return "dead-lettered by " + location + reasons[m.Reason]
	case m.Fate == mq.FateGivenUp:
		return "dropped by " + location + reasons[m.Reason]
	}
	return ""
}

// reasons say why a queue has given up a message. A rejection is in the message's life already.
var reasons = map[mq.Reason]string{
	mq.ReasonDeliveryLimit: " at its delivery limit",
	mq.ReasonTTL:           " because it had expired",
	mq.ReasonLength:        " at its length limit",
}
