package lab

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/simulation/faultfield"
	"quorumlab/node"
	"quorumlab/sim"
)

// WithMessages returns a copy of p that lists the types of message that its servers exchange, along
// with their purposes if the handlers implement [node.PurposeLister]. It discovers the types by
// observing two runs in which the leader is isolated and servers crash. The result depends only on
// the protocol and on the scenario's cluster size and workload.
func (p Protocol) WithMessages(s Scenario) Protocol {
	p, _ = p.withMessages(s) // the test itself will report the same error
	return p
}

// withMessages is like WithMessages, but returns an error if a handler hangs or lists malformed
// type names.
func (p Protocol) withMessages(s Scenario) (Protocol, error) {
	if p.Messages != nil {
		return p, nil
	}
	probe := Scenario{
		Name: "message-types", Servers: s.draft(1).Servers, Workload: s.Workload, World: localNetwork(), Faults: probeFaults,
		SafetyOnly: true,
	}
	probe.Duration = probeLength
	found := make(map[string]bool)
	for seed := range uint64(probeSeeds) {
		var world *sim.World
		noteTypes := sim.ObserverFunc(func(e *sim.Event) {
			if e.Kind == sim.Sent && int(e.Machine) <= probe.Servers && int(e.Peer) <= probe.Servers {
				found[typeName(e.Message)] = true
				if lister, ok := world.Handler(e.Machine).(node.PurposeLister); ok {
					p.purposes = lister.MessagePurposes()
				}
			}
		})
		err := probe.guarded(testLimits(), func(s Scenario) {
			// Ignore failures, because a failing run still reveals some message types.
			_, _ = Measure(s, p, seed, func(w *sim.World) {
				world = w
				w.Observe(noteTypes)
			})
		})
		if err != nil {
			return p, err
		}
	}
	var err error
	for _, types := range p.purposes {
		for name := range strings.SplitSeq(types, "+") {
			found[name] = true // include types too rare to have been observed
			if strings.ContainsAny(name, unfiltered+",") {
				err = fmt.Errorf("MessagePurposes returned %q; want unqualified type names joined by +, such as Prepare+Accept", types)
			}
		}
	}
	delete(found, "")
	p.Messages = slices.Sorted(maps.Keys(found))
	return p, err
}

const (
	probeSeeds  = 2
	probeLength = 4 * time.Second
)

// probeFaults returns a fault schedule designed to make the servers send as many message types as
// possible.
func probeFaults(r *rand.Rand, servers int) sim.Schedule {
	const ms = time.Millisecond
	schedule := sim.Schedule{
		sim.Partition{Span: sim.Between(1000*ms, 1800*ms), Side: sim.Leader},
		sim.Partition{Span: sim.Between(2200*ms, 2600*ms), Side: sim.AnyOne},
	}
	for i := range servers {
		at := 2800*ms + 500*ms*time.Duration(i)
		schedule = append(schedule, sim.Crash{Span: sim.Between(at, at+100*ms), Target: sim.Machine(node.ID(i + 1))})
	}
	return schedule
}

// withRareMessages returns a copy of p that lists the message types it can send, including types
// that the scenario's own faults may never trigger. This distinguishes a filter for a rare message
// type from a filter with a misspelled type name.
func (p Protocol) withRareMessages(s Scenario, seed uint64) Protocol {
	if s.Vary != nil || p.rareMessages != nil || p.Programs != nil {
		return p
	}
	if slices.ContainsFunc(s.draft(seed).faultsOf(seed), func(f sim.Fault) bool { return faultfield.Types(f) != "" }) {
		p.rareMessages = p.WithMessages(s).Messages
	}
	return p
}
