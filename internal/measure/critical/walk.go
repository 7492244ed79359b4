package critical

import (
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/narrative/causal"
	"quorumlab/node"
	"quorumlab/sim"
)

// Values of Step.Detail that specify what an operation was waiting for while it was queued behind
// other work.
const (
	forProcessor     = "for a processor"
	forDisk          = "for a disk"
	forLink          = "for a link"
	forCommands      = "for earlier commands"
	forWindow        = "for room in the window"
	forLaterRequests = "for later requests"
)

// walk builds a critical path backwards, from its end to its start.
type walk struct {
	*Run
	period served.Span
	at     time.Duration  // start of the earliest step so far
	steps  []Step         // in reverse chronological order
	tries  []causal.Index // calls in which a server received the request being traced
}

func (r *Run) walkBack(period served.Span) *walk {
	return &walk{Run: r, period: period, at: period.End, steps: r.scratch[:0]}
}

// back prepends step s to the critical path, so that the path begins at the time start. It does
// nothing if the path already begins that early.
func (w *walk) back(start time.Duration, s Step) {
	s.Start = max(start, w.period.Start)
	s.End = w.at
	if s.Start < s.End {
		w.steps = append(w.steps, s)
		w.at = s.Start
	}
}

// on returns a step that takes place on a single machine.
func on(id node.ID, part Part, detail string) Step {
	return Step{Part: part, Detail: detail, From: id, To: id}
}

// path finishes the walk and returns the result. Any time that the walk did not reach is attributed
// to Unassigned, on machine id.
func (w *walk) path(id node.ID) Path {
	w.back(w.period.Start, on(id, Unassigned, ""))
	w.scratch = w.steps
	steps := slices.Clone(w.steps)
	slices.Reverse(steps)
	return Path{w.period, steps}
}

// follow extends the critical path backwards from handler call c to the call that triggered it by
// sending a message, setting a timer or starting a disk sync.
func (w *walk) follow(c *causal.Call) {
	cause := &w.Calls[c.Cause]
	switch c.Event {
	case sim.Delivered:
		m := w.messageOf(c)
		w.throughInbox(c, c.Ready)
		w.back(m.OnWire.Start, Step{Part: Network, Detail: w.quotedNames[m.Name], From: m.From, To: m.To, Message: c.Message})
		w.back(m.Sent, on(m.From, OtherWork, forLink))
		w.back(cause.Done, on(m.From, Paused, ""))
	case sim.Synced:
		w.throughInbox(c, cause.Done)
		w.work(cause, c.Ready)
		w.back(max(c.Began, cause.At), on(c.Machine, Disk, roleOf(c)))
		w.back(cause.At, on(c.Machine, OtherWork, forDisk))
	case sim.Expired:
		w.wait(cause, c, w.timerStep(c))
	}
	w.work(cause, cause.At)
}

// wait extends the critical path backwards between two handler calls on the same machine. Step s
// labels the time from the end of the earlier call until the later call's event is ready.
func (w *walk) wait(earlier, later *causal.Call, s Step) {
	w.throughInbox(later, earlier.Done)
	w.back(earlier.Done, s)
	w.work(earlier, earlier.At)
}

// throughInbox adds the time that c's event spent waiting in the inbox, ignoring any time before
// notBefore.
func (w *walk) throughInbox(c *causal.Call, notBefore time.Duration) {
	// A leader needs multiple acknowledgements for one request. Handling the earlier
	// acknowledgements is part of this request's CPU time, rather than queueing behind other work.
	waiting := max(c.Resumed, notBefore)
	for before := c.Before; w.at > waiting && before != causal.None && w.Calls[before].Done == w.at && w.leadsToTry(before); before = w.Calls[before].Before {
		w.work(&w.Calls[before], max(w.Calls[before].At, waiting))
	}
	w.back(waiting, on(c.Machine, OtherWork, forProcessor))
	w.back(max(c.Ready, notBefore), on(c.Machine, Paused, ""))
}

// leadsToTry reports whether handler call c was triggered, directly or indirectly, by the arrival
// of the request being traced.
func (w *walk) leadsToTry(c causal.Index) bool {
	for c != causal.None && len(w.tries) > 0 && c >= w.tries[0] && causal.IsServer(w.Calls[c].Machine) {
		if slices.Contains(w.tries, c) {
			return true
		}
		c = w.Calls[c].Cause
	}
	return false
}

// work prepends the CPU time of handler call c, starting at the time from, to the critical path.
// The path must already extend back to the end of that call.
func (w *walk) work(c *causal.Call, from time.Duration) {
	w.back(from, on(c.Machine, Processor, roleOf(c)))
}

func (r *Run) timerStep(c *causal.Call) Step {
	if !causal.IsServer(c.Machine) {
		return on(c.Machine, ClientTimeouts, "")
	}
	return on(c.Machine, Timers, r.quotedNames[c.Name])
}

// Values of Step.Detail for Disk and Processor, which specify where the work was done.
const (
	onLeader   = "on the leader"
	onFollower = "on a server that doesn't lead"
	onClient   = "on a client"
)

func roleOf(c *causal.Call) string {
	switch {
	case !causal.IsServer(c.Machine):
		return onClient
	case c.Leads:
		return onLeader
	}
	return onFollower
}
