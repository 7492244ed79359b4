package critical

import (
	"slices"

	"quorumlab/internal/study/served"
	"quorumlab/internal/worlds/causal"
	"quorumlab/sim"
)

// Protocols do not report when their window of in-flight commands is full, so this file infers it.
// If a server responds to other requests just before it resumes a request that it had already
// received, that request was waiting for space in the window.

// freesWindow reports whether the given call resumes the request because other requests have just
// completed.
func (s service) freesWindow(at causal.Index) bool {
	c := &s.Calls[at]
	if c.Event != sim.Expired {
		return c.Responds
	}
	// Another request may have set the batching timer just before space became available.
	if c.Delayed || !s.knows(c.Cause) || slices.Contains(s.tries, c.Cause) {
		return false
	}
	return slices.ContainsFunc(s.callsSinceCause(at), func(k causal.Index) bool { return s.Calls[k].Responds })
}

// admittedDuring returns the call in which the request was appended to the machine's log while the
// given sync was in progress, or none. With group commit, if the machine knew of a request before a
// sync started but included it only in the next sync, the request was not waiting for the disk the
// whole time.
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

// followsFreedWindow reports whether the given call frees space in the window for the request, or
// receives a message that another server sent as soon as it had space.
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
