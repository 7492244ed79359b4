package known

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

func TestAvailabilityWhileAllAreDown(t *testing.T) {
	eachLoad(t, 1000, func(t *testing.T, l load) {
		s := l.withFault(allDown).with("measure-during=faults")
		r := study(t, s, comparison.Study{Seeds: l.seeds}, comparison.Availability, comparison.Leaderless)
		r.exactly(comparison.Availability, 0, 0.5)
		r.exactly(comparison.Leaderless, 1000*span, 1000*span)
	})
}

// The measured span contains the outage and half a second of service before it.
func TestAvailabilityAroundOutage(t *testing.T) {
	eachLoad(t, 1000, func(t *testing.T, l load) {
		s := l.withFault(allDown).with("measure-during=%v..%v", duration(onset-0.5), duration(onset+span))
		want := 100 * 0.5 / (span + 0.5)
		study(t, s, comparison.Study{Seeds: l.seeds}, comparison.Availability).exactly(comparison.Availability, want-1, want+1)
	})
}

func TestOutage(t *testing.T) {
	const restart = maxElection + retry
	twice := fault(allDown, 2, 2+span/4) + ";" + fault(allDown, 5, 5+span/2)
	for name, o := range map[string]struct {
		faults          string
		total, recovery [2]float64 // limits of the total downtime, and of the first outage
	}{
		"middle":  {fault(allDown, onset, onset+span), [2]float64{span + minElection, span + restart}, [2]float64{span + minElection, span + restart}},
		"end":     {fault(allDown, runLength-span, runLength), [2]float64{span, span + roundTrips}, [2]float64{math.Inf(1), math.Inf(1)}},
		"twice":   {twice, [2]float64{0.75*span + 2*minElection, 0.75*span + 2*restart}, [2]float64{span/4 + minElection, span/4 + restart}},
		"clients": {fault(heldBack, onset, onset+span), [2]float64{span, span + retry}, [2]float64{span, span + retry}},
	} {
		t.Run(name, func(t *testing.T) {
			eachLoad(t, 100, func(t *testing.T, l load) {
				r := study(t, l.with("faults=%s", o.faults), comparison.Study{Seeds: l.seeds, Timeline: true}, comparison.Availability)
				r.isDown(o.total[0], o.total[1], runLength)
				r.recovers("throughput", o.recovery[0], o.recovery[1])
			})
		})
	}
}

// At a low rate, some runs have no request before the outage, which must not erase their uptime.
func TestPermanentOutage(t *testing.T) {
	const start, maxFirstElection = 1.5, 2 * minElection
	for _, rate := range []float64{1, 20} {
		r := study(t, store(rate).with("faults=%s", fault(allDown, start, 0)), comparison.Study{Seeds: seedsFor(rate)}, comparison.Availability)
		r.exactly(comparison.Availability, 100*(start-maxFirstElection)/(runLength-maxFirstElection), 100*(start-minElection)/(runLength-minElection))
	}
}

// Some runs have no request before the crash, but every run loses its leader.
func TestEveryFailoverHasRecoveryTime(t *testing.T) {
	s := store(1).with("faults=%s", fault(leaderDown, 1, 3))
	r := study(t, s, comparison.Study{Seeds: 12, Timeline: true}, comparison.Availability)
	assert.Contains(t, r.String(), "12 of 12 runs")
}

// A leader that has lost its quorum responds to reads until its lease expires. No write can complete in that
// period, so the outage starts with the fault, whether or not such a read arrives.
func TestReadsDoNotHideLossOfQuorum(t *testing.T) {
	for _, p := range lab.Protocols() {
		for _, kind := range []string{"crash,target=followers", "pause,target=followers"} {
			for _, reads := range []string{"log", "quorum", "lease", "local"} {
				for _, rate := range []float64{0.5, 20} {
					t.Run(fmt.Sprint(p.Name, "/", kind, "/", reads, "/", rate), func(t *testing.T) {
						s := store(rate).on(p).lasting(onset+span).withFault(kind).with("read-share=0.5 reads=%s measure-during=faults", reads)
						s.base.AllowNoEvidence = true
						study(t, s, comparison.Study{Seeds: 4}, comparison.Availability).exactly(comparison.Availability, 0, 0)
					})
				}
			}
		}
	}
}

// lostAppends stops all writes, but the simulator does not know which messages a protocol needs.
const lostAppends = "filter,from=all,to=all,types=AppendEntriesReply,drop=1"

func TestAdviceOnSparseRequestsCanBeFollowed(t *testing.T) {
	s := store(1).withFault(lostAppends).with("check-quorum=off")
	options := comparison.Study{Seeds: 5}
	assert.Contains(t, study(t, s, options, comparison.Availability).String(), "rate=100")
	assert.Contains(t, unwrapped(study(t, s.with("measure-during=faults"), options, comparison.Availability)), "or measure a longer span")
	options.Vary = comparison.Vary("rate", 1, 2)
	varied := builtIn("steady").withConstantDelays().withFault(lostAppends).with("check-quorum=off")
	assert.Contains(t, unwrapped(study(t, varied, options, comparison.Availability)), "Use higher rates.")
}

func unwrapped(r result) string { return strings.Join(strings.Fields(r.String()), " ") }

func TestOutageBeforeFirstElection(t *testing.T) {
	for _, s := range []setup{store(20), closedLoop(), fastQueue(20)} {
		r := study(t, s.with("faults=%s", fault(allDown, 0.1, 0.1+span)), comparison.Study{Seeds: 4}, comparison.Availability)
		r.isDown(span-maxElection, span+maxElection+retry, runLength)
	}
}

func TestFailover(t *testing.T) {
	eachLoad(t, 1000, func(t *testing.T, l load) {
		metrics := []comparison.Measure{comparison.Availability, comparison.Leaderless, comparison.Elections}
		if l.isQueue {
			metrics = append(metrics, comparison.Backlog)
		}
		r := study(t, l.withFault(leaderDown), comparison.Study{Seeds: l.seeds, Timeline: true}, metrics...)
		r.exactly(comparison.Elections, 1, 1)
		r.exactly(comparison.Leaderless, 100, 1000*maxElection)
		down := r.at(comparison.Leaderless).Value / 1000
		r.isDown(down, down+retry, runLength)
		r.recoversOrIsSilent("throughput", 0.1, maxElection+retry)
		if l.isQueue {
			r.recoversOrIsSilent("backlog", 0.1, maxElection+2*retry)
		}
	})
}

func TestFollowerCrashIsHarmless(t *testing.T) {
	eachLoad(t, 100, func(t *testing.T, l load) {
		r := study(t, l.withFault(followerDown), comparison.Study{Seeds: l.seeds, Timeline: true}, comparison.Availability, comparison.FollowerLag)
		r.exactly(comparison.Availability, 100, 100)
		r.recovers("throughput", 0, 0)
		if !l.isQueue && l.rate > 0 { // the lag grows linearly during the crash, and the restart adds a little
			triangle := l.rate * span * span / 2 / runLength
			r.about(comparison.FollowerLag, 0.95*triangle, 1.25*triangle)
		}
	})
}

// The servers are always up. The network loses some requests, and the clients do not retry.
func TestAvailabilityWithLostRequests(t *testing.T) {
	testflags.OnlySlow(t)
	for _, rate := range []float64{1, 5, 20, 100} {
		s := store(rate).with("retries=0 faults=filter,start=0s,from=clients,to=all,drop=%g", lossRate)
		r := study(t, s, comparison.Study{Seeds: seedsFor(rate)}, comparison.Availability, comparison.Answered)
		// This limit holds even if each lost request counts as an outage for as long as its client waits.
		r.about(comparison.Availability, 100*(1-min(lossRate, 2*lossRate*rate*0.1)), 100)
		r.about(comparison.Answered, 100*(1-2*lossRate), 100*(1-lossRate)) // a redirected request is sent twice
	}
}

// An outage of the same length is the same downtime, however slow the other responses are.
func TestAvailabilityWithSlowResponses(t *testing.T) {
	testflags.OnlySlow(t)
	for _, s := range []setup{
		store(20).with("latency=50ms election-timeout=150ms"),
		builtIn("steady").withConstantDelays().with("clients=64 think=0s cpu=2ms client-timeout=1s"),
	} {
		r := study(t, s.with("faults=%s", fault(allDown, onset, onset+0.3)), comparison.Study{Seeds: 5}, comparison.Availability, comparison.Leaderless)
		r.exactly(comparison.Availability, 0, 100*(1-0.95*r.at(comparison.Leaderless).Value/1000/runLength))
	}
}

// The simulator cannot know that the service is down during these outages, so only the requests reveal
// them. A study must measure them within three points, or else withhold the value and advise a higher rate.
func TestOutagesThatOnlyRequestsReveal(t *testing.T) {
	testflags.OnlySlow(t)
	for name, c := range map[string]struct {
		setup       func(rate float64) setup
		maxRecovery float64 // after the end of the fault
	}{
		"full disks":         {func(rate float64) setup { return store(rate).withFault("full-disk,target=all") }, maxElection + retry},
		"no majority in ABD": {func(rate float64) setup { return register(rate).withFault("pause,target=S1+S2") }, retry},
		"isolated producer":  {func(rate float64) setup { return fastQueue(rate).withFault("partition,side=C1,other=all") }, 2 * retry},
	} {
		for _, rate := range []float64{1, 5, 20, 100} {
			t.Run(fmt.Sprint(name, "/", rate), func(t *testing.T) {
				r := study(t, c.setup(rate), comparison.Study{Seeds: seedsFor(rate)}, comparison.Availability)
				isWithheld := math.IsNaN(r.at(comparison.Availability).Value)
				if rate < 20 && isWithheld {
					assert.Contains(t, r.String(), "not enough data")
					assert.Contains(t, r.String(), "rate=")
					return
				}
				const tolerance = 3
				r.exactly(comparison.Availability, 100*(1-(span+c.maxRecovery)/(runLength-maxElection))-tolerance, 100*(1-span/runLength)+tolerance)
			})
		}
	}
}

func TestLeaderlessComponents(t *testing.T) {
	testflags.OnlySlow(t)
	for _, s := range []setup{store(1), store(100), closedLoop(), fastQueue(20)} {
		r := study(t, s.withFault(allDown), comparison.Study{Seeds: 4, Why: true}, comparison.Leaderless)
		r.component(comparison.Leaderless, "no quorum", 1000*span, 1000*span)
		r.component(comparison.Leaderless, "unassigned", 0, 0)
	}
}

// The only client gives up during the outage, thinks briefly, and then waits for the rest of the outage.
func TestGapContinuesAfterClientGivesUp(t *testing.T) {
	const length = 2.5 // exceeds the request timeout of 2 s
	s := closedLoop().with("clients=1 faults=%s", fault(heldBack, onset, onset+length))
	r := study(t, s, comparison.Study{Seeds: 3}, comparison.LongestGap)
	r.exactly(comparison.LongestGap, 1000*(length-0.1), 1000*(length+retry))
}
