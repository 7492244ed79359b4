package story

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/sim"
)

// cluster returns a fault-free scenario with the same network and clients as the built-in
// prevote-rejoin scenario.
func cluster(servers int, settings lab.Settings) lab.Scenario {
	s := builtinScenario("prevote-rejoin")
	s.Name = "story"
	s.Servers = servers
	s.Settings = settings
	s.Duration = 7 * time.Second
	s.Settle = 0
	s.Faults = func(*rand.Rand, int) sim.Schedule { return nil }
	return s
}

// builtinScenario returns the built-in scenario with the given name. It panics if the name is
// unknown.
func builtinScenario(name string) lab.Scenario {
	s, err := lab.ByName(name)
	if err != nil {
		panic(err) // callers pass only names from lab.Stories
	}
	return s
}

// elections summarises the leadership changes during and after a fault.
type elections struct {
	leaders []lab.Leadership // leaders elected in the measurement period
	gap     time.Duration    // longest response gap in the measurement period
	terms   uint64           // increase in the highest term since the fault began
	diagram string           // space-time diagram of the election messages
}

// stallThreshold is the response gap above which we assume that clients were waiting for an
// election. Clients send a request every 5 ms, and the minimum election timeout is 150 ms.
const stallThreshold = 100 * time.Millisecond

// undisturbed reports whether the term and the leader stayed the same and clients never stalled.
func (e elections) undisturbed() bool {
	return len(e.leaders) == 0 && e.terms == 0 && e.gap < stallThreshold
}

// facts returns the election statistics to print for a demonstration: leaders elected, term
// increase and longest response gap. The when argument describes the measurement period, such as
// "after the link broke".
func (e elections) facts(p lab.Protocol, when string) []Fact {
	term := "term"
	if p.Name == lab.Paxos.Name {
		term = "promised round"
	}
	return []Fact{
		fact("leaders elected "+when, len(e.leaders)), fact("increase of the highest "+term, e.terms),
		fact("longest time without an answer "+when+" (ms)", float64(e.gap)/float64(time.Millisecond)),
	}
}

// isElectionMessage reports whether m is a vote request or a response to one.
func isElectionMessage(m node.Message) bool {
	r, ok := m.(node.ContentReporter)
	return ok && (r.Content().Candidacy || r.Content().Vote)
}

// maxScenes limits the length of a timeline. Beyond this limit, server events are omitted, but the
// start and end of the fault are still recorded.
const maxScenes = 40

// runWithFault runs s with a fault that is active between from and until, and measures elections
// and response gaps starting at measureFrom. The fault function is called when the fault begins, so
// that it can target the current leader.
func runWithFault(p lab.Protocol, s lab.Scenario, seed uint64, from, until, measureFrom time.Duration, fault func(leader node.ID) sim.Fault) (elections, []Scene, error) {
	var (
		scenes []Scene
		world  *sim.World
		before uint64
		events []sim.Event
	)
	addScene := func(format string, arguments ...any) {
		scenes = append(scenes, Scene{world.Now(), fmt.Sprintf(format, arguments...)})
	}
	r, err := lab.Measure(s, p, seed, func(w *sim.World) {
		world = w
		w.At(from, func() {
			leader := w.Leader()
			before = highestTerm(w, s.Servers)
			f := fault(leader)
			addScene("%s is the leader; %s begins", sim.Name(leader), sim.Describe(f).Short)
			end := w.Begin(f)
			w.At(until, func() { end(); addScene("%s ends", sim.Describe(f).Short) })
		})
		w.Observe(sim.ObserverFunc(func(e *sim.Event) {
			what, ok := describeNote(e)
			switch {
			case !ok || e.At <= from-100*time.Millisecond:
			case len(scenes) < maxScenes:
				addScene("%s", what)
			case len(scenes) == maxScenes:
				addScene("(further server events omitted)")
			}
		}), sim.Noted)
		w.Observe(sim.ObserverFunc(func(e *sim.Event) {
			if e.At >= from && len(events) < 200 && (e.Message == nil || isElectionMessage(e.Message)) {
				events = append(events, *e)
			}
		}), sim.Sent, sim.Delivered, sim.Dropped, sim.FaultBegan, sim.FaultEnded)
	})
	if err != nil {
		return elections{}, scenes, err
	}
	e := elections{diagram: lab.SpaceTime(events), terms: highestTerm(world, s.Servers) - before}
	for _, l := range r.Leaders {
		if l.At > measureFrom {
			e.leaders = append(e.leaders, l)
		}
	}
	responseTimes := []time.Duration{measureFrom, until + time.Second} // clients send requests throughout this interval
	for _, op := range r.Operations {
		if op.Outcome == linearizability.OutcomeOK && op.Ended > responseTimes[0] && op.Ended < responseTimes[1] {
			responseTimes = append(responseTimes, op.Ended)
		}
	}
	slices.Sort(responseTimes)
	for i := range responseTimes[1:] {
		e.gap = max(e.gap, responseTimes[i+1]-responseTimes[i])
	}
	return e, scenes, nil
}

// highestTerm returns the highest term among the servers. For Paxos, it returns the highest round
// number of any promised ballot.
func highestTerm(w *sim.World, servers int) (highest uint64) {
	for id := node.ID(1); int(id) <= servers; id++ {
		if l, ok := w.Handler(id).(node.Leader); ok {
			term, _ := l.Leads()
			if s, ok := l.(*paxos.Server); ok {
				term = s.Promised().Round()
			}
			highest = max(highest, term)
		}
	}
	return highest
}

// follower returns the server with the next ID after leader, wrapping around.
func follower(leader node.ID, servers int) node.ID { return 1 + leader%node.ID(servers) }
