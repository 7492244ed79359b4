package servertest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
)

// history records what the clients observed during a run, and contains no server state. A zero
// time means that the event has not happened.
type history struct {
	messages []*message // indexed by message number
	sinks    []*sink
	broken   *node.Violation // the first violation
}

// message is a message that a client has tried to publish, or a will.
type message struct {
	number int
	topic  string
	length int
	via    *connection // nil for a will, which is exempt from ordering checks
	once   bool        // published with QoS 2

	sent      time.Duration
	confirmed time.Duration // for a will, set once its client is certain to leave without a DISCONNECT
	forbidden string        // if not empty, the reason why the message must not be delivered
	notBefore time.Duration // for a will, the last time at which its client was known to be connected
	arrivals  []arrival
}

func (m *message) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "message %d (%d bytes to %s, sent at %v", m.number, m.length, m.topic, m.sent)
	if m.via != nil {
		fmt.Fprintf(&b, " on %v", m.via)
	}
	if m.confirmed > 0 {
		fmt.Fprintf(&b, ", confirmed at %v", m.confirmed)
	}
	return b.String() + ")"
}

// body returns the message number, repeated to fill the message's length, so that a fragment of
// one message cannot be mistaken for part of another.
func (m *message) body() []byte {
	unit := fmt.Appendf(nil, "%d ", m.number)
	return bytes.Repeat(unit, m.length/len(unit)+1)[:m.length]
}

// sink is a durable queue or a permanent subscription.
type sink struct {
	name    string
	topics  []string
	longest int  // maximum size of the messages that it must receive; zero means no limit
	ordered bool // deliveries not flagged as duplicates must be unique and in each publisher's order
	once    bool // subscribed with QoS 2

	since time.Duration // when the server first confirmed that the sink exists
}

// arrival records one delivery of a message.
type arrival struct {
	sink   *sink
	via    *connection
	at     time.Duration
	again  bool // the server flagged the delivery as a possible duplicate
	taken  bool // the client acknowledged the delivery, so no redelivery is required
	stored bool // the server is known to have stored the acknowledgement
}

func (h *history) violate(promise, format string, a ...any) {
	if h.broken == nil {
		h.broken = &node.Violation{Invariant: promise, Detail: fmt.Sprintf(format, a...)}
		fmt.Println(h.broken)
	}
}

// minLength is the shortest body that can hold a message number.
const minLength = 8

// send records a message just before it is sent.
func (h *history) send(via *connection, topic string, length int) *message {
	m := &message{number: len(h.messages), topic: topic, length: max(length, minLength), via: via, sent: now()}
	h.messages = append(h.messages, m)
	return m
}

// find returns the message with the given body. If there is none, it records a violation and returns nil.
func (h *history) find(body []byte) *message {
	number := -1
	fmt.Sscan(string(body[:min(len(body), minLength)]), &number)
	if number < 0 || number >= len(h.messages) || !bytes.Equal(body, h.messages[number].body()) {
		h.violate("Intact", "a client received %d bytes that no client sent: %.40q", len(body), body)
		return nil
	}
	return h.messages[number]
}

// arrive records a delivery, and checks it against earlier deliveries.
func (h *history) arrive(body []byte, a arrival) *message {
	m := h.find(body)
	if m == nil {
		return nil
	}
	a.at = now()
	if !slices.Contains(a.sink.topics, m.topic) {
		h.violate("Routing", "%s received %v", a.sink.name, m)
	}
	for _, before := range m.arrivals {
		promise := ""
		switch {
		case before.sink != a.sink:
		case before.stored:
			promise = "Acknowledged Is Gone"
		case m.once && a.sink.once:
			promise = "Exactly Once"
		case a.sink.ordered && !a.again && !before.again:
			promise = "No Duplicate"
		}
		if promise != "" {
			h.violate(promise, "%s received %v at %v on %v, and at %v on %v", a.sink.name, m, before.at, before.via, a.at, a.via)
		}
	}
	if a.sink.ordered && !a.again && m.via != nil {
		overtook := func(b arrival) bool { return b.sink == a.sink && b.via == a.via && !b.again }
		for _, later := range h.messages[m.number+1:] {
			if later.via == m.via && slices.ContainsFunc(later.arrivals, overtook) {
				h.violate("Order", "%s received %v before %v, on %v", a.sink.name, later, m, a.via)
			}
		}
	}
	m.arrivals = append(m.arrivals, a)
	return m
}

// mustReceive reports whether the sink is required to receive m.
func (s *sink) mustReceive(m *message) bool {
	return m.confirmed > 0 && s.since > 0 && s.since < m.sent && slices.Contains(s.topics, m.topic) && (s.longest == 0 || m.length <= s.longest)
}

// missing returns the messages that a sink must receive but has not yet acknowledged.
func (h *history) missing(s *sink) (all []*message) {
	for _, m := range h.messages {
		if s.mustReceive(m) && !slices.ContainsFunc(m.arrivals, func(a arrival) bool { return a.sink == s && a.taken }) {
			all = append(all, m)
		}
	}
	return all
}

// checkRetained checks the retained message received by a subscription that started at the given
// time. If it received none, got is nil.
func (h *history) checkRetained(got *message, began time.Duration) {
	for _, m := range slices.Backward(h.messages) {
		if m.topic != retainedTopic || m.confirmed == 0 || m.confirmed >= began {
			continue
		}
		if got == nil || got.confirmed > 0 && got.confirmed < m.sent {
			h.violate("Retained", "a subscription that started at %v received %v instead of %v", began, got, m)
		}
	}
}

// checkEnd checks the properties that can be decided only after the last delivery.
func (h *history) checkEnd() {
	for _, m := range h.messages {
		for _, a := range m.arrivals {
			switch {
			case m.forbidden != "":
				h.violate("No Phantom", "%s received %v at %v, although %s", a.sink.name, m, a.at, m.forbidden)
			case a.at < m.notBefore:
				h.violate("No Phantom", "%s received the will %v at %v, although its client was still connected at %v", a.sink.name, m, a.at, m.notBefore)
			}
		}
	}
	for _, s := range h.sinks {
		if lost := h.missing(s); len(lost) > 0 {
			h.violate("No Loss", "%s did not receive %d confirmed messages. The first is %v", s.name, len(lost), lost[0])
		}
	}
}

// checkCoverage checks that at least one message was confirmed before the given time, because the
// run would otherwise prove nothing.
func (h *history) checkCoverage(before time.Duration) {
	for _, s := range h.sinks {
		if slices.ContainsFunc(h.messages, func(m *message) bool { return s.mustReceive(m) && m.confirmed < before }) {
			return
		}
	}
	h.violate("Something Is Checked", "no message for a subscriber was confirmed in %v", before)
}
