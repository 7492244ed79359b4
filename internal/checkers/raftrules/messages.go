package raftrules

import (
	"reflect"
	"slices"
	"strings"

	"quorumlab/node"
)

// sent is a message that a server has sent during the current handler call.
type sent struct {
	to      node.ID // zero if the recipient is a client
	message node.Message
}

// messageType records what the checker has learned about one Go message type.
type messageType struct {
	reflect.Type
	termField []int // index of the Term field, or nil if there is none
	votes     bool  // whether the type can grant a vote
	asks      bool  // whether the type has been used to request a vote
	// ahead is set once a message of this type has carried a higher term than its sender's. The
	// type is then assumed to be an undeclared pre-vote request or response, and its terms are
	// ignored.
	ahead bool
}

// Sent must be called whenever a server sends a message. to is zero if the recipient is a client.
func (c *Checker) Sent(from, to node.ID, m node.Message) {
	if from != to {
		s := c.server(from)
		s.outbox = append(s.outbox, sent{to, m})
	}
}

// readOutbox records the terms and votes in the messages that a server sent during a handler call.
// statusIsNew is false if the checker has not read the server's status since that call.
func (c *Checker) readOutbox(s *server, statusIsNew bool) {
	for _, m := range s.outbox {
		if m.to != 0 && m.message != nil {
			c.readMessage(s, m, statusIsNew)
		}
	}
	s.outbox = s.outbox[:0]
}

func (c *Checker) readMessage(s *server, m sent, statusIsNew bool) {
	var content node.Content
	if reporter, ok := m.message.(node.ContentReporter); ok {
		content = reporter.Content()
	}
	if content.PreVote {
		return
	}
	t := c.typeOf(m.message)
	voter, votes := m.message.(node.Voter)
	t.votes = votes
	t.asks = t.asks || content.Candidacy
	term := t.termOf(m.message)
	t.ahead = t.ahead || statusIsNew && term > s.status.Term
	if t.ahead || term == 0 {
		return
	}
	s.sentTerm = max(s.sentTerm, term)
	switch {
	case votes && voter.Votes():
		c.vote(s.id, term, m.to)
	case content.Candidacy:
		c.vote(s.id, term, s.id)
	}
}

func (c *Checker) typeOf(m node.Message) *messageType {
	t := reflect.TypeOf(m)
	for i := range c.messageTypes {
		if c.messageTypes[i].Type == t {
			return &c.messageTypes[i]
		}
	}
	c.messageTypes = append(c.messageTypes, messageType{Type: t, termField: termField(t)})
	return &c.messageTypes[len(c.messageTypes)-1]
}

// termField returns the index of the integer field named Term or term in struct type t, or nil if
// there is none.
func termField(t reflect.Type) []int {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	field, found := t.FieldByNameFunc(func(name string) bool { return strings.EqualFold(name, "term") })
	if !found {
		return nil
	}
	if zero := reflect.Zero(field.Type); !zero.CanInt() && !zero.CanUint() {
		return nil
	}
	return field.Index
}

// termOf returns the term in a message, or zero if it has no term.
func (t *messageType) termOf(m node.Message) uint64 {
	v := reflect.Indirect(reflect.ValueOf(m))
	if t.termField == nil || !v.IsValid() {
		return 0
	}
	field, err := v.FieldByIndexErr(t.termField)
	switch {
	case err != nil: // an embedded pointer is nil
		return 0
	case field.CanUint():
		return field.Uint()
	}
	return uint64(max(field.Int(), 0))
}

func (t messageType) grantsVotes() bool  { return t.votes }
func (t messageType) asksForVotes() bool { return t.asks }

// seesAll reports whether the checker can read the term of every message with a given purpose, such
// as requesting a vote. This requires that at least one message type satisfies hasPurpose, and that
// all such types have a Term field that has never exceeded the sender's term.
func (c *Checker) seesAll(hasPurpose func(messageType) bool) bool {
	unclear := func(t messageType) bool { return hasPurpose(t) && (t.termField == nil || t.ahead) }
	return slices.ContainsFunc(c.messageTypes, hasPurpose) && !slices.ContainsFunc(c.messageTypes, unclear)
}
