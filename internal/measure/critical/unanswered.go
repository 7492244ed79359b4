package critical

import (
	"slices"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/lab/workload"
	"quorumlab/node"
)

// unanswered returns the critical path of an operation that timed out, or was still pending at the
// end of the run.
func (r *Run) unanswered(j served.Job, client node.ID) Path {
	request := r.requestOf(j, client)
	if p, ok := r.toLateResponse(j, request, client); ok {
		return p.Within(j.Span)
	}
	w := r.walkBack(j.Span)
	if request != 0 {
		w.followUnanswered(request, client)
	}
	return w.path(client)
}

// LateAnswer returns the complete critical path of an operation whose response arrived after the
// client had timed out. It returns false if no response ever arrived.
func (r *Run) LateAnswer(j served.Job) (p Path, ok bool) {
	client := workload.ClientID(max(j.Machine(), 1))
	return r.toLateResponse(j, r.requestOf(j, client), client)
}

func (r *Run) toLateResponse(j served.Job, request int32, client node.ID) (p Path, ok bool) {
	contacts := r.exchanges[request]
	late := slices.IndexFunc(contacts, isResponse)
	if request == 0 || late <= 0 {
		return p, false
	}
	w := r.walkBack(served.Span{Start: j.Start, End: max(j.End, r.Calls[contacts[late].call].At)})
	w.followTries(withoutStaleRedirects(contacts[:late+1]))
	return w.path(client), true
}

func isResponse(k contact) bool { return !causal.IsServer(k.message.To) && !k.message.Redirects }

// requestOf returns the request number of a job that received no response, or zero if the number
// cannot be determined from the client's messages.
func (r *Run) requestOf(j served.Job, client node.ID) int32 {
	for _, m := range r.sentIn(j.Span) {
		if m.From != client || m.Cause == causal.None {
			continue
		}
		if r.Calls[m.Cause].At > j.Start {
			break
		}
		// Multiple sessions on this client may start an operation at the same instant.
		contacts := r.exchanges[m.Request]
		inTime := func(k contact) bool { return isResponse(k) && r.Calls[k.call].At <= j.End }
		if m.Request != 0 && r.Calls[contacts[0].call].At == j.Start && !slices.ContainsFunc(contacts, inTime) {
			return m.Request
		}
	}
	return 0
}

// followUnanswered adds the steps of a request that never received a response. Until the request
// reaches a server that retains it, the client is simply waiting for its next timeout.
func (w *walk) followUnanswered(request int32, client node.ID) {
	contacts := w.exchanges[request]
	for _, k := range contacts {
		try := k.message
		if !causal.IsServer(try.To) || try.Dropped || w.LostResponses[request] {
			continue
		}
		arrival := slices.IndexFunc(w.arrivals[request], func(c causal.Index) bool { return w.messageOf(&w.Calls[c]) == try })
		if arrival < 0 {
			w.back(try.Sent, w.beforeHandling(try))
			break
		}
		handling := w.arrivals[request][arrival]
		if !w.wasRedirected(handling, contacts) && !w.hasRestarted(handling, w.FirstCallAt(w.period.End)) {
			w.back(w.Calls[handling].Done, w.afterHandling(try.To))
			w.work(&w.Calls[handling], w.Calls[handling].At)
			w.follow(&w.Calls[handling])
			break
		}
	}
	for _, k := range slices.Backward(contacts) {
		step := on(client, ClientTimeouts, "")
		if causal.IsServer(k.message.To) && w.wasLost(k.message, w.at) {
			step = on(client, LostMessages, untilClientTimeout)
		}
		w.back(w.Calls[k.call].At, step)
	}
	w.back(w.period.Start, on(client, ClientTimeouts, ""))
}

// beforeHandling returns the step that explains why the server had not yet handled m at the end of
// the run.
func (r *Run) beforeHandling(m *causal.Message) Step {
	last := r.Machine(m.To).LastCall()
	switch {
	case r.world.Paused(m.To):
		return on(m.To, Paused, "")
	case last != causal.None && r.Calls[last].Ready < r.Calls[last].At:
		return on(m.To, OtherWork, forProcessor)
	case m.OnWire.Start > m.Sent:
		return on(m.From, OtherWork, forLink)
	}
	return on(m.To, Unassigned, "")
}

// afterHandling returns the step that explains why a server never responded to a request that it
// accepted. There is no response to trace back from, so it infers the reason from the servers'
// state at the end of the run.
func (w *walk) afterHandling(server node.ID) Step {
	isLost := func(l causal.Loss) bool { return w.period.Contains(l.At) && (l.From == server || l.To == server) }
	isStalled := func(m causal.Machine) bool {
		return len(m.Syncs) > 0 && m.Syncs[0].By != causal.None && w.Calls[m.Syncs[0].By].At <= w.period.End
	}
	last := &w.Calls[w.Machine(server).LastCall()]
	switch {
	case w.world.Paused(server):
		return on(server, Paused, "")
	case last.Ready < last.At:
		return on(server, OtherWork, forProcessor)
	case slices.ContainsFunc(w.Servers, isStalled):
		return on(server, Disk, "")
	case slices.ContainsFunc(w.lossesSince(w.period.Start), isLost):
		return on(server, LostMessages, "")
	}
	return on(server, Unassigned, "")
}
