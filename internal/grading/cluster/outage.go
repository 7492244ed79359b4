package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// Other runs ask for progress only after their faults. A server that needs all others would pass them,
// so in some runs one server stops for a long time.
const (
	outageEvery = 25 // seeds
	outageStart = 600 * time.Millisecond
	outageEnd   = runEnd - 100*time.Millisecond
)

func longOutage(*rand.Rand, int) sim.Schedule {
	return sim.Schedule{sim.Pause{Span: sim.Between(outageStart, outageEnd), Target: sim.Leader}}
}

// SnapshotIsNeeded is a long outage that begins when another server has fallen behind. That server crashes
// whenever it confirms something, until it has had time to get a snapshot. The cluster then needs it.
func (m Messages) SnapshotIsNeeded(r *rand.Rand) sim.Schedule {
	servers := r.Perm(3)
	behind := sim.Machine(node.ID(1 + servers[0]))
	stopped := sim.Machine(node.ID(1 + servers[1]))
	back := ms(700 + r.IntN(150))
	return sim.Schedule{
		sim.Crash{Span: sim.Between(ms(1), back), Target: behind},
		sim.Restart{Span: sim.Between(back, back+ms(100)), Target: behind, Types: m.Stored, Probability: 1, Length: sim.Constant(ms(1))},
		sim.Pause{Span: sim.Between(back, outageEnd), Target: stopped},
	}
}

// outageOf returns from when on the only fault is that a server has stopped.
func outageOf(faults []sim.Fault) (alone time.Duration, ok bool) {
	for _, f := range faults {
		start, end := f.Window()
		if end == outageEnd {
			ok = true
			end = start
		}
		alone = max(alone, end)
	}
	return alone, ok
}

// majoritySuffices checks that the other servers make some progress during a long outage.
func (s *Stage) majoritySuffices(r *lab.Result) *failure {
	start, ok := outageOf(r.Faults)
	if !ok || r.Length < outageEnd || r.Failure.Judge == lab.Outside {
		return nil
	}
	during := func(at time.Duration) bool { return at > start && at < outageEnd }
	elected := func(l lab.Leadership) bool { return during(l.At) }
	// starved reports whether clients ask early for reads or for writes, and none of them is answered.
	starved := func(reads bool) (asked bool) {
		for _, o := range r.Operations {
			if _, read := o.Input.(linearizability.Read); read != reads || !during(o.Called) {
				continue
			}
			if o.Outcome == linearizability.OutcomeOK && during(o.Ended) {
				return false
			}
			asked = asked || o.Called < start+Settle/2
		}
		return asked
	}
	var problem string
	switch {
	case s.Leader && start == outageStart && !slices.ContainsFunc(r.Leaders, elected):
		problem = "elect no leader"
	case s.Clients >= Answered && starved(false):
		problem = "answer no write"
	case s.Clients >= Answered && starved(true):
		problem = "answer no read"
	default:
		return nil
	}
	return &failure{majoritySuffices, fmt.Sprintf("%s: one of %d servers stops for %v, and the others %s", majoritySuffices, r.Scenario.Servers, outageEnd-start, problem)}
}
