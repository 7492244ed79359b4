package lab

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// WithMessages returns the protocol with the names of the messages between its servers, and with their
// purposes if its handlers list them (see [node.PurposeLister]). It watches two runs in which a leader
// is cut off and servers crash. The result depends only on the protocol and on the scenario's servers
// and workload.
func (p Protocol) WithMessages(s Scenario) Protocol {
	p, _ = p.withMessages(s) // a failure shows again in the test itself
	return p
}

// withMessages is WithMessages, but returns an error if a handler does not return or lists wrong names.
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
			// A failing run shows some of them too.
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
		for _, name := range strings.Split(types, "+") {
			found[name] = true // it may be too rare to have been sent
			if strings.ContainsAny(name, unfiltered+",") {
				err = fmt.Errorf("MessagePurposes returns %q; write the names of types without their package, joined by +, such as Prepare+Accept", types)
			}
		}
	}
	delete(found, "")
	p.Messages = sortedKeys(found)
	return p, err
}

const (
	probeSeeds  = 2
	probeLength = 4 * time.Second
)

// probeFaults makes servers send as many types of messages as possible.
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
