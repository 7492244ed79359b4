package sim

import (
	"cmp"
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
)

// BareQuorums lets each broadcast reach just enough servers, which are drawn anew each time (Drăgoi et al.,
// OOPSLA 2020). A broadcast is one type of message that a server sends to several others at once.
// Messages to a single server arrive. So the service goes on, but no spare copy hides a server's mistake.
type BareQuorums struct {
	Span
	// Probability is the probability that a broadcast is affected.
	Probability float64 `json:"probability"`
	// Types are names of message types, as in [Filter]. Empty means every message.
	Types string `json:"types,omitempty"`
	// Quorum is the number of servers that a broadcast reaches, including its sender. Zero means a
	// majority of the servers in the largest broadcast so far, so spare machines don't count.
	Quorum int `json:"quorum,omitempty"`
	// Within is the longest time between the first and the last message of a broadcast. Set it for
	// servers that send to one peer after another.
	Within Duration `json:"within,omitempty"`
}

// Kind implements Fault.
func (BareQuorums) Kind() string { return "bare-quorums" }

func (BareQuorums) traits() Traits {
	return Traits{Affects: PartLinks, ByType: true, DrawsMessages: true, OnlyHandlers: true}
}

// Label implements Fault.
func (BareQuorums) Label() string { return "bare quorums" }

func (f BareQuorums) String() string {
	what := "broadcasts"
	if f.Types != "" {
		what += " of " + f.Types
	}
	if f.Within > 0 {
		what += fmt.Sprintf(", sent within %v,", f.Within)
	}
	reached := "a bare majority"
	if f.Quorum > 0 {
		reached = names.Count(f.Quorum-1, "other server")
	}
	return fmt.Sprintf("%s reach %s with probability %g, %v", what, reached, f.Probability, f.Span)
}

func (f BareQuorums) validate() error {
	return allValid(f.Span.validate(), probability("probability", f.Probability), validTypes(f.Types),
		notNegative("quorum", f.Quorum), notNegative("within", f.Within))
}

func (f BareQuorums) begin(w *World, s *stream) effect {
	q := &bareQuorums{fault: f, world: w, inFlight: make(map[uint64]*broadcast)}
	q.rule = rule{seed: s.Uint64(), sent: q.sent, stops: q.stops}
	if f.Types != "" {
		q.rule.types = newTypeSet(f.Types)
	}
	return q.rule.betweenServers()
}

// bareQuorums is an active BareQuorums. It decides about a message when that arrives, because the
// other receivers are known by then.
type bareQuorums struct {
	fault        BareQuorums
	world        *World
	rule         rule
	latest       byMachineAndType[*broadcast] // by sender
	inFlight     map[uint64]*broadcast        // by the number of the message
	maxReceivers int                          // the most receivers of a broadcast so far
}

// broadcast is some messages of one type, from one server to different others.
type broadcast struct {
	first, last int64 // when they were sent
	links       []*link
	// expected are the links of the broadcast before, if that took some time. The first message of such
	// a broadcast may arrive before the others are sent.
	expected []*link
	affected bool
	draws    stream
}

// sent adds a message to its broadcast.
func (q *bareQuorums) sent(m departing) (taken bool) {
	now := q.world.now
	latest := q.latest.at(m.link.from, m.kind)
	b := *latest
	if b == nil || now-b.first > int64(q.fault.Within) || slices.Contains(b.links, m.link) {
		next := &broadcast{first: now, draws: q.rule.draw(m.draw, ruleDrop)}
		next.affected = next.draws.chance(q.fault.Probability)
		if b != nil && b.last > b.first {
			next.expected = b.links
		}
		b = next
		*latest = next
	}
	b.last = now
	b.links = append(b.links, m.link)
	q.maxReceivers = max(q.maxReceivers, len(b.links))
	if b.affected {
		q.inFlight[q.world.queue.slab[m.slot].number] = b
	}
	return false
}

// stops reports whether the quorum of a message's broadcast is complete without its receiver.
func (q *bareQuorums) stops(e *event) bool {
	b := q.inFlight[e.number]
	if b == nil || e.duplicate {
		return false
	}
	delete(q.inFlight, e.number)
	links := b.links
	if len(b.expected) > len(links) {
		links = b.expected
	}
	if len(links) == 1 {
		return false
	}
	reached := 1 // the sender
	for _, l := range links {
		q.world.update(l)
		if l.to.up && !l.cut && b.rank(l) < b.rank(e.link) {
			reached++
		}
	}
	majority := (q.maxReceivers+1)/2 + 1
	return reached >= cmp.Or(q.fault.Quorum, majority)
}

// rank puts the receivers into a random order.
func (b *broadcast) rank(l *link) stream { return streamOf(uint64(b.draws), uint64(l.to.id)) }
