package mqsim

import (
	"slices"
	"time"

	"quorumlab/internal/server/mqstory"
)

// message sums up what the wire has shown of all messages with one body.
type message struct {
	publishedAt time.Duration // first
	unconfirmed bool          // its last publish wants a confirmation, and has had none yet
	confirmed   bool          // a publisher has got a confirmation
	returned    bool          // a publisher has heard that it reached no queue
	deliveries  int           // that have reached a consumer, and need a settlement
	settledIn   []string      // the queues whose consumers have finished it
}

// isSettlement reports whether a consumer is done with a message of AMQP or MQTT. That holds even if the step is
// lost. Without acknowledgements, the consumer has asked the broker to forget a message when it sends it.
func isSettlement(e mqstory.Event) bool {
	return e.Step == mqstory.Acknowledged || e.Step == mqstory.Rejected || e.Step == mqstory.Delivered && e.Unanswered
}

// summarize adds a step to its message.
func (w *wire) summarize(e *entry) {
	m := w.messages[e.Body]
	if m == nil && (e.Step == mqstory.Published || e.Step == mqstory.Delivered) {
		m = &message{publishedAt: w.now}
		w.messages[e.Body] = m
	}
	switch {
	case m == nil:
	case isSettlement(e.Event):
		if !slices.Contains(m.settledIn, e.Place) {
			m.settledIn = append(m.settledIn, e.Place)
		}
	case e.Step == mqstory.Published:
		m.unconfirmed = !e.Unanswered
	case e.Lost:
	case e.Step == mqstory.Confirmed:
		m.unconfirmed = false
		m.confirmed = true
	case e.Step == mqstory.Refused:
		m.unconfirmed = false
	case e.Step == mqstory.Returned:
		m.returned = true
	case e.Step == mqstory.Delivered:
		m.deliveries++
	}
}

// summary returns what is known of a body.
func (w *wire) summary(body string) message {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.messages[body]; m != nil {
		return *m
	}
	return message{}
}

// awaitsConfirmation reports whether the last publish of a body still lacks its answer.
func (w *wire) awaitsConfirmation(body string) bool { return w.summary(body).unconfirmed }
