package sim

import (
	"reflect"
	"slices"
	"strings"

	"quorumlab/node"
)

// rule is the effect of one fault on some of the messages on a link. Its random numbers
// depend only on the fault and the message.
type rule struct {
	types *typeSet // nil: every message
	drop  float64  // probability
	delay Distribution
	echo  float64      // probability of a second copy
	late  Distribution // additional delay of that copy
	seed  uint64
	lists []*rules // that begin with this rule

	sent  func(m departing) (taken bool) // sees each message before anything can drop it; may be nil
	stops func(e *event) bool            // decides whether an arriving message is dropped; may be nil

	applied bool // it has dropped, delayed or copied a message
}

// rules is a linked list of the rules of a link. Their order doesn't matter.
type rules struct {
	*rule
	next *rules
}

// maxCachedLists is the number of lists that a rule remembers.
const maxCachedLists = 8

// addTo adds the rule to a link. Links compute their conditions again whenever a fault begins or ends,
// mostly with the same result. Lists never change, so links share them.
func (r *rule) addTo(c *linkCondition) {
	for _, list := range r.lists {
		if list.next == c.rules {
			c.rules = list
			return
		}
	}
	if len(r.lists) == maxCachedLists {
		r.lists = r.lists[:0]
	}
	c.rules = &rules{r, c.rules}
	r.lists = append(r.lists, c.rules)
}

// Purposes of a rule's random numbers, for each message.
const (
	ruleDrop = iota
	ruleDelay
	ruleEcho
)

func (r *rule) concerns(w *World, kind int) bool { return r.types == nil || r.types.has(w, kind) }

func (r *rule) draw(message stream, purpose uint64) stream {
	return streamOf(r.seed, uint64(message), purpose)
}

// drops draws whether a message is dropped.
func (r *rule) drops(w *World, message stream, kind int) bool {
	if r.drop == 0 || !r.concerns(w, kind) {
		return false
	}
	s := r.draw(message, ruleDrop)
	dropped := s.chance(r.drop)
	r.applied = r.applied || dropped
	return dropped
}

// delays draws the additional delay of a message, in nanoseconds.
func (r *rule) delays(w *World, message stream, kind int) int64 {
	if !r.concerns(w, kind) || r.sent != nil {
		return 0
	}
	s := r.draw(message, ruleDelay)
	delay := int64(r.delay.sample(&s))
	r.applied = r.applied || delay > 0
	return delay
}

// echoes draws whether a second copy of a message is delivered, and its additional
// delay in nanoseconds.
func (r *rule) echoes(message stream) (late int64, again bool) {
	if r.echo == 0 {
		return 0, false
	}
	s := r.draw(message, ruleEcho)
	if !s.chance(r.echo) {
		return 0, false
	}
	r.applied = true
	return int64(r.late.sample(&s)), true
}

// typeSet is a set of message types, by name or by purpose.
type typeSet struct {
	names    []string
	written  int            // how many of the names the fault has; the others come from purposes
	purposes []node.Purpose // whose types are not yet among the names
	known    []bool         // by number of the type: whether it belongs to the set
}

// newTypeSet returns the set of the types and purposes that are joined by "+".
func newTypeSet(types string) *typeSet {
	t := &typeSet{names: strings.Split(types, "+")}
	t.written = len(t.names)
	for purpose := range node.Purposes {
		if slices.Contains(t.names, purpose.String()) {
			t.purposes = append(t.purposes, purpose)
		}
	}
	return t
}

// resolvePurposes adds the types of the set's purposes, if a server that is up lists them.
func (t *typeSet) resolvePurposes(w *World) {
	for _, m := range w.servers {
		lister, ok := m.handler.(node.PurposeLister)
		if !ok {
			continue
		}
		listed := lister.MessagePurposes()
		types := strings.Split(strings.Join(listed[:], "+"), "+")
		for _, purpose := range t.purposes {
			// If the protocol has a type that is called vote, the name means that type.
			if listed[purpose] != "" && !slices.Contains(types, purpose.String()) {
				t.names = append(t.names, strings.Split(listed[purpose], "+")...)
			}
		}
		t.purposes, t.known = nil, nil
		return
	}
}

// has reports whether the set contains a type. It compares each type's name only once.
func (t *typeSet) has(w *World, kind int) bool {
	if t.purposes != nil {
		t.resolvePurposes(w)
	}
	for len(t.known) <= kind {
		t.known = append(t.known, slices.Contains(t.names, w.types[len(t.known)]))
	}
	return t.known[kind]
}

// typeName returns the name of a message type without package, type arguments and
// pointer. It returns an empty string if the type has no name.
func typeName(t reflect.Type) string {
	if t == nil {
		return ""
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	name, _, _ := strings.Cut(t.Name(), "[")
	return name
}
