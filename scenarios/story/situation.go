package story

import (
	"fmt"
	"math/rand/v2"
	"time"

	"quorumlab/lab"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/sim"
)

// cluster is the cluster of the stories in the player, without their faults.
func cluster(servers int, settings lab.Settings) lab.Scenario {
	s := inPlayer("prevote-rejoin")
	s.Name, s.Servers, s.Settings, s.Duration, s.Settle = "story", servers, settings, 6*time.Second, 0
	s.Faults = func(*rand.Rand, int) sim.Schedule { return nil }
	return s
}

// inPlayer returns the scenario of a story that the player shows.
func inPlayer(name string) lab.Scenario {
	s, err := lab.ByName(name)
	if err != nil {
		panic(err) // it is one of lab.Stories
	}
	return s
}

// elections describes how the leadership changed during and after a fault.
type elections struct {
	changes int // of leader, from a moment on
	terms   uint64
	gap     time.Duration // the longest without an answer
	result  *lab.Result
	account string // the messages of the elections
}

// electing reports whether a message asks for a vote or answers such a request.
func electing(m node.Message) bool {
	r, ok := m.(node.ContentReporter)
	return ok && (r.Content().Candidacy || r.Content().Vote)
}

// runWithFault runs a cluster with a fault between two moments, and counts elections from a third moment
// on. The fault is made when it begins, because it may depend on the leader.
func runWithFault(p lab.Protocol, s lab.Scenario, seed uint64, from, until, count time.Duration, fault func(leader node.ID) sim.Fault) (elections, []Scene, error) {
	var (
		scenes []Scene
		world  *sim.World
		before uint64
		events []sim.Event
	)
	say := func(format string, arguments ...any) {
		scenes = append(scenes, Scene{world.Now(), fmt.Sprintf(format, arguments...)})
	}
	r, err := lab.Measure(s, p, seed, func(w *sim.World) {
		world = w
		w.At(from, func() {
			leader := w.Leader()
			f := fault(leader)
			say("%s leads; %s begins", sim.Name(leader), f.Label())
			end := w.Begin(f)
			w.At(until, func() { end(); say("%s ends", f.Label()) })
		})
		w.At(count, func() { before = highestTerm(w, s.Servers) })
		w.Observe(sim.ObserverFunc(func(e *sim.Event) {
			if _, mark := e.Note.(node.Mark); !mark && e.At > from-100*time.Millisecond && len(scenes) < 40 {
				say("%s %v", sim.Name(e.Machine), e.Note)
			}
		}), sim.Noted)
		w.Observe(sim.ObserverFunc(func(e *sim.Event) {
			if e.At >= from && len(events) < 200 && (e.Message == nil || electing(e.Message)) {
				events = append(events, *e)
			}
		}), sim.Sent, sim.Delivered, sim.Dropped, sim.FaultBegan, sim.FaultEnded)
	})
	if err != nil {
		return elections{}, scenes, err
	}
	e := elections{result: r, account: lab.SpaceTime(events), terms: highestTerm(world, s.Servers) - before}
	for _, l := range r.Leaders {
		if l.At > count {
			e.changes++
		}
	}
	e.gap = r.LongestGap()
	return e, scenes, nil
}

// highestTerm returns the highest term of any server, or the highest round of a ballot.
func highestTerm(w *sim.World, servers int) (highest uint64) {
	for id := node.ID(1); int(id) <= servers; id++ {
		if l, ok := w.Handler(id).(node.Leader); ok {
			term, _ := l.Leads()
			if _, ballots := l.(*paxos.Server); ballots {
				term = paxos.Ballot(term).Round()
			}
			highest = max(highest, term)
		}
	}
	return highest
}

// follower is a server that does not lead.
func follower(leader node.ID, servers int) node.ID { return 1 + leader%node.ID(servers) }
