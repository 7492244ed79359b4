package critical

import (
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/node"
	"quorumlab/sim"
)

// What other work is waited for.
const (
	forProcessor     = "for a processor"
	forDisk          = "for a disk"
	forLink          = "for a link"
	forCommands      = "for earlier commands"
	forWindow        = "for room in the window"
	forLaterRequests = "for later requests"
)

// walk builds a path from its end to its start.
type walk struct {
	*Run
	period served.Span
	at     time.Duration // the start of the last step so far
	steps  []Step        // the latest first
	tries  []index       // the calls in which servers got the request whose path this is
}

func (r *Run) walkBack(period served.Span) *walk {
	return &walk{Run: r, period: period, at: period.End, steps: r.scratch[:0]}
}

// back adds a step that begins at a moment, as far as that is earlier than the steps so far.
func (w *walk) back(start time.Duration, s Step) {
	s.Start = max(start, w.period.Start)
	s.End = w.at
	if s.Start < s.End {
		w.steps = append(w.steps, s)
		w.at = s.Start
	}
}

// on returns a step on one machine.
func on(id node.ID, part Part, detail string) Step {
	return Step{Part: part, Detail: detail, From: id, To: id}
}

// path ends the walk. The time that it has not reached waits on a machine, for an unknown reason.
func (w *walk) path(id node.ID) Path {
	w.back(w.period.Start, on(id, Unassigned, ""))
	w.scratch = w.steps
	steps := slices.Clone(w.steps)
	slices.Reverse(steps)
	return Path{w.period, steps}
}

// follow adds the steps from the cause of a call to that call.
func (w *walk) follow(c *call) {
	cause := &w.calls[c.cause]
	switch c.event {
	case sim.Delivered:
		m := w.messageOf(c)
		w.throughInbox(c, c.ready)
		w.back(m.onWire.Start, Step{Part: Network, Detail: w.quotedNames[m.name], From: m.from, To: m.to, Message: c.message})
		w.back(m.sent, on(m.from, OtherWork, forLink))
		w.back(cause.done, on(m.from, Paused, ""))
	case sim.Synced:
		w.throughInbox(c, cause.done)
		w.work(cause, c.ready)
		w.back(max(c.began, cause.at), on(c.machine, Disk, roleOf(c)))
		w.back(cause.at, on(c.machine, OtherWork, forDisk))
	case sim.Expired:
		w.wait(cause, c, w.timerStep(c))
	}
	w.work(cause, cause.at)
}

// wait adds the steps between two calls of one machine. Until the event of the later call is ready, the
// machine waits as the step says.
func (w *walk) wait(earlier, later *call, s Step) {
	w.throughInbox(later, earlier.done)
	w.back(earlier.done, s)
	w.work(earlier, earlier.at)
}

// throughInbox adds the time for which the event of a call was ready, but not what lies before a moment.
func (w *walk) throughInbox(c *call, notBefore time.Duration) {
	// A leader needs several answers to one request. Handling the earlier ones is not other work.
	waiting := max(c.resumed, notBefore)
	for before := c.before; w.at > waiting && before != none && w.calls[before].done == w.at && w.leadsToTry(before); before = w.calls[before].before {
		w.work(&w.calls[before], max(w.calls[before].at, waiting))
	}
	w.back(waiting, on(c.machine, OtherWork, forProcessor))
	w.back(max(c.ready, notBefore), on(c.machine, Paused, ""))
}

// leadsToTry reports whether the causes of a call lead to the request itself.
func (w *walk) leadsToTry(c index) bool {
	for c != none && len(w.tries) > 0 && c >= w.tries[0] && isServer(w.calls[c].machine) {
		if slices.Contains(w.tries, c) {
			return true
		}
		c = w.calls[c].cause
	}
	return false
}

// work adds the CPU time of a call from a moment on. The walk must have reached its end.
func (w *walk) work(c *call, from time.Duration) {
	w.back(from, on(c.machine, Processor, roleOf(c)))
}

func (r *Run) timerStep(c *call) Step {
	if !isServer(c.machine) {
		return on(c.machine, ClientTimeouts, "")
	}
	return on(c.machine, Timers, r.quotedNames[c.name])
}

// The machines on which a disk or a processor works.
const (
	onLeader   = "on the leader"
	onFollower = "on a server that doesn't lead"
	onClient   = "on a client"
)

func roleOf(c *call) string {
	switch {
	case !isServer(c.machine):
		return onClient
	case c.leads:
		return onLeader
	}
	return onFollower
}
