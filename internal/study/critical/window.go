package critical

import (
	"slices"

	"quorumlab/internal/study/served"
	"quorumlab/sim"
)

// Protocols do not report when their window of in-flight commands is full, so this file infers it.
// If a server responds to other requests just before it resumes a request that it had already
// received, that request was waiting for space in the window.

// freesWindow reports whether the given handler call resumes a request that was blocked by the
// limit on in-flight commands. We infer this if the server has just responded to other requests,
// which makes room for this one.
func (s service) freesWindow(at index) bool {
	c := &s.calls[at]
	if c.event != sim.Expired {
		return c.responds
	}
	// A batching timer has fired. Another request may have set it just before earlier commands
	// completed and made room for this request.
	if c.delayed || !s.knows(c.cause) || slices.Contains(s.tries, c.cause) {
		return false
	}
	return slices.ContainsFunc(s.callsSinceCause(at), func(k index) bool { return s.calls[k].responds })
}

// admittedDuring distinguishes waiting for the in-flight command limit from waiting for the disk.
// It returns the handler call in which the limit stopped blocking the request during the given disk
// sync, or none. With group commit, a request that arrived before a sync but was included only in
// the next one was not waiting for the disk the whole time.
func (s service) admittedDuring(synced index) index {
	if !s.GroupCommit || !s.knows(s.calls[synced].cause) {
		return none
	}
	for _, k := range s.callsSinceCause(synced) {
		if s.followsFreedWindow(k) {
			return k
		}
	}
	return none
}

// followsFreedWindow reports whether the given handler call ran because the limit on in-flight
// commands had just stopped blocking the request. The request may have been blocked on this server,
// or on the server that sent the call's message.
func (s service) followsFreedWindow(at index) bool {
	if s.isFromServer(at) && !s.calls[at].responds {
		at = s.calls[at].cause
	}
	if !s.knows(at) {
		return false
	}
	c := &s.calls[at]
	collectsBatch := c.event == sim.Expired && !c.delayed
	return s.freesWindow(at) || collectsBatch && s.knows(c.cause) && s.freesWindow(c.cause)
}

// callsSinceCause returns the calls that ran on a machine between setting a timer or starting a
// sync and the given call, which handles its completion.
func (r *Run) callsSinceCause(at index) []index {
	c := &r.calls[at]
	calls := r.callsOf(c.machine, served.Span{Start: r.calls[c.cause].at, End: c.at})
	first, _ := slices.BinarySearch(calls, c.cause+1)
	end, _ := slices.BinarySearch(calls, at)
	return calls[first:end]
}
