package causal

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"quorumlab/internal/consensus/explain"
	"quorumlab/node"
	"quorumlab/sim"
)

func (g *Graph) HasPurpose(m *Journey, purposes ...node.Purpose) bool {
	return slices.ContainsFunc(purposes, func(p node.Purpose) bool {
		return slices.Contains(strings.Split(g.Purposes[p], "+"), g.Names[m.Name])
	})
}

func (g *Graph) IsCandidacy(m *Journey) bool { return m.Candidacy || g.HasPurpose(m, node.AskVote) }

func (g *Graph) IsVote(m *Journey) bool { return m.Content().Vote || g.HasPurpose(m, node.Vote) }

// IsResponseType reports whether the protocol declares m to be a response.
func (g *Graph) IsResponseType(m *Journey) bool {
	return g.IsVote(m) || m.Rejects() || g.HasPurpose(m, node.Replicated, node.Alive) ||
		slices.Contains(g.Legend.Replies, g.Names[m.Name])
}

// MaxLookBack limits the search for the request that a deferred response belongs to, in calls.
const MaxLookBack = 200

// RequestOf returns the request to which m responds, or nil if m is not a response.
func (g *Graph) RequestOf(m *Journey) *Journey {
	request, known := g.requests[m]
	if !known {
		g.requests[m] = nil // ends the recursion on a long exchange of undeclared messages
		request = g.findRequest(m)
		g.requests[m] = request
	}
	return request
}

func (g *Graph) findRequest(m *Journey) *Journey {
	if m.Request != 0 { // clients' requests and their replies have separate columns
		return nil
	}
	reverses := func(q *Journey) bool { return q != nil && q.From == m.To && q.To == m.From && !g.IsResponseType(q) }
	declared := g.IsResponseType(m)
	// With group commit, the sync that releases a response may have been started for another message.
	if declared && g.Calls[m.Cause].Event != sim.Delivered {
		call := g.Calls[m.Cause].Cause
		// An acceptor may already be syncing the ballot when the candidacy arrives.
		if latest := g.Calls[m.Cause].Before; g.IsVote(m) && g.StatusAfter(latest).Term == g.StatusAfter(call).Term {
			call = latest
		}
		if _, ok := previousIndex(m); ok && m.Rejects() { // a rejection waits for any sync in progress
			call = g.Calls[m.Cause].Before
		}
		for n := 0; call != None && n < MaxLookBack; n++ {
			if q := g.Deliveries[call]; reverses(q) && g.matches(q, m) {
				return q
			}
			call = g.Calls[call].Before
		}
	}
	q := g.Trigger(m.Cause)
	switch {
	case !reverses(q):
		return nil
	case declared:
		return q
	case g.IsCandidacy(m), g.HasPurpose(m, node.Replicate), g.LeadsAfter(m.Cause), g.RequestOf(q) != nil:
		return nil
	}
	return q
}

// matches reports whether the contents of a request and a response show that they belong together.
func (g *Graph) matches(request, response *Journey) bool {
	if g.IsCandidacy(request) {
		return g.IsVote(response) && request.PreVote == response.PreVote
	}
	if rejected, ok := previousIndex(response); ok && response.Rejects() {
		requested, ok := previousIndex(request)
		return ok && requested == rejected
	}
	last := g.Label(request).Last
	return last != 0 && last == g.Label(response).Last
}

// previousIndex returns the PrevLogIndex field, by which a Raft rejection identifies its request.
func previousIndex(m *Journey) (index uint64, ok bool) {
	if body := reflect.ValueOf(m.Body); body.Kind() == reflect.Struct {
		if field := body.FieldByName("PrevLogIndex"); field.CanUint() {
			return field.Uint(), true
		}
	}
	return 0, false
}

// ResponseTo returns the response to a request, or nil if there was none. If there are multiple
// responses, it prefers one that the protocol declares as such.
func (g *Graph) ResponseTo(request *Journey) (response *Journey) {
	if !request.Delivered() {
		return nil
	}
	calls := g.Machine(request.To).Calls
	first, _ := slices.BinarySearch(calls, request.Received)
	last := calls[min(first+MaxLookBack, len(calls)-1)]
	for _, m := range g.SentIn(request.Received, last) {
		if m.From != request.To || m.To != request.From || g.RequestOf(m) != request {
			continue
		}
		if g.IsVote(m) || g.HasPurpose(m, node.Replicated) || m.Rejects() {
			return m
		}
		response = cmp.Or(response, m)
	}
	return response
}

// Covers reports whether m carries or acknowledges the entry at index.
func (g *Graph) Covers(m *Journey, index uint64) bool {
	label := g.Label(m)
	return label.First <= index && index <= label.Last
}

// Acknowledges reports whether m tells the leader that its sender has stored the entry at index.
func (g *Graph) Acknowledges(m *Journey, index uint64) bool {
	if m.Rejects() {
		return false
	}
	if _, labelled := m.Body.(node.DiagramLabeler); labelled && g.Label(m).Last != 0 {
		return g.IsResponseType(m) && g.Covers(m, index)
	}
	if g.StatusAfter(m.Cause).Last < index {
		return false
	}
	// A follower may also respond to an entry by requesting earlier ones.
	if g.Purposes[node.Replicated] != "" && !g.HasPurpose(m, node.Replicated) {
		return false
	}
	// Without log indexes in the labels, we rely on the state of the sender.
	request := g.RequestOf(m)
	if request != nil && g.Label(request).Last != 0 {
		return g.Covers(request, index)
	}
	if g.Purposes[node.Replicated] != "" {
		_, labelled := m.Body.(node.DiagramLabeler)
		followsEntries := request != nil && g.HasPurpose(request, node.Replicate)
		return !labelled || followsEntries
	}
	return request != nil && g.StatusAfter(g.SenderState(request)).Last >= index
}

// SenderState returns the call after which the sender's log reflects m. That is the call that sent m,
// unless the sender also addresses the broadcast to itself, as a Paxos proposer may.
func (g *Graph) SenderState(m *Journey) Index {
	for _, own := range g.SentIn(m.Cause, m.Cause) {
		if own.To == own.From && own.Name == m.Name && own.Delivered() {
			return own.Received
		}
	}
	return m.Cause
}

// DenialReason returns the reason for which m denies a candidacy, as a phrase whose subject is the
// voter. It returns "" for other messages, and if the protocol reports no reason.
func (g *Graph) DenialReason(m *Journey) string {
	if !m.Rejects() || g.RequestOf(m) == nil {
		return ""
	}
	call := g.RequestOf(m).Received
	if reason := g.denials[call]; reason != explain.HeardLeader {
		return reason
	}
	if g.Calls[call].Leads {
		return explain.IsLeader
	}
	// A restarted server assumes that it heard from a leader just before its crash.
	for ; call != None && g.Calls[call].Event != sim.Started; call = g.Calls[call].Before {
		if g.Calls[call].Leads {
			return explain.WasLeader
		}
		if heard := g.Deliveries[call]; heard != nil && g.LeadsAfter(heard.Cause) {
			return explain.HeardLeader
		}
	}
	return explain.JustStarted
}
