package mqsim

import (
	"slices"
	"time"

	"quorumlab/internal/server/mqstory"
)

// message summarises the observed traffic for all messages with the same body.
type message struct {
	publishedAt time.Duration // time of the first publish
	unconfirmed bool          // the latest publish requested a confirm, and has had no response yet
	confirmed   bool          // a publisher has received a confirm
	returned    bool          // the message was returned to a publisher as unroutable
	deliveries  int           // number of deliveries that reached a consumer and require settlement
	settledIn   []string      // queues in which a consumer has settled the message
}

// isSettlement reports whether an event shows that a consumer is done with an AMQP or MQTT message,
// even if the event is then lost in transit. A delivery without acknowledgements counts too,
// because the consumer asked the broker to forget each message as it is sent.
func isSettlement(e mqstory.Event) bool {
	return e.Step == mqstory.Acknowledged || e.Step == mqstory.Rejected || e.Step == mqstory.Delivered && e.Unanswered
}

// summarize applies a protocol event, such as a publish or a confirm, to the recorded state of the
// message that it concerns.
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

// summary returns the summary for a message body, or the zero value if the body has not been seen.
func (w *wire) summary(body string) message {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m := w.messages[body]; m != nil {
		return *m
	}
	return message{}
}

// awaitsConfirmation reports whether the latest publish of a message body is still waiting for a
// response.
func (w *wire) awaitsConfirmation(body string) bool { return w.summary(body).unconfirmed }
