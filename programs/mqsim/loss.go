package mqsim

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"quorumlab/internal/server/mqstory"
	"quorumlab/mq"
)

// losses records in the journal what the broker does with each message, and collects the messages
// that it drops unintentionally.
//
// Many messages are dropped at a program's request: they expire, overflow a queue, are rejected or
// purged, have no subscriber, or belong to a queue or session that lasts only as long as its
// client. Only the following cases count as losses:
//
//   - A durable queue is auto-deleted when its last consumer leaves, and the program later declares
//     it again. The queue's messages are lost, as are messages published before the queue is
//     recreated.
//   - A broker restart loses a message from a queue that is meant to be permanent.
//   - A Kafka group commits past a record that no consumer received; see offsets.go.
type losses struct {
	wire *wire

	mu       sync.Mutex
	seen     map[mq.Movement]bool // removes duplicates: every server reports each event, and again on log replay
	receives map[route][]string   // queues that each route has delivered to
	absent   map[string]bool      // auto-deleted queues; true until the queue stores a message again
	cameBack map[string]bool      // queues that were auto-deleted and later stored a message again
	all      []loss
}

// route is the exchange and routing key with which a message is published.
type route struct{ exchange, key string }

// loss is a message that the broker dropped unintentionally. It is a violation only if the message
// was confirmed to its publisher and no consumer processed a copy.
type loss struct {
	kind  lossKind
	body  string
	queue string // name of the queue or Kafka topic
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

// observe handles a report from one of the broker's servers that a message has entered a queue, or
// has been dropped without being acknowledged.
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

// isAccident reports whether a queue's automatic deletion contradicts its declaration. Declaring a
// queue durable signals that its messages should be kept, whereas an exclusive, expiring or
// non-durable queue is meant to be temporary.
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

// observeUnrouted records a loss if the message's route previously led to a queue that has since
// been auto-deleted.
func (l *losses) observeUnrouted(body string, to route) {
	for _, queue := range l.receives[to] {
		if l.absent[queue] {
			l.wire.noteAbout(body, "missed the deleted queue "+mqstory.Quote(queue))
			l.all = append(l.all, loss{kind: missedQueue, body: body, queue: queue, cause: autoDeleted(queue)})
		}
	}
}

// observeRestart records a message that a RabbitMQ restart would lose. The why argument gives the
// reason.
func (l *losses) observeRestart(queue string, o mq.QueueOptions, body, why string) {
	l.wire.noteAbout(body, "lost in the broker's next restart "+why)
	isTemporary := o.AutoDelete || o.Owner != 0 || o.Expires > 0 || o.TTL > 0
	if !isTemporary {
		l.add(loss{kind: lostInRestart, body: body, queue: queue, cause: "a broker restart discarded it " + why})
	}
}

func (l *losses) add(one loss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all = append(l.all, one)
}

// check returns a finding if any confirmed message has been lost.
func (l *losses) check() *finding {
	l.mu.Lock()
	defer l.mu.Unlock()
	lost := slices.DeleteFunc(slices.Clone(l.all), func(one loss) bool { return !l.counts(one) })
	if len(lost) == 0 {
		return nil
	}
	// List undelivered messages first. They are the clearest cases, because a consumer may have
	// processed a message that was delivered.
	slices.SortStableFunc(lost, func(a, b loss) int {
		return cmp.Compare(l.wire.summary(a.body).deliveries, l.wire.summary(b.body).deliveries)
	})
	var bodies []string
	for _, one := range lost {
		bodies = append(bodies, one.body)
	}
	first := lost[0]
	f := violation(noMessageLost, "the confirmed message %s was lost: %s", mqstory.Quote(first.body), first.cause)
	f.advice = adviceForLosses[first.kind] + "\nIf the loss is intended, set AllowLoss in mqsim.System."
	return f.about("Lost messages:", bodies...)
}

// counts reports whether a dropped message is a real loss: its publisher received a confirm, and no
// consumer has settled a copy of it.
func (l *losses) counts(one loss) bool {
	m := l.wire.summary(one.body)
	// An AMQP consumer may use an empty name for the queue that its channel last declared.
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

// describeMovement returns a phrase for the failure report that states what the broker did with a
// message, such as "purged from the queue orders". It returns "" if the event is already visible in
// the network traffic.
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

// reasons explains why a queue dropped or dead-lettered a message. Rejections are omitted, because
// they already appear in the message's lifecycle.
var reasons = map[mq.Reason]string{
	mq.ReasonDeliveryLimit: " at its delivery limit",
	mq.ReasonTTL:           " because it had expired",
	mq.ReasonLength:        " at its length limit",
}
