package critical

import (
	"slices"

	"quorumlab/internal/study/served"
	"quorumlab/sim"
)

// No event says that a window is full. But a server that answers other requests before it goes on with one that
// it already had, has had no room for that one.

// freesWindow reports whether a call goes on with the request because others have just been answered.
func (s service) freesWindow(at index) bool {
	c := &s.calls[at]
	if c.event != sim.Expired {
		return c.responds
	}
	// Another request may have set the timer that collects a batch, just before there was room.
	if c.delayed || !s.knows(c.cause) || slices.Contains(s.tries, c.cause) {
		return false
	}
	return slices.ContainsFunc(s.callsSinceCause(at), func(k index) bool { return s.calls[k].responds })
}

// admittedDuring returns the call in which the request has reached a machine's log during a sync, or none. With
// group commit, a request that the machine knew of before that sync, and that is only in the next one, has not
// waited for the disk all that time.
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

// followsFreedWindow reports whether a call makes room for the request, or gets what a server has sent when it had room.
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

// callsSinceCause returns the calls of a machine between a timer or a sync, and the call that has asked for it.
func (r *Run) callsSinceCause(at index) []index {
	c := &r.calls[at]
	calls := r.callsOf(c.machine, served.Span{Start: r.calls[c.cause].at, End: c.at})
	first, _ := slices.BinarySearch(calls, c.cause+1)
	end, _ := slices.BinarySearch(calls, at)
	return calls[first:end]
}
