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

// state is the persistent state of a session, excluding its queued messages. It is stored as JSON
// in a value with the same name as the session's queue.
type state struct {
	// Gateway identifies the server that holds the client's connection or the session's timer. It
	// is zero if there is no such server.
	Gateway mq.GatewayID `json:"gateway,omitempty"`
	// Checkpoint is a random ID that is regenerated whenever the full state is written. The names
	// of subsequent journal entries include it.
	Checkpoint uint64 `json:"connection"`

	Client string    `json:"client,omitempty"` // empty if the state was written by release 0.2
	Expiry uint32    `json:"expiry,omitempty"` // session expiry interval, in seconds after Closed
	Closed time.Time `json:"closed,omitzero"`  // when the last connection ended
	Will   *will     `json:"will,omitempty"`

	Subscriptions map[string]subscription `json:"subscriptions"` // keyed by topic filter

	// QoS 2 messages from the client are published with the sequence numbers of an idempotent
	// producer, so that the queue can report which of them it has stored. Received maps packet
	// identifiers to the sequence numbers of messages that the client has not yet released with
	// PUBREL.
	Producer mq.ProducerID `json:"producer,omitempty"`
	Sequence uint64        `json:"sequence,omitempty"` // last sequence number assigned
	// all messages up to this sequence number are known to be stored
	Published uint64            `json:"published,omitempty"`
	Received  map[uint16]uint64 `json:"received,omitempty"`

	// Sent contains unacknowledged messages, keyed by message number. A QoS 2 message is added before
	// it is sent, and a QoS 1 message when its connection ends.
	Sent map[uint64]sent `json:"sent,omitempty"`
	// Released contains the QoS 2 messages for which the client has sent PUBREC but not PUBCOMP,
	// keyed by packet identifier.
	Released map[uint16]uint64 `json:"released,omitempty"`
}

// change is an incremental update to a session's state. A nil map value deletes the entry.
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

// journal tracks the changes made since the full state was last written. Each change is stored as a
// separate value, so that the cost of an update does not depend on the size of the state.
type journal struct {
	prefix string   // prefix of the journal entries' names
	names  []string // names of the stored changes, possibly including some that predate the last full write
	budget int      // bytes of changes that may still be journalled before it is cheaper to rewrite the full state
}

// smallState is the size up to which a session's state is always rewritten in full instead of being
// journalled.
const smallState = 512

func (s *session) changePrefix() string { return fmt.Sprintf("%s/%x/", s.journal.prefix, s.Checkpoint) }

// update applies a change to the in-memory state, and returns the operation that persists it.
func (s *session) update(c change) operation {
	s.apply(c)
	j := &s.journal
	if j.budget <= smallState {
		return s.checkpoint()
	}
	set := mq.SetValue{Name: fmt.Sprintf("%s%08d", s.changePrefix(), len(j.names)), Value: encode(c)}
	j.names, j.budget = append(j.names, set.Name), j.budget-len(set.Value)
	return must(set)
}

// checkpoint returns an operation that stores the full state. If the state does not fit in one
// value, it discards the copies of unacknowledged messages, which matter only if those messages
// expire.
func (s *session) checkpoint() operation {
	s.Checkpoint = rand.Uint64()
	value := encode(s.state)
	if len(value) > mq.MaxMessageBytes {
		s.limitCopies(0)
		value = encode(s.state)
	}
	return s.replaceState(value)
}

// replaceState returns an operation that overwrites the stored state and then deletes the journal
// entries.
func (s *session) replaceState(value []byte) operation {
	obsolete := s.journal.names
	s.journal.names, s.journal.budget = nil, len(value)
	return operation{mq.SetValue{Name: s.queue, Value: value}, func(response []byte) error {
		if err := responseError(response); err != nil {
			return err
		}
		for _, name := range obsolete {
			// ignore failures, because the next load of the session finds any leftover journal
			// entries
			s.gateway.Do(mq.SetValue{Name: name}, ignore)
		}
		return nil
	}}
}

// load reads the session's state and replays its journal. It reports whether the session exists.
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
		panic(err) // unreachable, because our types contain only numbers, strings and times
	}
	return text
}
