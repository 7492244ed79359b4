package critical

import (
	"slices"
	"sort"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// Following the causes of a response often leads to a different request, such as an earlier request
// in the same batch, or the request whose sync was in progress. That work does not belong to the
// operation being traced. The walk therefore follows a cause only if the request happened before
// it. Otherwise, it treats the machine as having waited since it first learned of the request.

// service traces one request through the servers.
type service struct {
	*walk
	// origins lists the handler calls in which a server received the request and kept it for
	// processing.
	origins []causal.Index
}

// followService walks backwards from the call in which a client received a reply to the call in
// which a server received the request. It returns the latter call, or none if it cannot be found.
func (w *walk) followService(reply causal.Index, earlier []contact) causal.Index {
	answering := w.Calls[reply].Cause
	if answering == causal.None || !causal.IsServer(w.Calls[answering].Machine) {
		return causal.None
	}
	w.tries = nil
	w.follow(&w.Calls[reply])
	s := w.serviceOf(answering, earlier)
	direct := s.leadsToTry(answering)
	if !direct && !s.knows(answering) {
		return causal.None
	}
	at := answering
	for at != causal.None && !slices.Contains(s.tries, at) {
		if !direct && at != answering && s.freesWindow(at) {
			at = s.waitFor(at, on(s.Calls[at].Machine, OtherWork, forWindow))
		} else {
			at = s.previous(at)
		}
	}
	return at
}

// serviceOf finds the client's attempts that may have led to the call that sent the response.
func (w *walk) serviceOf(answering causal.Index, earlier []contact) service {
	s := service{walk: w}
	server := w.Calls[answering].Machine
	for _, c := range w.during(w.arrivals[earlier[0].message.Request], w.period) {
		try := w.messageOf(&w.Calls[c])
		if c <= answering && slices.ContainsFunc(earlier, func(k contact) bool { return k.message == try }) {
			s.tries = append(s.tries, c)
		}
	}
	for _, c := range s.tries {
		if !w.wasRedirected(c, earlier) && !w.hasRestarted(c, answering) {
			s.origins = append(s.origins, c)
		}
	}
	// Servers may forward requests, so the responding server did not necessarily receive the
	// request from the client.
	isOwn := func(c causal.Index) bool { return w.Calls[c].Machine == server }
	switch own := slices.IndexFunc(s.origins, isOwn); {
	case own >= 0:
		s.origins = s.origins[own : own+1]
		s.tries = slices.DeleteFunc(s.tries, func(c causal.Index) bool { return c < s.origins[0] || !isOwn(c) })
	case !s.knows(answering): // a server retained the request even though it redirected the client
		s.origins = s.tries
	}
	return s
}

// wasRedirected reports whether the server that received a request in the given call subsequently
// redirected the client.
func (r *Run) wasRedirected(try causal.Index, contacts []contact) bool {
	return slices.ContainsFunc(contacts, func(k contact) bool {
		return k.message.Redirects && k.message.From == r.Calls[try].Machine && k.message.Cause >= try
	})
}

// hasRestarted reports whether the server that ran call c restarted between c and the later call,
// which may be on any machine.
func (r *Run) hasRestarted(c, later causal.Index) bool {
	starts := r.Machine(r.Calls[c].Machine).Starts
	next, _ := slices.BinarySearch(starts, c)
	return next < len(starts) && starts[next] <= later
}

// knows reports whether call c could know about the request, that is, whether the request's arrival
// happened before c.
func (s service) knows(c causal.Index) bool {
	return slices.ContainsFunc(s.origins, func(origin causal.Index) bool { return s.happenedBefore(origin, c) })
}

func (r *Run) isFromServer(c causal.Index) bool {
	return r.Calls[c].Message != 0 && causal.IsServer(r.messageOf(&r.Calls[c]).From)
}

// previous extends a request's critical path backwards from the given handler call, and returns the
// earlier call from which to continue.
func (s service) previous(at causal.Index) causal.Index {
	c := &s.Calls[at]
	if c.Delayed && s.followsLoss(c) {
		if first := s.firstSending(at); first != causal.None {
			s.wait(&s.Calls[first], c, on(c.Machine, LostMessages, ""))
			return first
		}
	}
	if s.isTick(c) {
		if work := s.lastWork(at); work != causal.None {
			s.wait(&s.Calls[work], c, s.timerStep(c))
			return work
		}
	}
	if !s.knows(c.Cause) && !s.leadsToTry(c.Cause) {
		return s.waitFor(at, s.stepBefore(c))
	}
	s.follow(c)
	if c.Event == sim.Synced && s.queuesForDisk(c.Cause) {
		if admitted := s.admittedDuring(c.Cause); admitted != causal.None {
			s.wait(&s.Calls[admitted], &s.Calls[c.Cause], on(c.Machine, OtherWork, forDisk))
			return admitted
		}
		return s.waitFor(c.Cause, on(c.Machine, OtherWork, forDisk))
	}
	return c.Cause
}

// waitFor extends the critical path backwards from the given handler call to the call in which the
// same machine first learned of the request, and returns that call. If the two calls are the same,
// the request arrived with that call's message, so waitFor follows the message back to its sender
// instead.
func (s service) waitFor(at causal.Index, step Step) causal.Index {
	c := &s.Calls[at]
	calls := s.callsOf(c.Machine, served.Span{Start: s.period.Start, End: c.At})
	first := sort.Search(len(calls), func(i int) bool { return s.knows(calls[i]) })
	switch {
	case first == len(calls) || calls[first] > at || calls[first] == at && c.Cause == causal.None:
		return causal.None
	case calls[first] == at:
		s.follow(c)
		return c.Cause
	}
	s.wait(&s.Calls[calls[first]], c, step)
	return calls[first]
}

// stepBefore returns the step that explains what a machine was waiting for before call c, whose
// cause is unrelated to the request.
func (s service) stepBefore(c *causal.Call) Step {
	switch {
	case c.Event == sim.Synced:
		return on(c.Machine, OtherWork, forDisk)
	case c.Event == sim.Expired && c.Delayed:
		return s.timerStep(c)
	case c.Event == sim.Expired:
		return on(c.Machine, OtherWork, forProcessor)
	case c.Event == sim.Started:
		return on(c.Machine, NoQuorum, "")
	case s.followsLoss(c):
		return on(c.Machine, LostMessages, "")
	case causal.IsServer(s.messageOf(c).From):
		return on(c.Machine, OtherWork, forCommands)
	}
	return on(c.Machine, OtherWork, forLaterRequests)
}

// queuesForDisk reports whether the given call completes one of a series of back-to-back syncs that
// started before the machine learned of the request.
func (s service) queuesForDisk(at causal.Index) bool {
	if s.Calls[at].Event != sim.Synced {
		return false
	}
	for s.knows(at) && s.Calls[at].Event == sim.Synced {
		at = s.Calls[at].Cause
	}
	return !s.knows(at)
}

// isTick reports whether c was triggered by a periodic timer. The cause of such a call is merely
// the previous tick, which does not explain why there was work to do.
func (r *Run) isTick(c *causal.Call) bool {
	return c.Delayed && c.Cause != causal.None && r.Calls[c.Cause].Delayed && r.Calls[c.Cause].Name == c.Name
}

// lastWork finds the handler call that gave a periodic timer something to do for the request being
// traced. It returns the latest such call since the timer's previous tick, or none.
func (s service) lastWork(tick causal.Index) causal.Index {
	c := &s.Calls[tick]
	for _, at := range slices.Backward(s.callsOf(c.Machine, served.Span{Start: s.Calls[c.Cause].At, End: c.At})) {
		bringsWork := s.Calls[at].Event != sim.Expired && s.knows(s.Calls[at].Cause) || slices.Contains(s.tries, at)
		if c.Cause < at && at < tick && bringsWork {
			return at
		}
	}
	return causal.None
}

// followsLoss reports whether a relevant message was recently lost between c's machine and its peer
// on the path. Messages for earlier commands are included, because later commands may have to wait
// for them.
func (s service) followsLoss(c *causal.Call) bool {
	peer := s.nextPeer(c)
	for _, l := range s.lossesSince(s.period.Start - s.period.Length()) {
		if l.At > c.At {
			break
		}
		isOnLink := l.From == c.Machine && l.To == peer || l.From == peer && l.To == c.Machine
		if isOnLink && s.needs(l.Name, c) {
			return true
		}
	}
	return false
}

// needs reports whether the request's critical path, from handler call c onwards, contains a
// message of the named type. Losing a message of any other type is assumed not to delay the
// request.
func (s service) needs(name causal.NameID, c *causal.Call) bool {
	hasType := func(step Step) bool { return step.Message != 0 && s.Messages[step.Message-1].Name == name }
	return c.Message != 0 && c.Name == name || slices.ContainsFunc(s.steps, hasType)
}

// firstSending returns the call in which a server originally sent the message that it retransmits
// at the given timeout. It returns none if there was no earlier transmission, in which case the
// request would have waited for the timer even without message loss.
func (s service) firstSending(timeout causal.Index) causal.Index {
	c := &s.Calls[timeout]
	for _, m := range s.sentIn(served.Span{Start: s.period.Start, End: c.At}) {
		if m.From == c.Machine && causal.IsServer(m.To) && m.Cause < timeout && s.knows(m.Cause) && s.needs(m.Name, c) {
			return m.Cause
		}
	}
	return causal.None
}

// nextPeer returns the server that handler call c was communicating with: the sender of its message
// or, failing that, the next other server on the critical path. It returns zero if there is none.
func (s service) nextPeer(c *causal.Call) node.ID {
	if c.Message != 0 && causal.IsServer(s.messageOf(c).From) {
		return s.messageOf(c).From
	}
	for _, step := range slices.Backward(s.steps) {
		if step.To != c.Machine && causal.IsServer(step.To) {
			return step.To
		}
	}
	return 0
}
