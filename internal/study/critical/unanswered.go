package critical

import (
	"slices"

	"quorumlab/internal/study/served"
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
	w := r.walkBack(served.Span{Start: j.Start, End: max(j.End, r.calls[contacts[late].call].at)})
	w.followTries(withoutStaleRedirects(contacts[:late+1]))
	return w.path(client), true
}

func isResponse(k contact) bool { return !isServer(k.message.to) && !k.message.redirects }

// requestOf returns the request number of a job that received no response, or zero if the number
// cannot be determined from the client's messages.
func (r *Run) requestOf(j served.Job, client node.ID) int32 {
	for _, m := range r.sentIn(j.Span) {
		if m.from != client || m.cause == none {
			continue
		}
		if r.calls[m.cause].at > j.Start {
			break
		}
		// Multiple sessions on this client may start an operation at the same instant.
		contacts := r.exchanges[m.request]
		inTime := func(k contact) bool { return isResponse(k) && r.calls[k.call].at <= j.End }
		if m.request != 0 && r.calls[contacts[0].call].at == j.Start && !slices.ContainsFunc(contacts, inTime) {
			return m.request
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
		if !isServer(try.to) || try.dropped || w.lostResponses[request] {
			continue
		}
		arrival := slices.IndexFunc(w.arrivals[request], func(c index) bool { return w.messageOf(&w.calls[c]) == try })
		if arrival < 0 {
			w.back(try.sent, w.beforeHandling(try))
			break
		}
		handling := w.arrivals[request][arrival]
		if !w.wasRedirected(handling, contacts) && !w.hasRestarted(handling, w.firstCallAt(w.period.End)) {
			w.back(w.calls[handling].done, w.afterHandling(try.to))
			w.work(&w.calls[handling], w.calls[handling].at)
			w.follow(&w.calls[handling])
			break
		}
	}
	for _, k := range slices.Backward(contacts) {
		step := on(client, ClientTimeouts, "")
		if isServer(k.message.to) && w.wasLost(k.message, w.at) {
			step = on(client, LostMessages, untilClientTimeout)
		}
		w.back(w.calls[k.call].at, step)
	}
	w.back(w.period.Start, on(client, ClientTimeouts, ""))
}

// beforeHandling returns the step that explains why the server had not yet handled m at the end of
// the run.
func (r *Run) beforeHandling(m *message) Step {
	last := r.machine(m.to).lastCall()
	switch {
	case r.world.Paused(m.to):
		return on(m.to, Paused, "")
	case last != none && r.calls[last].ready < r.calls[last].at:
		return on(m.to, OtherWork, forProcessor)
	case m.onWire.Start > m.sent:
		return on(m.from, OtherWork, forLink)
	}
	return on(m.to, Unassigned, "")
}

// afterHandling returns the step that explains why a server never responded to a request that it
// accepted. There is no response to trace back from, so it infers the reason from the servers'
// state at the end of the run.
func (w *walk) afterHandling(server node.ID) Step {
	isLost := func(l loss) bool { return w.period.Contains(l.at) && (l.from == server || l.to == server) }
	isStalled := func(m machine) bool {
		return len(m.syncs) > 0 && m.syncs[0].by != none && w.calls[m.syncs[0].by].at <= w.period.End
	}
	last := &w.calls[w.machine(server).lastCall()]
	switch {
	case w.world.Paused(server):
		return on(server, Paused, "")
	case last.ready < last.at:
		return on(server, OtherWork, forProcessor)
	case slices.ContainsFunc(w.servers, isStalled):
		return on(server, Disk, "")
	case slices.ContainsFunc(w.lossesSince(w.period.Start), isLost):
		return on(server, LostMessages, "")
	}
	return on(server, Unassigned, "")
}
