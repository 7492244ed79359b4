package mq

import (
	"strings"
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/mq/table"
)

// Topics carries a command for the topics, groups and transactions of Kafka's clients. Package
// mq/kafka makes these commands. Servers of release 0.2 don't know them.
//
// Errors: ErrBadOption if Command is malformed. Kafka's errors are a part of the result.
type Topics struct{ Command []byte }

// ReadOnly implements Command.
func (c Topics) ReadOnly() bool { return topics.ReadOnly(c.Command) }

func (c Topics) kind() kind               { return kindTopics }
func (c Topics) appendTo(b []byte) []byte { return appendBytes(b, c.Command) }

// Result returns the encoded answer of the topics.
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

// topicsEnv is the machine as its topics see it.
type topicsEnv Machine

func (e *topicsEnv) Now() time.Duration   { return e.clock.now }
func (e *topicsEnv) Deleted(topic string) { (*Machine)(e).unbindAll(target{topic: topicMark + topic}) }

func (e *topicsEnv) Changed(watch string) {
	if e.onReady != nil {
		e.onReady(watch)
	}
}

// TopicPrefix makes the name of a Kafka topic a destination for [Bind]: "kafka:orders" means the
// topic orders, unless a queue or a log has this name. A message becomes a record with its key,
// its body, and its headers as text.
const TopicPrefix = "kafka:"

// topicMark replaces TopicPrefix in the state, like exchangePrefix.
const topicMark = "\xfd"

// markTopic returns the name that a topic has in bindings, if a destination may mean one.
func markTopic(destination string) (marked string, ok bool) {
	name, ok := strings.CutPrefix(destination, TopicPrefix)
	return topicMark + name, ok && name != topics.OffsetsTopic
}

// destination returns the name that Bind uses for a target.
func (t target) destination() string {
	if t.topic != "" {
		return TopicPrefix + t.topic[len(topicMark):]
	}
	return t.name()
}

// hasTopic reports whether the topic of a binding exists.
func (m *Machine) hasTopic(marked string) bool { return m.topics.Has(marked[len(topicMark):]) }

// record appends a message to a log or a topic.
func (t target) record(m *Machine, msg *message) {
	if t.log != nil {
		t.log.append(m, Partition(msg.key, t.log.options.Partitions), msg.record())
		return
	}
	r := topics.Record{Value: append([]byte{}, msg.body().Bytes()...)} // never null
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

// headerText returns a header as people read it. Dead letters have lists of tables with timestamps.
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
	case v.Type == 'T': // seconds since 1970
		v.Type = 'l'
	}
	return v.String()
}

// restoreTopics reads the end of a snapshot, and checks the bindings to topics.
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
