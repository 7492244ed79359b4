package critical

import (
	"slices"
	"sort"

	"quorumlab/internal/study/served"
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
	origins []index
}

// followService walks backwards from the call in which a client received a reply to the call in
// which a server received the request. It returns the latter call, or none if it cannot be found.
func (w *walk) followService(reply index, earlier []contact) index {
	answering := w.calls[reply].cause
	if answering == none || !isServer(w.calls[answering].machine) {
		return none
	}
	w.tries = nil
	w.follow(&w.calls[reply])
	s := w.serviceOf(answering, earlier)
	direct := s.leadsToTry(answering)
	if !direct && !s.knows(answering) {
		return none
	}
	at := answering
	for at != none && !slices.Contains(s.tries, at) {
		if !direct && at != answering && s.freesWindow(at) {
			at = s.waitFor(at, on(s.calls[at].machine, OtherWork, forWindow))
		} else {
			at = s.previous(at)
		}
	}
	return at
}

// serviceOf finds the client's attempts that may have led to the call that sent the response.
func (w *walk) serviceOf(answering index, earlier []contact) service {
	s := service{walk: w}
	server := w.calls[answering].machine
	for _, c := range w.during(w.arrivals[earlier[0].message.request], w.period) {
		try := w.messageOf(&w.calls[c])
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
	isOwn := func(c index) bool { return w.calls[c].machine == server }
	switch own := slices.IndexFunc(s.origins, isOwn); {
	case own >= 0:
		s.origins = s.origins[own : own+1]
		s.tries = slices.DeleteFunc(s.tries, func(c index) bool { return c < s.origins[0] || !isOwn(c) })
	case !s.knows(answering): // a server retained the request even though it redirected the client
		s.origins = s.tries
	}
	return s
}

// wasRedirected reports whether the server that received a request in the given call subsequently
// redirected the client.
func (r *Run) wasRedirected(try index, contacts []contact) bool {
	return slices.ContainsFunc(contacts, func(k contact) bool {
		return k.message.redirects && k.message.from == r.calls[try].machine && k.message.cause >= try
	})
}

// hasRestarted reports whether the server that ran call c restarted between c and the later call,
// which may be on any machine.
func (r *Run) hasRestarted(c, later index) bool {
	starts := r.machine(r.calls[c].machine).starts
	next, _ := slices.BinarySearch(starts, c)
	return next < len(starts) && starts[next] <= later
}

// knows reports whether call c could know about the request, that is, whether the request's arrival
// happened before c.
func (s service) knows(c index) bool {
	return slices.ContainsFunc(s.origins, func(origin index) bool { return s.happenedBefore(origin, c) })
}

func (r *Run) isFromServer(c index) bool {
	return r.calls[c].message != 0 && isServer(r.messageOf(&r.calls[c]).from)
}

// previous extends a request's critical path backwards from the given handler call, and returns the
// earlier call from which to continue.
func (s service) previous(at index) index {
	c := &s.calls[at]
	if c.delayed && s.followsLoss(c) {
		if first := s.firstSending(at); first != none {
			s.wait(&s.calls[first], c, on(c.machine, LostMessages, ""))
			return first
		}
	}
	if s.isTick(c) {
		if work := s.lastWork(at); work != none {
			s.wait(&s.calls[work], c, s.timerStep(c))
			return work
		}
	}
	if !s.knows(c.cause) && !s.leadsToTry(c.cause) {
		return s.waitFor(at, s.stepBefore(c))
	}
	s.follow(c)
	if c.event == sim.Synced && s.queuesForDisk(c.cause) {
		if admitted := s.admittedDuring(c.cause); admitted != none {
			s.wait(&s.calls[admitted], &s.calls[c.cause], on(c.machine, OtherWork, forDisk))
			return admitted
		}
		return s.waitFor(c.cause, on(c.machine, OtherWork, forDisk))
	}
	return c.cause
}

// waitFor extends the critical path backwards from the given handler call to the call in which the
// same machine first learned of the request, and returns that call. If the two calls are the same,
// the request arrived with that call's message, so waitFor follows the message back to its sender
// instead.
func (s service) waitFor(at index, step Step) index {
	c := &s.calls[at]
	calls := s.callsOf(c.machine, served.Span{Start: s.period.Start, End: c.at})
	first := sort.Search(len(calls), func(i int) bool { return s.knows(calls[i]) })
	switch {
	case first == len(calls) || calls[first] > at || calls[first] == at && c.cause == none:
		return none
	case calls[first] == at:
		s.follow(c)
		return c.cause
	}
	s.wait(&s.calls[calls[first]], c, step)
	return calls[first]
}

// stepBefore returns the step that explains what a machine was waiting for before call c, whose
// cause is unrelated to the request.
func (s service) stepBefore(c *call) Step {
	switch {
	case c.event == sim.Synced:
		return on(c.machine, OtherWork, forDisk)
	case c.event == sim.Expired && c.delayed:
		return s.timerStep(c)
	case c.event == sim.Expired:
		return on(c.machine, OtherWork, forProcessor)
	case c.event == sim.Started:
		return on(c.machine, NoQuorum, "")
	case s.followsLoss(c):
		return on(c.machine, LostMessages, "")
	case isServer(s.messageOf(c).from):
		return on(c.machine, OtherWork, forCommands)
	}
	return on(c.machine, OtherWork, forLaterRequests)
}

// queuesForDisk reports whether the given call completes one of a series of back-to-back syncs that
// started before the machine learned of the request.
func (s service) queuesForDisk(at index) bool {
	if s.calls[at].event != sim.Synced {
		return false
	}
	for s.knows(at) && s.calls[at].event == sim.Synced {
		at = s.calls[at].cause
	}
	return !s.knows(at)
}

// isTick reports whether c was triggered by a periodic timer. The cause of such a call is merely
// the previous tick, which does not explain why there was work to do.
func (r *Run) isTick(c *call) bool {
	return c.delayed && c.cause != none && r.calls[c.cause].delayed && r.calls[c.cause].name == c.name
}

// lastWork finds the handler call that gave a periodic timer something to do for the request being
// traced. It returns the latest such call since the timer's previous tick, or none.
func (s service) lastWork(tick index) index {
	c := &s.calls[tick]
	for _, at := range slices.Backward(s.callsOf(c.machine, served.Span{Start: s.calls[c.cause].at, End: c.at})) {
		bringsWork := s.calls[at].event != sim.Expired && s.knows(s.calls[at].cause) || slices.Contains(s.tries, at)
		if c.cause < at && at < tick && bringsWork {
			return at
		}
	}
	return none
}

// followsLoss reports whether a relevant message was recently lost between c's machine and its peer
// on the path. Messages for earlier commands are included, because later commands may have to wait
// for them.
func (s service) followsLoss(c *call) bool {
	peer := s.nextPeer(c)
	for _, l := range s.lossesSince(s.period.Start - s.period.Length()) {
		if l.at > c.at {
			break
		}
		isOnLink := l.from == c.machine && l.to == peer || l.from == peer && l.to == c.machine
		if isOnLink && s.needs(l.name, c) {
			return true
		}
	}
	return false
}

// needs reports whether the request's critical path, from handler call c onwards, contains a
// message of the named type. Losing a message of any other type is assumed not to delay the
// request.
func (s service) needs(name nameID, c *call) bool {
	hasType := func(step Step) bool { return step.Message != 0 && s.messages[step.Message-1].name == name }
	return c.message != 0 && c.name == name || slices.ContainsFunc(s.steps, hasType)
}

// firstSending returns the call in which a server originally sent the message that it retransmits
// at the given timeout. It returns none if there was no earlier transmission, in which case the
// request would have waited for the timer even without message loss.
func (s service) firstSending(timeout index) index {
	c := &s.calls[timeout]
	for _, m := range s.sentIn(served.Span{Start: s.period.Start, End: c.at}) {
		if m.from == c.machine && isServer(m.to) && m.cause < timeout && s.knows(m.cause) && s.needs(m.name, c) {
			return m.cause
		}
	}
	return none
}

// nextPeer returns the server that handler call c was communicating with: the sender of its message
// or, failing that, the next other server on the critical path. It returns zero if there is none.
func (s service) nextPeer(c *call) node.ID {
	if c.message != 0 && isServer(s.messageOf(c).from) {
		return s.messageOf(c).from
	}
	for _, step := range slices.Backward(s.steps) {
		if step.To != c.machine && isServer(step.To) {
			return step.To
		}
	}
	return 0
}
