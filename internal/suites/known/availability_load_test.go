package known

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/scenarios/comparison"
)

// The tests in this file apply one fault at multiple loads, because availability must not depend on the load.

const (
	// manySeeds is large enough to include the rare runs in which a fault meets a request in flight.
	manySeeds = 20
	// maxError is the number of percentage points by which a reported availability may be wrong.
	maxError = 3
)

// atLoads runs a slow subtest for each of the given client settings. The argument isBusy reports whether
// requests are so frequent that a study must not withhold the availability.
func atLoads(t *testing.T, loads []string, test func(t *testing.T, s setup, isBusy bool)) {
	testflags.OnlySlow(t)
	for _, load := range loads {
		s := builtIn("steady").withConstantDelays().with("read-share=0 %s", load)
		t.Run(load, func(t *testing.T) { test(t, s, load == busy) })
	}
}

const busy = "rate=200"

var typicalLoads = []string{"clients=1", "clients=4", "rate=5", "rate=35", busy}

func studyAvailability(t *testing.T, s setup, others ...comparison.Measure) result {
	t.Helper()
	return study(t, s, comparison.Study{Seeds: manySeeds}, append(others, comparison.Availability)...)
}

// isAvailableOrWithheld requires an availability within maxError of the given limits. Unless the clients
// are busy, it also accepts a study that withholds the value and advises a higher rate.
func (r result) isAvailableOrWithheld(low, high float64, isBusy bool) {
	r.t.Helper()
	value := r.at(comparison.Availability).Value
	r.t.Logf("availability: %.1f", value)
	if !isBusy && math.IsNaN(value) {
		assert.Contains(r.t, unwrapped(r), "Use a higher rate")
		return
	}
	r.exactly(comparison.Availability, low-maxError, high+maxError)
}

// Every request succeeds, but takes longer than the minimum length of an outage.
func TestSlowNetworkIsNoOutage(t *testing.T) {
	loads := append([]string{"clients=2", "clients=16", "rate=1", "rate=20", "rate=50"}, typicalLoads...)
	for _, kind := range []string{"slow-network,target=all,latency=40ms", "slow-network,target=clients,latency=90ms"} {
		t.Run(kind, func(t *testing.T) {
			atLoads(t, loads, func(t *testing.T, s setup, isBusy bool) {
				s = s.with("client-timeout=1s faults=%s", fault(kind, onset-1, onset+span+1))
				studyAvailability(t, s).isAvailableOrWithheld(100, 100, isBusy)
			})
		})
	}
}

// Unless enough requests are in flight, the start of the fault causes one gap, which is a large part of a short span.
func TestStartOfSlowNetworkIsNoOutage(t *testing.T) {
	testflags.OnlySlow(t)
	const highest = 1500
	for _, rate := range []int{50, 100, 300, 600, highest} {
		t.Run(fmt.Sprint(rate), func(t *testing.T) {
			s := builtIn("steady").with("servers=3 rate=%d measure-during=faults", rate).lasting(3).
				with("faults=%s", fault("slow-network,target=all,latency=40ms", 1, 3))
			studyAvailability(t, s).isAvailableOrWithheld(100, 100, rate == highest)
		})
	}
}

func TestAdviceOnSlowResponsesCanBeFollowed(t *testing.T) {
	testflags.OnlySlow(t)
	slow := builtIn("steady").withConstantDelays().withFault("slow-network,target=all,latency=40ms")
	advice := func(s setup, vary comparison.Variable) string {
		return unwrapped(study(t, s, comparison.Study{Seeds: 5, Vary: vary}, comparison.Availability))
	}
	const replace = `rate=100.*, instead of the clients and think settings`
	assert.Regexp(t, replace, advice(slow, comparison.Vary("clients", 1, 2)))
	assert.Regexp(t, replace, advice(slow.with("clients=2"), comparison.Variable{}))
	studyAvailability(t, slow.with("rate=100")).isAvailableOrWithheld(100, 100, true)

	fewWrites := slow.with("reads=local read-share=0.8")
	assert.Contains(t, advice(fewWrites.with("rate=100"), comparison.Variable{}), "rate=300")
	studyAvailability(t, fewWrites.with("rate=300")).isAvailableOrWithheld(100, 100, true)
}

func TestSlowNetworkIsNoOutageOfQueue(t *testing.T) {
	testflags.OnlySlow(t)
	for _, rate := range []float64{2, 10, 30, 100} {
		s := fastQueue(rate).with("faults=%s", fault("slow-network,target=all,latency=40ms", onset-1, onset+span+1))
		studyAvailability(t, s).isAvailableOrWithheld(100, 100, false)
	}
}

// Each response takes a second, so the run contains only a few gaps, each far longer than the threshold.
func TestVerySlowResponsesAreNoOutage(t *testing.T) {
	const delay = 0.5
	atLoads(t, typicalLoads, func(t *testing.T, s setup, isBusy bool) {
		s = s.with("client-timeout=2s faults=%s", fault("slow-network,target=clients,latency=500ms", onset, onset+span))
		// When the fault begins, even the busiest clients receive no response for a round trip.
		studyAvailability(t, s).isAvailableOrWithheld(100*(1-2*delay/(runLength-maxElection)), 100*(1-2*delay/runLength), isBusy)
	})
}

// Unlike slow responses, outages are reported at a high rate, however closely they follow each other.
func TestRepeatedOutagesAreReported(t *testing.T) {
	const outages, length, period = 8, 0.3, 0.35
	faults := fault(heldBack, onset, onset+length)
	for i := 1.0; i < outages; i++ {
		faults += ";" + fault(heldBack, onset+i*period, onset+i*period+length)
	}
	atLoads(t, []string{"clients=4", busy}, func(t *testing.T, s setup, _ bool) {
		r := studyAvailability(t, s.with("client-timeout=1s faults=%s", faults))
		r.isAvailableOrWithheld(100*(1-outages*length/(runLength-maxElection)), 100*(1-outages*length/runLength), true)
	})
}

// Reads succeed throughout these faults, but no write can complete.
func TestLocalReadsDoNotHideOutage(t *testing.T) {
	for name, c := range map[string]struct {
		fault   string
		isKnown bool // whether the simulator knows of the outage without any request
	}{
		"no quorum":        {"crash,target=followers", true},
		"lost replication": {lostAppends, false},
	} {
		t.Run(name, func(t *testing.T) {
			atLoads(t, typicalLoads, func(t *testing.T, s setup, isBusy bool) {
				r := studyAvailability(t, s.with("reads=local read-share=0.5 check-quorum=off").withFault(c.fault))
				r.isAvailableOrWithheld(100*(1-(span+maxElection)/(runLength-maxElection)), 100*(1-span/runLength), isBusy || c.isKnown)
			})
		})
	}
}

func TestLocalReadsWithoutWritesNeedNoLeader(t *testing.T) {
	atLoads(t, typicalLoads, func(t *testing.T, s setup, _ bool) {
		s = s.with("reads=local read-share=1").withFault("crash,target=followers")
		studyAvailability(t, s).exactly(comparison.Availability, 100, 100)
	})
}

// A paused client cannot receive its response, which is no fault of the service.
func TestClientPauseIsNoOutage(t *testing.T) {
	for _, end := range []float64{onset + 0.5, onset + 2*span, 0} {
		t.Run(fmt.Sprint("until ", end), func(t *testing.T) {
			atLoads(t, typicalLoads, func(t *testing.T, s setup, _ bool) {
				s = s.with("faults=%s", fault("pause,target=clients", onset, end))
				studyAvailability(t, s).exactly(comparison.Availability, 100, 100)
			})
		})
	}
}

func TestProducerPauseIsNoOutage(t *testing.T) {
	testflags.OnlySlow(t)
	for _, rate := range []float64{5, 100} {
		studyAvailability(t, fastQueue(rate).withFault("pause,target=C1")).exactly(comparison.Availability, 100, 100)
	}
}

// A failover while the clients are absent counts, but must not turn their whole absence into an outage.
func TestOutageWhileClientsAreAbsent(t *testing.T) {
	for _, kind := range []string{"pause,target=clients", "crash,target=clients"} {
		t.Run(kind, func(t *testing.T) {
			atLoads(t, typicalLoads, func(t *testing.T, s setup, _ bool) {
				s = s.with("faults=%s;%s", fault(kind, onset, onset+span), fault(leaderDown, onset+0.5, onset+1))
				r := studyAvailability(t, s, comparison.Leaderless)
				down := r.at(comparison.Leaderless).Value / 1000
				r.isDown(down, down+retry, runLength)
			})
		})
	}
}

// A client that has crashed is not waiting, so its unanswered request is no evidence of an outage.
func TestClientCrashIsNoOutage(t *testing.T) {
	for _, end := range []float64{onset + span, 0} {
		t.Run(fmt.Sprint("until ", end), func(t *testing.T) {
			atLoads(t, append([]string{"clients=8 think=0s latency=lognormal(2ms,0.1)"}, typicalLoads...), func(t *testing.T, s setup, _ bool) {
				r := studyAvailability(t, s.with("faults=%s", fault("crash,target=clients", onset, end)), comparison.LongestGap)
				r.exactly(comparison.Availability, 100, 100)
				r.exactly(comparison.LongestGap, 0, 1000*3*roundTrips)
			})
		})
	}
}

// The clients restart during an outage, so their first response takes longer than they were down.
func TestGapExcludesCrashBeforeOutage(t *testing.T) {
	const downtime, outage = 0.5, 1
	atLoads(t, typicalLoads, func(t *testing.T, s setup, _ bool) {
		restart := onset + downtime
		s = s.with("faults=%s;%s", fault("crash,target=clients", onset, restart), fault(heldBack, restart, restart+outage))
		study(t, s, comparison.Study{Seeds: manySeeds}, comparison.LongestGap).exactly(comparison.LongestGap, 1000*outage/2, 1000*(outage+retry))
	})
}
