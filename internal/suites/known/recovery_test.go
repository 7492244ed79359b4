package known

import (
	"fmt"
	"testing"

	"quorumlab/internal/testing/testflags"
	"quorumlab/scenarios/comparison"
)

// The failover is the same in each of these studies, so the recovery times must be too.
func TestRecoveryIgnoresRestOfRun(t *testing.T) {
	testflags.OnlySlow(t)
	crash := func(start, end float64) string { return fault(leaderDown, start, end) }
	for name, v := range map[string]struct {
		faults string
		length float64
		seeds  int
	}{
		"short":        {crash(onset, onset+3), onset + 4, 60},
		"long":         {crash(onset, onset+3), onset + 20, 60},
		"early":        {crash(1, 4), 10, 60},
		"late":         {crash(10, 13), 14, 40},
		"few seeds":    {crash(onset, onset+3), onset + 9, 20},
		"permanent":    {crash(onset, 0), onset + 9, 60},
		"second fault": {crash(onset, onset+3) + ";" + fault(followerDown, onset+5, onset+6), onset + 7, 60},
	} {
		t.Run(name, func(t *testing.T) {
			options := comparison.Study{Seeds: v.seeds, Timeline: true}
			r := study(t, slowQueue(0.5).lasting(v.length).with("faults=%s", v.faults), options, comparison.Backlog)
			r.recovers("throughput", 0.1, maxElection+retry)
			r.recoversOrIsSilent("backlog", 0.1, 2*(maxElection+retry)) // half of the capacity is free
			r = study(t, store(5).lasting(v.length).with("faults=%s", v.faults), options, comparison.Throughput)
			r.recovers("throughput", 0.1, maxElection+retry)
		})
	}
}

// The network always loses some messages, and the only fault is harmless.
func TestLossIsNoRecovery(t *testing.T) {
	testflags.OnlySlow(t)
	for _, rate := range []float64{5, 20} {
		s := store(rate).with("servers=5 loss=%g", lossRate/5).withFault(followerDown)
		study(t, s, comparison.Study{Seeds: 60, Timeline: true}, comparison.Throughput).recovers("throughput", 0, 0)
	}
}

// A burst of messages drains at the rate of the spare capacity.
func TestBurst(t *testing.T) {
	testflags.OnlySlow(t)
	const burst, utilisation = 60, 0.4
	want := burst * workTime / (1 - utilisation)
	s := slowQueue(utilisation).with("burst=%d", burst).lasting(20)
	study(t, s, comparison.Study{Seeds: 10, Timeline: true}, comparison.Backlog).recovers("backlog", 0.7*want, 1.3*want)
}

// Closed-loop throughput is reduced for exactly as long as the network is slow.
func TestSlowdown(t *testing.T) {
	testflags.OnlySlow(t)
	for _, delay := range []string{"3ms", "15ms"} {
		s := closedLoop().withFault("slow-network,target=all,latency=" + delay)
		study(t, s, comparison.Study{Seeds: 5, Timeline: true}, comparison.Throughput).recovers("throughput", span-0.25, span+0.25)
	}
}

// In a fluid model, the backlog from an outage of length T has drained after T/(1-utilisation).
func TestDrain(t *testing.T) {
	testflags.OnlySlow(t)
	for _, utilisation := range []float64{0.1, 0.5, 0.7} {
		for _, length := range []float64{15, 30} {
			t.Run(fmt.Sprintf("%g/%gs", utilisation, length), func(t *testing.T) {
				s := slowQueue(utilisation).lasting(length).withFault("pause,target=C2")
				r := study(t, s, comparison.Study{Seeds: 10, Timeline: true}, comparison.Backlog, comparison.Availability)
				want := span / (1 - utilisation)
				r.recovers("backlog", 0.7*want, 1.3*want)
				r.recovers("throughput", span, span+retry+3*workTime)
				r.isDown(0.95*span, 1.05*span, length)
			})
		}
	}
}

// Scaling every time, and dividing the rate, scales every duration and nothing else. The availability is
// exempt, because its threshold is a fixed 100 ms.
func TestScaling(t *testing.T) {
	testflags.OnlySlow(t)
	durations := []comparison.Measure{comparison.P50, comparison.Mean, comparison.LongestGap, comparison.Leaderless, comparison.FirstLeader}
	counts := []comparison.Measure{comparison.Messages, comparison.FollowerLag}
	scaled := func(k float64) result {
		s := builtIn("steady").with("servers=3 rate=%g", 20/k).lasting(k*runLength).
			with("latency=%v sync=%v", duration(k*latency), duration(k*0.001)).
			with("election-timeout=%v client-timeout=%v", duration(k*minElection), duration(k*0.1)).
			with("faults=%s", fault(leaderDown, k*onset, k*(onset+span)))
		metrics := append(append([]comparison.Measure{comparison.Throughput}, durations...), counts...)
		return study(t, s, comparison.Study{Seeds: 10, Timeline: true}, metrics...)
	}
	original := scaled(1)
	for _, k := range []float64{2, 10} {
		r := scaled(k)
		scales := func(factor float64, metrics ...comparison.Measure) {
			for _, m := range metrics {
				r.exactly(m, 0.95*factor*original.at(m).Value, 1.05*factor*original.at(m).Value)
			}
		}
		scales(k, durations...)
		scales(1, counts...)
		scales(1/k, comparison.Throughput)
		r.recovers("throughput", 0.95*k*original.recovery("throughput"), 1.05*k*original.recovery("throughput"))
	}
}
