package sequence

import (
	"slices"
	"time"

	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/rsm"
)

// selectWrite selects a typical operation after from.
func (e *Episode) selectWrite(from time.Duration) bool {
	o, found := e.typicalOperation(from, forever)
	if !found || e.isScript() {
		return false
	}
	e.chooseOperation(o)
	e.Subject = "One operation"
	if o.Write {
		e.Subject = "One write"
	}
	return true
}

// typicalOperation returns one of the first operations that begin and complete between two times. It
// prefers a write that found a leader in place and had a message lost or duplicated, with the least
// concurrent traffic.
func (e *Episode) typicalOperation(start, end time.Duration) (best causal.Operation, found bool) {
	const maxCandidates = 200
	var lowest []int
	candidates := 0
	for _, o := range e.Operations {
		if o.Called < start || o.Ended > end || e.ReplyTo(o) == nil {
			continue
		}
		if cost := e.sharedClutter(o, end); !found || slices.Compare(cost, lowest) < 0 {
			best, lowest, found = o, cost, true
		}
		candidates++
		if candidates >= maxCandidates && best.Write {
			break
		}
	}
	return best, found
}

// sharedClutter adds the penalties of the same operation in the paired run. Its first element is 1
// unless the operation is a write that both runs complete by the time end.
func (e *Episode) sharedClutter(o causal.Operation, end time.Duration) []int {
	total := append([]int{0}, e.clutterOf(o)...)
	for _, other := range e.opening.runs {
		if other == e.run {
			continue
		}
		i := slices.IndexFunc(other.Operations, func(twin causal.Operation) bool { return twin.Client == o.Client && twin.Called == o.Called })
		if i < 0 || !o.Write || other.Operations[i].Ended > end || other.ReplyTo(other.Operations[i]) == nil {
			total[0] = 1
			continue
		}
		for k, penalty := range other.clutterOf(other.Operations[i]) {
			total[k+1] += penalty
		}
	}
	return total
}

// clutterOf returns the penalties of an operation as an example, the most important first.
func (r *run) clutterOf(o causal.Operation) []int {
	if cached := r.clutter[o]; cached != nil {
		return cached
	}
	penalty := func(applies bool) int {
		if applies {
			return 1
		}
		return 0
	}
	reply, attempts := r.ReplyTo(o), r.AttemptsOf(o)
	first := r.FirstCallAt(o.Called)
	_, index, _ := r.findEntry(attempts, reply)
	isAffected, others := false, 0
	followsLoss := false // of an earlier entry, whose repair would have to be drawn too
	for _, m := range r.SentIn(first, reply.Cause) {
		if m.BetweenServers() && index != 0 && r.Label(m).Last == index {
			isAffected = isAffected || m.Lost
			if m.Delivered() && r.Label(m).First > r.StatusAfter(m.Received).Last+1 {
				followsLoss = true
			}
		}
	}
	for call := first; call <= reply.Received; call++ {
		isAffected = isAffected || r.deliversDuplicate(call, index)
		for _, changed := range r.ChangedIndexes(call) {
			others += penalty(changed != index)
		}
		others += penalty(r.commits(call) && r.StatusAfter(call).Committed != index)
	}
	hasElection := slices.ContainsFunc(r.Elections, func(call causal.Index) bool { return first <= call && call <= reply.Cause })
	r.clutter[o] = []int{penalty(!o.Write), penalty(hasElection), penalty(index == 0), penalty(!isAffected), penalty(followsLoss), others + len(attempts)}
	return r.clutter[o]
}

// requestFor returns the client's request for the entry that a leader appended in a call, or nil.
func (r *run) requestFor(call causal.Index, index uint64) *message {
	command := r.Entry(call, index).Command
	for n := 0; call != causal.None && n < causal.MaxLookBack; n++ {
		if m := r.Deliveries[call]; m != nil {
			if request, ok := m.Body.(rsm.Request); ok && string(request.Command) == command {
				return m
			}
		}
		call = r.Calls[call].Before
	}
	return nil
}

// chooseOperation adds an operation from the client's request to the reply. It returns the call
// that committed the operation, or None if the operation did not go through the log.
func (e *Episode) chooseOperation(o causal.Operation) causal.Index {
	reply := e.ReplyTo(o)
	if reply == nil {
		e.chooseUnanswered(o)
		return causal.None
	}
	if body, ok := reply.Body.(rsm.Reply); ok && body.Status == rsm.OK && o.Result != "" {
		e.labels[reply] = node.DiagramLabel{Name: "Reply", Fields: o.Result}
	}
	return e.chooseService(e.FirstCallAt(o.Called), reply)
}

// chooseService adds a reply, the request that it answers, and the servers' work in between. The
// request was first sent in the call since or later. The result is as for chooseOperation.
func (e *Episode) chooseService(since causal.Index, reply *message) causal.Index {
	e.chooseRound(reply, causing)
	var arrivals []*message
	for _, m := range e.SentIn(since, reply.Cause) {
		if m.From == reply.To && m.Request == reply.Request && m.DeliveredBy(reply.Cause) {
			arrivals = append(arrivals, m)
		}
	}
	if request, index, commit := e.findEntry(arrivals, reply); commit != causal.None {
		e.choose(request, causing)
		e.chooseCommit(request.Received, commit, index)
		if retry := e.Deliveries[reply.Cause]; slices.Contains(arrivals, retry) {
			e.choose(retry, causing) // the leader responded from its session table
		}
		return commit
	}
	chain := e.chain(reply.Received, since)
	// A reply that was batched with other work may have been caused by another client's request.
	chain = slices.DeleteFunc(chain, func(m *message) bool { return !causal.IsServer(m.From) && m.From != reply.To })
	e.chooseChain(chain)
	if len(arrivals) > 0 && (len(chain) == 0 || causal.IsServer(chain[0].From)) {
		e.choose(arrivals[len(arrivals)-1], causing)
	}
	return causal.None
}

// findEntry finds the log entry whose commit released a reply, and the request that created the
// entry. The commit is None if the replying leader did not log one of the given requests.
func (r *run) findEntry(arrivals []*message, reply *message) (request *message, index uint64, commit causal.Index) {
	for _, m := range slices.Backward(arrivals) {
		body, ok := m.Body.(rsm.Request)
		if !ok || m.To != reply.From || !r.LeadsAfter(m.Received) {
			continue
		}
		// Commands need not be unique, so we search backwards from the entry that was applied last.
		for i := r.StatusAfter(reply.Cause).Committed; i > r.StatusBefore(m.Received).Last; i-- {
			if r.Entry(reply.Cause, i).Command == string(body.Command) {
				return m, i, r.CommitOf(m.Received, i)
			}
		}
	}
	return nil, 0, causal.None
}

// chooseUnanswered adds the first and the last attempt of an operation that never completed.
func (e *Episode) chooseUnanswered(o causal.Operation) {
	attempts := e.AttemptsOf(o)
	if len(attempts) == 0 {
		return
	}
	shown := attempts[:1]
	if e.detail < Condensed {
		shown = []*message{attempts[0], attempts[len(attempts)-1]}
	}
	for _, request := range shown {
		e.chooseRejected(request)
		if e.LeadsAfter(request.Received) {
			e.chooseProposal(request, e.FirstCallAt(o.Ended+1)-1)
		}
	}
}

// chooseRejected adds a client's request and any immediate reply, such as a redirect.
func (e *Episode) chooseRejected(request *message) {
	e.chooseRound(request, causing)
	for _, m := range e.SentIn(request.Received, request.Received) {
		if m.To == request.From {
			e.choose(m, optional)
		}
	}
}

// chooseProposal adds the leader's attempt to replicate a request, up to the call until.
func (e *Episode) chooseProposal(request *message, until causal.Index) {
	body, ok := request.Body.(rsm.Request)
	if !ok {
		return
	}
	tenure := e.Tenure(request.Received)
	last := e.LastCallBefore(request.To, min(until, tenure[len(tenure)-1])+1)
	for i := e.StatusBefore(request.Received).Last + 1; i <= e.StatusAfter(last).Last; i++ {
		if e.Entry(last, i).Command == string(body.Command) {
			e.focus = max(e.focus, i)
			e.chooseReplication(request.Received, until, i, false)
			if e.Violation != nil {
				e.chooseFirstOffer(request.Received, until, i)
			}
			return
		}
	}
}
