package queue

import (
	"slices"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// crashTimes has the times at which the process of each machine has ended, in order.
type crashTimes map[node.ID][]time.Duration

// WatchCrashes lets the operations of a client end when it crashes.
func (c *driver) WatchCrashes(w *sim.World) {
	c.crashes = make(crashTimes)
	w.Observe(c.crashes, sim.Crashed, sim.Exited)
}

// Observe implements sim.Observer.
func (c crashTimes) Observe(e *sim.Event) { c[e.Machine] = append(c[e.Machine], e.At) }

// shortened ends the wait for an answer at the crash of the client. Its downtime is no outage of the queue.
func (c crashTimes) shortened(o workload.Operation) workload.Operation {
	if o.Outcome != linearizability.OutcomeUnknown {
		return o
	}
	times := c[workload.ClientID(o.Machine)]
	if next, _ := slices.BinarySearch(times, o.Called); next < len(times) {
		o.Ended = min(o.Ended, times[next])
	}
	return o
}
