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

// Regular runs require progress only after their faults have ended, so they would not catch an
// implementation that needs every server to be up. Some runs therefore stop one server for a long
// time.
const (
	outageEvery = 25 // one seed in this many has a long outage
	outageStart = 600 * time.Millisecond
	outageEnd   = runEnd - 100*time.Millisecond
)

func longOutage(*rand.Rand, int) sim.Schedule {
	return sim.Schedule{sim.Pause{Span: sim.Between(outageStart, outageEnd), Target: sim.Leader}}
}

// SnapshotIsNeeded is a [Plot] that pauses one server for a long time, just as a second server
// recovers from a crash and needs a snapshot. The second server initially restarts after every
// acknowledgement that it sends. The cluster cannot form a majority until this server has caught
// up.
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

// outageOf looks in faults for the outage that stops one server for a long time, and returns the
// time from which that outage is the only active fault. The ok result is false if there is no such
// outage.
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

// majoritySuffices checks that the remaining servers keep making progress while one server is
// stopped for a long time.
func (s *Stage) majoritySuffices(r *lab.Result) *failure {
	start, ok := outageOf(r.Faults)
	if !ok || r.Length < outageEnd || r.Failure.Judge == lab.Outside {
		return nil
	}
	during := func(at time.Duration) bool { return at > start && at < outageEnd }
	elected := func(l lab.Leadership) bool { return during(l.At) }
	// starved reports whether clients issued reads (or writes, if reads is false) early in the
	// outage, and no such operation completed during the outage.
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
		problem = "did not elect a leader"
	case s.Clients >= Answered && starved(false):
		problem = "did not complete any writes"
	case s.Clients >= Answered && starved(true):
		problem = "did not complete any reads"
	default:
		return nil
	}
	return &failure{majoritySuffices, fmt.Sprintf("%s: while one of the %d servers was paused for %v, the others %s", majoritySuffices, r.Scenario.Servers, outageEnd-start, problem)}
}
