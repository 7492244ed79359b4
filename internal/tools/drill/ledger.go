package drill

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"quorumlab/internal/tools/drill/client"
	"quorumlab/internal/tools/drill/machine"
	"quorumlab/linearizability"
	"quorumlab/node"
)

// ledger records every message that the clients have sent or received.
type ledger struct {
	began time.Time

	mu       sync.Mutex
	messages map[linearizability.Message]*message
	ordered  []*message
	// Only the messages sent between the times opened and closed are checked for loss. Other
	// messages serve only to show whether the broker is working.
	opened, closed time.Duration
	newest         []time.Duration // send time of each publisher's newest delivered message
	// For each publisher, the number of messages sent, and the sequence number of the newest
	// delivered message.
	sentCount, deliveredNumber []int

	confirmations chan struct{} // signalled, without blocking, after each publisher confirm
}

// message records a message that a publisher sent, or an unexpected message that a consumer
// received.
type message struct {
	linearizability.Message
	publisher       int // index of the publisher, or noPublisher
	number          int // per-publisher sequence number, starting at 1
	sent, completed time.Duration
	confirmed       bool
	offset          int64 // offset reported in the publisher confirm
	deliveries      []delivery
	earlier         []delivery    // for a log, the deliveries before the final read
	lastSeen        time.Duration // time of the most recent delivery
	returned        bool          // a consumer received the message and disconnected without acknowledging it
}

// server returns the ID of the server to which m was sent.
func (m *message) server() node.ID { return node.ID(m.publisher/len(queues) + 1) }

type delivery struct {
	at     time.Duration
	offset int64
}

const (
	noPublisher = -1
	never       = time.Duration(math.MaxInt64)
)

func newLedger(publishers int) *ledger {
	return &ledger{
		began:           time.Now(),
		messages:        make(map[linearizability.Message]*message),
		opened:          never,
		closed:          never,
		newest:          make([]time.Duration, publishers),
		sentCount:       make([]int, publishers),
		deliveredNumber: make([]int, publishers),
		confirmations:   make(chan struct{}, 1),
	}
}

func (l *ledger) now() time.Duration { return time.Since(l.began) }

func (l *ledger) add(m *message) *message {
	l.messages[m.Message], l.ordered = m, append(l.ordered, m)
	return m
}

// send records and returns a new, unique message. Publishers never resend a message, so any
// duplicates are caused by the broker.
func (l *ledger) send(queue string, publisher int) *message {
	l.mu.Lock()
	defer l.mu.Unlock()
	name := linearizability.Message{Key: queue, Value: fmt.Sprint(machine.Marker, len(l.ordered)+1)}
	l.sentCount[publisher]++
	return l.add(&message{Message: name, publisher: publisher, number: l.sentCount[publisher], sent: l.now(), completed: never})
}

func (l *ledger) recordResponse(m *message, offset int64, confirmed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m.completed = l.now()
	m.offset = offset
	m.confirmed = confirmed
	if confirmed {
		select {
		case l.confirmations <- struct{}{}:
		default:
		}
	}
}

func (l *ledger) deliver(queue, body string, offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.messages[linearizability.Message{Key: queue, Value: body}]
	if m == nil { // Quote the unknown body, so that it cannot collide with a message that is sent later.
		m = l.add(&message{Message: linearizability.Message{Key: queue, Value: fmt.Sprintf("%+.60q", body)}, publisher: noPublisher})
	} else if m.publisher != noPublisher {
		l.newest[m.publisher] = max(l.newest[m.publisher], m.sent)
		l.deliveredNumber[m.publisher] = max(l.deliveredNumber[m.publisher], m.number)
	}
	m.lastSeen = l.now()
	// Rereading a log record at the same offset is not a duplicate delivery.
	if offset == client.NoOffset || !slices.ContainsFunc(m.deliveries, func(d delivery) bool { return d.offset == offset }) {
		m.deliveries = append(m.deliveries, delivery{m.lastSeen, offset})
	}
}

// markReturned records that a consumer will not acknowledge a message. It does nothing and returns
// false if the message is not part of the history or has already been delivered.
func (l *ledger) markReturned(queue, body string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := l.messages[linearizability.Message{Key: queue, Value: body}]
	if m == nil || !l.inHistory(m) || len(m.deliveries) > 0 {
		return false
	}
	m.returned = true
	return true
}

// waiting returns the number of messages that a publisher has sent since its newest delivered
// message.
func (l *ledger) waiting(publisher int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sentCount[publisher] - l.deliveredNumber[publisher]
}

// isOpen reports whether messages sent now will be included in the history that is checked for
// loss.
func (l *ledger) isOpen() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.opened != never && l.closed == never
}

// inHistory reports whether m is included in the history.
func (l *ledger) inHistory(m *message) bool {
	return m.publisher == noPublisher || l.opened <= m.sent && m.sent < l.closed
}

// open starts including newly sent messages in the history that is checked for loss.
func (l *ledger) open() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.opened = l.now()
}

// close stops including new messages in the history. If the broker is a log, close also resets the
// deliveries, because a log must retain every record and so must deliver them all again.
func (l *ledger) close(isLog bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = l.now()
	for _, m := range l.ordered {
		if isLog && m.publisher != noPublisher {
			m.earlier, m.deliveries = m.deliveries, nil
		}
	}
}

// progress returns the send time of each publisher's newest delivered message.
func (l *ledger) progress() []time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.newest)
}

// history returns copies of the messages that are included in the history.
func (l *ledger) history() (all []message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.ordered {
		if l.inHistory(m) {
			all = append(all, *m)
		}
	}
	return all
}

// confirmed returns the number of confirmed messages in the history.
func (l *ledger) confirmed() (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.ordered {
		if l.inHistory(m) && m.confirmed {
			n++
		}
	}
	return n
}

// missing returns the number of confirmed messages that have not been delivered, and how many of
// those a consumer left unacknowledged.
func (l *ledger) missing() (all, returned int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.ordered {
		if l.inHistory(m) && m.confirmed && len(m.deliveries) == 0 {
			all++
			if m.returned {
				returned++
			}
		}
	}
	return all, returned
}

// confirmedSince reports whether the broker has confirmed a matching message that was sent after
// since.
func (l *ledger) confirmedSince(since time.Duration, matches func(*message) bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range slices.Backward(l.ordered) {
		if m.confirmed && matches(m) {
			return m.sent > since
		}
	}
	return false
}
