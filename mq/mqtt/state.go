package mqtt

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"quorumlab/mq"
)

// state is what a session has apart from its messages. The queue keeps it as a value under the
// name of the session's queue, in JSON. Servers of release 0.2 read and write it too, and
// drop the fields that they don't know.
type state struct {
	// Gateway is the server that has the client's connection or waits for a deadline, or zero.
	Gateway mq.GatewayID `json:"gateway,omitempty"`
	// Checkpoint is drawn each time the state is written. It is in the names of later changes.
	Checkpoint uint64 `json:"connection"`

	Client string    `json:"client,omitempty"` // empty if release 0.2 has written the state
	Expiry uint32    `json:"expiry,omitempty"` // seconds after Closed
	Closed time.Time `json:"closed,omitzero"`  // when the last connection ended
	Will   *will     `json:"will,omitempty"`

	Subscriptions map[string]subscription `json:"subscriptions"` // by filter

	// Messages that the client publishes with QoS 2 have numbers of a producer, so that the
	// queue can tell which it has stored. Received has the numbers of those that the client has
	// not released, by packet identifier.
	Producer  mq.ProducerID     `json:"producer,omitempty"`
	Sequence  uint64            `json:"sequence,omitempty"`  // the last number that was given out
	Published uint64            `json:"published,omitempty"` // the queue has stored at least these
	Received  map[uint16]uint64 `json:"received,omitempty"`

	// Sent has the messages that an earlier connection has sent without an answer, by number.
	Sent map[uint64]sent `json:"sent,omitempty"`
	// Released has the messages with QoS 2 that the client has received and whose release it
	// has not confirmed, by packet identifier.
	Released map[uint16]uint64 `json:"released,omitempty"`
}

// change is a change of the state. Nil removes an entry.
type change struct {
	Subscriptions map[string]*subscription `json:"subscriptions,omitempty"`
	Received      map[uint16]*uint64       `json:"received,omitempty"`
	Sent          map[uint64]*sent         `json:"sent,omitempty"`
	Released      map[uint16]*uint64       `json:"released,omitempty"`
}

func (s *state) apply(c change) {
	merge(&s.Subscriptions, c.Subscriptions)
	merge(&s.Received, c.Received)
	merge(&s.Sent, c.Sent)
	merge(&s.Released, c.Released)
}

func merge[K comparable, V any](m *map[K]V, changes map[K]*V) {
	for key, value := range changes {
		switch {
		case value == nil:
			delete(*m, key)
		case *m == nil:
			*m = map[K]V{key: *value}
		default:
			(*m)[key] = *value
		}
	}
}

// journal has the changes since a state was written, each of which is a value in the queue.
// So the cost of a change doesn't depend on the size of the state.
type journal struct {
	prefix string   // of the names
	names  []string // may include those of earlier checkpoints
	budget int      // bytes that changes may take before it is cheaper to write the state
}

// smallState is the length up to which a state is always written as a whole.
const smallState = 512

func (s *session) changePrefix() string { return fmt.Sprintf("%s/%x/", s.journal.prefix, s.Checkpoint) }

// update changes the state, and returns the operation that stores the change.
func (s *session) update(c change) operation {
	s.apply(c)
	j := &s.journal
	if j.budget <= smallState || !s.gateway.Upgraded() { // release 0.2 doesn't read changes
		return s.checkpoint()
	}
	set := mq.SetValue{Name: fmt.Sprintf("%s%08d", s.changePrefix(), len(j.names)), Value: encode(c)}
	j.names, j.budget = append(j.names, set.Name), j.budget-len(set.Value)
	return must(set)
}

// checkpoint returns the operation that stores the whole state.
func (s *session) checkpoint() operation {
	s.Checkpoint = rand.Uint64()
	return s.replaceState(encode(s.state))
}

// replaceState returns an operation that sets the state's value, and then deletes the journal.
func (s *session) replaceState(value []byte) operation {
	obsolete := s.journal.names
	s.journal.names, s.journal.budget = nil, len(value)
	return operation{mq.SetValue{Name: s.queue, Value: value}, func(response []byte) error {
		if err := responseError(response); err != nil {
			return err
		}
		for _, name := range obsolete {
			s.gateway.Do(mq.SetValue{Name: name}, ignore) // load finds what is left
		}
		return nil
	}}
}

// load reads the state, and reports whether there is one.
func (s *session) load() (exists bool, err error) {
	var found mq.FoundValues
	var changes []mq.NamedValue
	s.do(query(mq.FindValues{Filter: s.queue}, &found))
	if err := s.findValues(s.journal.prefix+"/#", func(v mq.NamedValue) { changes = append(changes, v) }); err != nil {
		return false, err
	}
	s.state, s.journal.names = state{}, nil
	exists = len(found.Values) > 0
	if exists {
		err = json.Unmarshal(found.Values[0].Value, &s.state)
	}
	for _, v := range changes {
		s.journal.names = append(s.journal.names, v.Name)
		if strings.HasPrefix(v.Name, s.changePrefix()) {
			var c change
			err = errors.Join(err, json.Unmarshal(v.Value, &c))
			s.apply(c)
		}
	}
	return exists, err
}

func encode(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // our types have only numbers, text and times
	}
	return text
}
