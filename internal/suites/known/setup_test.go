package known

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

// The parameters of the scenarios. Times are in seconds.
const (
	latency   = 0.002 // constant one-way delay
	onset     = 3.0   // start of a fault in the middle of a run
	span      = 2.0   // length of that fault
	runLength = 8.0
	lossRate  = 0.05
	workTime  = 0.05 // mean processing time in the slow queue
)

// The consequences of those parameters, and of the default timeouts.
const (
	roundTrips = 4 * latency // a request crosses the network four times
	// A client needs up to one request timeout, and a few round trips, to notice that service is back.
	retry       = 0.1 + 3*roundTrips
	minElection = 0.15
	maxElection = 0.45 // upper limit of the mean time to elect a leader
)

// Faults without their times.
const (
	allDown      = "crash,target=all"
	leaderDown   = "crash,target=leader"
	followerDown = "crash,target=follower"
	heldBack     = "clog,from=clients,to=all" // requests are held back, and the leader stays
)

func duration(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds*1e6)) * time.Microsecond
}

// fault returns a value for the faults setting. If end is zero, the fault is permanent.
func fault(kind string, start, end float64) string {
	name, fields, _ := strings.Cut(kind, ",")
	if end == 0 {
		return fmt.Sprintf("%s,start=%v,%s", name, duration(start), fields)
	}
	return fmt.Sprintf("%s,start=%v,end=%v,%s", name, duration(start), duration(end), fields)
}

// setup is a scenario together with a protocol, and the settings to apply to the scenario.
type setup struct {
	protocol lab.Protocol
	base     lab.Scenario
	settings []string
}

func builtIn(name string) setup {
	s, err := lab.ByName(name)
	if err != nil {
		panic(err)
	}
	return custom(s)
}

func custom(s lab.Scenario) setup { return setup{protocol: lab.Raft, base: s} }

func (s setup) on(p lab.Protocol) setup {
	s.protocol = p
	return s
}

// with adds settings, which are separated by spaces.
func (s setup) with(format string, args ...any) setup {
	s.settings = slices.Concat(s.settings, strings.Fields(fmt.Sprintf(format, args...)))
	return s
}

// withFault injects a fault in the middle of the run.
func (s setup) withFault(kind string) setup {
	return s.with("faults=%s", fault(kind, onset, onset+span))
}

func (s setup) lasting(seconds float64) setup { return s.with("duration=%v", duration(seconds)) }

// withConstantDelays makes every latency a sum of network delays.
func (s setup) withConstantDelays() setup {
	return s.with("servers=3 latency=%v sync=0s", duration(latency)).lasting(runLength)
}

func (s setup) String() string {
	return strings.Join(append([]string{s.base.Name}, s.settings...), " --set ")
}

func (s setup) scenario(t *testing.T) lab.Scenario {
	t.Helper()
	scenario, err := s.base.With(s.settings...)
	require.NoError(t, err)
	return scenario
}

// store has open-loop clients that only write.
func store(rate float64) setup {
	return builtIn("steady").withConstantDelays().with("read-share=0 rate=%g", rate)
}

const closedLoopRate = 4 / (0.020 + roundTrips)

func closedLoop() setup {
	return builtIn("steady").withConstantDelays().with("read-share=0 clients=4 think=20ms")
}

// fastQueue has consumers that are far from saturated at every rate.
func fastQueue(rate float64) setup {
	s := builtIn("queue-simple").withConstantDelays()
	return s.with("publish-rate=%g work-time=200us work-distribution=constant prefetch=64 push=on", rate)
}

// slowQueue has one consumer with the given utilisation, and negligible network delays.
func slowQueue(utilisation float64) setup {
	return builtIn("queue-simple").with("publish-rate=%g work-time=%v", utilisation/workTime, duration(workTime))
}

// load is a client workload, with a number of seeds that gives every workload a similar cost.
type load struct {
	setup
	name    string
	isQueue bool
	rate    float64 // zero for closed-loop clients
	seeds   int
}

func seedsFor(rate float64) int { return int(max(3, min(40, 150/rate))) }

// eachLoad runs a slow subtest for closed-loop clients, and for a store and a queue at each rate up to
// maxRate.
func eachLoad(t *testing.T, maxRate float64, test func(t *testing.T, l load)) {
	testflags.OnlySlow(t)
	all := []load{{setup: closedLoop(), name: "store/closed", seeds: 3}}
	for _, rate := range []float64{1, 5, 20, 100, 1000} {
		if rate <= maxRate {
			all = append(all, load{setup: store(rate), name: fmt.Sprint("store/", rate), rate: rate, seeds: seedsFor(rate)})
		}
		if rate <= 100 {
			all = append(all, load{setup: fastQueue(rate), name: fmt.Sprint("queue/", rate), isQueue: true, rate: rate, seeds: seedsFor(rate)})
		}
	}
	for _, l := range all {
		t.Run(l.name, func(t *testing.T) { test(t, l) })
	}
}
