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

// ledger is what the clients have seen.
type ledger struct {
	began time.Time

	mu       sync.Mutex
	messages map[linearizability.Message]*message
	ordered  []*message
	// The history has the messages that were sent between these times. The others only show
	// whether the broker works.
	opened, closed time.Duration
	newest         []time.Duration // by publisher: when the newest of its delivered messages was sent
	// By publisher: how many messages it has sent, and the number of the newest delivered one.
	sentCount, deliveredNumber []int

	confirmations chan struct{} // gets a value after a confirmation, unless it has one
}

// message is a message that was sent, or one that only arrived.
type message struct {
	linearizability.Message
	publisher       int // or noPublisher
	number          int // among those of its publisher, from 1
	sent, completed time.Duration
	confirmed       bool
	offset          int64 // that the confirmation named
	deliveries      []delivery
	earlier         []delivery    // of a log, before it was read for the last time
	lastSeen        time.Duration // when it was last delivered
	returned        bool          // A consumer has received it, and has closed its connection instead of acknowledging it.
}

// server returns the server that the message was sent to.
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

// send returns a new message. No message is sent twice, so all repetitions are the broker's.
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
	if m == nil { // The quotes keep it apart from all messages that are sent.
		m = l.add(&message{Message: linearizability.Message{Key: queue, Value: fmt.Sprintf("%+.60q", body)}, publisher: noPublisher})
	} else if m.publisher != noPublisher {
		l.newest[m.publisher] = max(l.newest[m.publisher], m.sent)
		l.deliveredNumber[m.publisher] = max(l.deliveredNumber[m.publisher], m.number)
	}
	m.lastSeen = l.now()
	// Reading a record of a log again is no repetition.
	if offset == client.NoOffset || !slices.ContainsFunc(m.deliveries, func(d delivery) bool { return d.offset == offset }) {
		m.deliveries = append(m.deliveries, delivery{m.lastSeen, offset})
	}
}

// markReturned notes that a consumer won't acknowledge a message. It does nothing and returns false
// unless the history has the message, and it has not arrived before.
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

// waiting returns how many messages a publisher has sent after the newest of its delivered ones.
func (l *ledger) waiting(publisher int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sentCount[publisher] - l.deliveredNumber[publisher]
}

// isOpen reports whether new messages are part of the history.
func (l *ledger) isOpen() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.opened != never && l.closed == never
}

// inHistory reports whether a message is part of the history.
func (l *ledger) inHistory(m *message) bool {
	return m.publisher == noPublisher || l.opened <= m.sent && m.sent < l.closed
}

// open begins the history.
func (l *ledger) open() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.opened = l.now()
}

// close ends the history. A log has to deliver everything again, because it promises to keep it.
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

// progress returns, by publisher, when the newest of its delivered messages was sent.
func (l *ledger) progress() []time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.newest)
}

// history returns a copy of the messages that count.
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

// confirmed counts the confirmed messages of the history.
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

// missing counts the confirmed messages that have not arrived, and those of them that were returned.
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

// confirmedSince reports whether the broker has confirmed a matching message that was sent after a time.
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
