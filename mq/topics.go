package mq

import (
	"strings"
	"time"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/queue/topics"
)

// Topics wraps an encoded command that operates on Kafka topics, consumer groups or transactions.
// Package mq/kafka creates these commands.
//
// Errors: ErrBadOption if Command is malformed. Kafka error codes are returned as part of the
// result.
type Topics struct{ Command []byte }

// ReadOnly implements Command.
func (c Topics) ReadOnly() bool { return topics.ReadOnly(c.Command) }

func (c Topics) kind() kind               { return kindTopics }
func (c Topics) appendTo(b []byte) []byte { return appendBytes(b, c.Command) }

// Result returns the encoded response to the wrapped command.
func (c Topics) Result(response []byte) ([]byte, error) {
	r, err := readResponse(response)
	return r.rest, err
}

func (m *Machine) applyTopics(c Topics) ([]byte, *Error) {
	response := m.topics.Apply([]byte{0}, c.Command)
	if response == nil {
		return nil, errorf(ErrBadOption, "Command: malformed")
	}
	m.dueAt(m.topics.Due())
	return response, nil
}

// topicsEnv adapts a Machine to the environment interface of package topics.
type topicsEnv Machine

func (e *topicsEnv) Now() time.Duration   { return e.clock.now }
func (e *topicsEnv) Deleted(topic string) { (*Machine)(e).unbindAll(target{topic: topicMark + topic}) }

func (e *topicsEnv) Changed(watch string) {
	if e.onReady != nil {
		e.onReady(watch)
	}
}

// TopicPrefix marks a [Bind] destination as a Kafka topic. For example, "kafka:orders" refers to
// the topic "orders", unless a queue or log is named "kafka:orders". Each routed message becomes a
// record with the same key and body, and with its headers converted to text.
const TopicPrefix = "kafka:"

// topicMark replaces TopicPrefix in stored bindings. Like exchangePrefix, it is not valid UTF-8 and
// so cannot occur in a name.
const topicMark = "\xfd"

// markTopic converts a Bind destination to the internal name of a topic target. It reports whether
// the destination can refer to a topic.
func markTopic(destination string) (marked string, ok bool) {
	name, ok := strings.CutPrefix(destination, TopicPrefix)
	return topicMark + name, ok && name != topics.OffsetsTopic
}

// destination returns the target's name in the form used by Bind.Queue.
func (t target) destination() string {
	if t.topic != "" {
		return TopicPrefix + t.topic[len(topicMark):]
	}
	return t.name()
}

// hasTopic reports whether a topic exists, given its name prefixed with topicMark.
func (m *Machine) hasTopic(marked string) bool { return m.topics.Has(marked[len(topicMark):]) }

// record appends msg to the target, which must be a log or a Kafka topic.
func (t target) record(m *Machine, msg *message) {
	if t.log != nil {
		t.log.append(m, Partition(msg.key, t.log.options.Partitions), msg.record())
		return
	}
	r := topics.Record{Value: append([]byte{}, msg.body().Bytes()...)} // an empty body must not become a null value
	if msg.key != "" {
		r.Key = []byte(msg.key)
	}
	for _, h := range HeadersOf(msg.encodedProperties().Bytes()) {
		if h.Name != HeaderBCC {
			r.Headers = append(r.Headers, topics.Header{Name: h.Name, Value: headerText(h.Value)})
		}
	}
	m.topics.Append(t.topic[len(topicMark):], r)
	m.dueAt(m.topics.Due())
}

// headerText formats a header value as human-readable text. It handles arrays, nested tables and
// timestamps, which occur in the headers of dead letters.
func headerText(v table.Value) string {
	var parts []string
	if values, ok := v.Array(); ok {
		for _, v := range values {
			parts = append(parts, headerText(v))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	}
	if fields, ok := v.Table(); ok {
		for _, f := range fields {
			parts = append(parts, f.Name+": "+headerText(f.Value))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	switch {
	case v.Void():
		return ""
	case v.Type == 'T': // format a timestamp as Unix seconds
		v.Type = 'l'
	}
	return v.String()
}

// restoreTopics reads the Kafka state from the end of a snapshot, if present, and checks that every
// topic named in a binding exists.
func (m *Machine) restoreTopics(r *bodyReader, present bool) bool {
	if present && (!m.topics.Restore(r.rest) || m.topics.Unused()) {
		return false
	}
	for _, x := range m.exchanges.sorted {
		for b := range x.bindings.all() {
			if b.topic != "" && !m.hasTopic(b.topic) {
				return false
			}
		}
	}
	return true
}
