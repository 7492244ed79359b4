package lab

import (
	"fmt"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// A server is considered overloaded if it has this many pending syncs or queued events.
const (
	manySyncs  = 20
	manyEvents = 100
)

// overload repeats a run that failed a liveness check, and lists the servers that were overloaded
// after the liveness deadline. An overload suggests that the protocol may be correct but
// inefficient.
func (r *Result) overload() string {
	from, due := r.plan.limits().DueBy(r.Faults)
	if r.Failure.Judge != Live || r.repeat != nil || !due || r.Protocol.Programs != nil {
		return ""
	}
	type peak struct {
		count int
		at    time.Duration
	}
	syncs, events := make([]peak, r.Scenario.Servers), make([]peak, r.Scenario.Servers)
	e := r.unchecked().setUp()
	e.world.Observe(sim.ObserverFunc(func(event *sim.Event) {
		if event.At < from || event.Machine < 1 || int(event.Machine) > len(syncs) {
			return
		}
		inbox, running := e.world.Waiting(event.Machine)
		if highest := &syncs[event.Machine-1]; running > highest.count {
			*highest = peak{running, event.At}
		}
		if highest := &events[event.Machine-1]; inbox > highest.count {
			*highest = peak{inbox, event.At}
		}
	}))
	_ = e.run() // r already records the failure
	var b strings.Builder
	for i := range syncs {
		name := r.Protocol.hosts().Of(node.ID(i + 1))
		if syncs[i].count >= manySyncs {
			fmt.Fprintf(&b, "%s is overloaded at %v: %d syncs are pending, and its disk completes them one at a time.\n", name, syncs[i].at, syncs[i].count)
		}
		if events[i].count >= manyEvents {
			fmt.Fprintf(&b, "%s is overloaded at %v: %d messages and timers are waiting in its inbox.\n", name, events[i].at, events[i].count)
		}
	}
	return b.String()
}
