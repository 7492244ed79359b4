package sequence

import (
	"cmp"
	"slices"
	"sort"
	"strings"

	"quorumlab/internal/worlds/causal"
	"quorumlab/internal/worlds/describe"
	"quorumlab/node"
	"quorumlab/sim"
)

// message is one journey of a message. A message that the network duplicates has multiple journeys.
type message struct {
	*causal.Message
	id       uint64
	body     node.Message
	received causal.Index       // None if the message was never delivered
	label    *node.DiagramLabel // cache for run.label
}

func (m *message) delivered() bool { return m.received != causal.None }

// deliveredBy reports whether m was delivered in the given call or earlier.
func (m *message) deliveredBy(call causal.Index) bool { return m.delivered() && m.received <= call }

func (m *message) betweenServers() bool { return causal.IsServer(m.From) && causal.IsServer(m.To) }

func (m *message) content() node.Content {
	if reporter, ok := m.body.(node.ContentReporter); ok {
		return reporter.Content()
	}
	return node.Content{}
}

func (m *message) rejects() bool { return describe.IsRefusal(m.body) || m.content().Rejection }

// run is a Run with the indexes that selection needs.
type run struct {
	*Run
	messages    []*message                // in the order in which they were sent
	delivery    map[causal.Index]*message // by the call that received the message
	elections   []causal.Index            // calls in which a server became the leader
	requests    map[*message]*message     // cache for requestOf
	memberships map[node.ID][]membership  // in chronological order
	lives       *lives                    // cache for selectMessage

	campaignList    []*campaign
	winningCampaign map[causal.Index]*campaign // by the call that elected the leader
	retransmits     map[causal.Index]bool      // timeouts that repeat a candidacy
}

func newRun(source *Run) *run {
	r := &run{
		Run:             source,
		delivery:        make(map[causal.Index]*message),
		requests:        make(map[*message]*message),
		memberships:     make(map[node.ID][]membership),
		winningCampaign: make(map[causal.Index]*campaign),
		retransmits:     make(map[causal.Index]bool),
	}
	for i := range r.Messages {
		r.messages = append(r.messages, &message{Message: &r.Messages[i], id: uint64(i + 1), body: r.Bodies[i], received: causal.None})
	}
	for i := range r.Calls {
		call := causal.Index(i)
		r.recordMembers(call)
		if r.elects(call) {
			r.elections = append(r.elections, call)
		}
		if r.Calls[call].Message == 0 {
			continue
		}
		m := r.messages[r.Calls[call].Message-1]
		if m.delivered() {
			duplicate := *m
			m = &duplicate
		}
		m.received = call
		r.delivery[call] = m
	}
	// A machine sends only after its CPU time has passed, so message IDs are not in call order.
	r.messages = slices.DeleteFunc(r.messages, func(m *message) bool { return m.Cause == causal.None })
	slices.SortStableFunc(r.messages, func(a, b *message) int { return cmp.Compare(a.Cause, b.Cause) })
	r.findCampaigns()
	return r
}

// sentIn returns the messages that were sent by the calls from first to last.
func (r *run) sentIn(first, last causal.Index) []*message {
	from := sort.Search(len(r.messages), func(i int) bool { return r.messages[i].Cause >= first })
	to := sort.Search(len(r.messages), func(i int) bool { return r.messages[i].Cause > last })
	return r.messages[from:max(from, to)]
}

func (r *run) lastCall() causal.Index { return causal.Index(len(r.Calls) - 1) }

func (r *run) machineOf(call causal.Index) node.ID { return r.Calls[call].Machine }

// origin follows a call back through syncs and zero-delay timers, which merely continue earlier
// work, and returns the delivery, timeout or boot that started the work.
func (r *run) origin(call causal.Index) causal.Index {
	start := r.firstCause(call)
	if r.StatusAfter(call).Role != node.CandidateRole {
		return start
	}
	// A candidacy may share its sync with an earlier message, such as the heartbeat that accompanies
	// a leadership transfer. Its real cause is the message that made the server a candidate.
	for c := call; c > start; c = r.Calls[c].Before {
		if r.Calls[c].Event == sim.Delivered && r.changesRole(c) && r.StatusAfter(c).Role == node.CandidateRole {
			return c
		}
	}
	return start
}

// firstCause returns the call that started the syncs and zero-delay timers leading to a call.
func (r *run) firstCause(call causal.Index) causal.Index {
	for {
		c := &r.Calls[call]
		continues := c.Event == sim.Synced || c.Event == sim.Expired && !c.Delayed
		if !continues || c.Cause == causal.None {
			return call
		}
		call = c.Cause
	}
}

// trigger returns the message whose delivery led to a call, or nil.
func (r *run) trigger(call causal.Index) *message { return r.delivery[r.origin(call)] }

func (r *run) leadsAfter(call causal.Index) bool { return r.StatusAfter(call).Role == node.LeaderRole }

// elects reports whether a server became the leader in a call.
func (r *run) elects(call causal.Index) bool {
	before := r.StatusBefore(call)
	return r.leadsAfter(call) && (before.Role != node.LeaderRole || before.Term != r.StatusAfter(call).Term)
}

func (r *run) hasPurpose(m *message, purposes ...node.Purpose) bool {
	return slices.ContainsFunc(purposes, func(p node.Purpose) bool {
		return slices.Contains(strings.Split(r.Purposes[p], "+"), r.Names[m.Name])
	})
}

func (r *run) isCandidacy(m *message) bool { return m.Candidacy || r.hasPurpose(m, node.AskVote) }

func (r *run) isVote(m *message) bool { return m.content().Vote || r.hasPurpose(m, node.Vote) }

// isResponseType reports whether the protocol declares m to be a response.
func (r *run) isResponseType(m *message) bool {
	return r.isVote(m) || m.rejects() || r.hasPurpose(m, node.Replicated, node.Alive) ||
		slices.Contains(r.Legend.Replies, r.Names[m.Name])
}

// maxLookBack limits the search for the request that a deferred response belongs to, in calls.
const maxLookBack = 200

// requestOf returns the request to which m responds, or nil if m is not a response.
func (r *run) requestOf(m *message) *message {
	request, known := r.requests[m]
	if !known {
		r.requests[m] = nil // ends the recursion on a long exchange of undeclared messages
		request = r.findRequest(m)
		r.requests[m] = request
	}
	return request
}

func (r *run) findRequest(m *message) *message {
	if m.Request != 0 { // clients' requests and their replies have separate columns
		return nil
	}
	reverses := func(q *message) bool { return q != nil && q.From == m.To && q.To == m.From && !r.isResponseType(q) }
	declared := r.isResponseType(m)
	// With group commit, the sync that releases a response may have been started for another message.
	if declared && r.Calls[m.Cause].Event != sim.Delivered {
		call := r.Calls[m.Cause].Cause
		for n := 0; call != causal.None && n < maxLookBack; n++ {
			if q := r.delivery[call]; reverses(q) && r.matches(q, m) {
				return q
			}
			call = r.Calls[call].Before
		}
	}
	q := r.trigger(m.Cause)
	switch {
	case !reverses(q):
		return nil
	case declared:
		return q
	case r.isCandidacy(m), r.hasPurpose(m, node.Replicate), r.leadsAfter(m.Cause), r.requestOf(q) != nil:
		return nil
	}
	return q
}

// matches reports whether the contents of a request and a response show that they belong together.
func (r *run) matches(request, response *message) bool {
	if r.isCandidacy(request) {
		return r.isVote(response) && request.PreVote == response.PreVote
	}
	last := r.label(request).Last
	return last != 0 && last == r.label(response).Last
}

// responseTo returns the response to a request, or nil if there was none. If there are multiple
// responses, it prefers one that the protocol declares as such.
func (r *run) responseTo(request *message) (response *message) {
	if !request.delivered() {
		return nil
	}
	calls := r.Machine(request.To).Calls
	first, _ := slices.BinarySearch(calls, request.received)
	last := calls[min(first+maxLookBack, len(calls)-1)]
	for _, m := range r.sentIn(request.received, last) {
		if m.From != request.To || m.To != request.From || r.requestOf(m) != request {
			continue
		}
		if r.isVote(m) || r.hasPurpose(m, node.Replicated) || m.rejects() {
			return m
		}
		response = cmp.Or(response, m)
	}
	return response
}
