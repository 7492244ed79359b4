package critical

import (
	"slices"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/sim"
)

// Protocols do not report when their window of in-flight commands is full, so this file infers it.
// If a server responds to other requests just before it resumes a request that it had already
// received, that request was waiting for space in the window.

// freesWindow reports whether the given handler call resumes a request that was blocked by the
// limit on in-flight commands. We infer this if the server has just responded to other requests,
// which makes room for this one.
func (s service) freesWindow(at causal.Index) bool {
	c := &s.Calls[at]
	if c.Event != sim.Expired {
		return c.Responds
	}
	// A batching timer has fired. Another request may have set it just before earlier commands
	// completed and made room for this request.
	if c.Delayed || !s.knows(c.Cause) || slices.Contains(s.tries, c.Cause) {
		return false
	}
	return slices.ContainsFunc(s.callsSinceCause(at), func(k causal.Index) bool { return s.Calls[k].Responds })
}

// admittedDuring distinguishes waiting for the in-flight command limit from waiting for the disk.
// It returns the handler call in which the limit stopped blocking the request during the given disk
// sync, or none. With group commit, a request that arrived before a sync but was included only in
// the next one was not waiting for the disk the whole time.
func (s service) admittedDuring(synced causal.Index) causal.Index {
	if !s.GroupCommit || !s.knows(s.Calls[synced].Cause) {
		return causal.None
	}
	for _, k := range s.callsSinceCause(synced) {
		if s.followsFreedWindow(k) {
			return k
		}
	}
	return causal.None
}

// followsFreedWindow reports whether the given handler call ran because the limit on in-flight
// commands had just stopped blocking the request. The request may have been blocked on this server,
// or on the server that sent the call's message.
func (s service) followsFreedWindow(at causal.Index) bool {
	if s.isFromServer(at) && !s.Calls[at].Responds {
		at = s.Calls[at].Cause
	}
	if !s.knows(at) {
		return false
	}
	c := &s.Calls[at]
	collectsBatch := c.Event == sim.Expired && !c.Delayed
	return s.freesWindow(at) || collectsBatch && s.knows(c.Cause) && s.freesWindow(c.Cause)
}

// callsSinceCause returns the calls that ran on a machine between setting a timer or starting a
// sync and the given call, which handles its completion.
func (r *Run) callsSinceCause(at causal.Index) []causal.Index {
	c := &r.Calls[at]
	calls := r.callsOf(c.Machine, served.Span{Start: r.Calls[c.Cause].At, End: c.At})
	first, _ := slices.BinarySearch(calls, c.Cause+1)
	end, _ := slices.BinarySearch(calls, at)
	return calls[first:end]
}
