package served

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

const ms = time.Millisecond

// runWith returns a run of ten seconds with successful requests, whose leader is elected at 200 ms.
func runWith(faults sim.Schedule, requests ...Span) *Run {
	h := History{Faults: faults, FirstLeader: 200 * ms, ElectionTime: 300 * ms, ResponseTime: 10 * ms, Duration: 10 * time.Second, Length: 12 * time.Second}
	for _, request := range requests {
		h.Operations = append(h.Operations, workload.Operation{Outcome: linearizability.OutcomeOK, Called: request.Start, Ended: request.End})
	}
	return New(h)
}

func TestSlowDisksExplainOnlyAFewSyncs(t *testing.T) {
	write, blocked := Span{2000 * ms, 2190 * ms}, Span{4000 * ms, 5000 * ms}
	r := runWith(nil, Span{500 * ms, 508 * ms}, write, blocked)
	r.SlowDisks = []SlowDisks{{Span{1000 * ms, Forever}, 90 * ms}}
	assert.Equal(t, []Span{blocked}, r.Outages(DefaultOutage))
}

func TestOnlyAFaultOfTheWholeRunRaisesTheThreshold(t *testing.T) {
	slow := []Span{{2000 * ms, 2600 * ms}, {5000 * ms, 5600 * ms}}
	for span, want := range map[sim.Span][]Span{
		sim.Between(0, 0):       nil,
		sim.Between(500*ms, 0):  slow,
		sim.Between(0, 9000*ms): slow,
	} {
		r := runWith(sim.Schedule{sim.Bandwidth{Span: span, BytesPerSecond: 1000}}, slow...)
		assert.Equal(t, want, r.Outages(DefaultOutage), span)
	}
}

// The first request waits for the election, and then for the disks.
func TestWarmUpHidesNoStuckDisks(t *testing.T) {
	r := runWith(nil, Span{100 * ms, 2000 * ms})
	stuck := Span{200 * ms, 2000 * ms}
	r.SlowDisks = []SlowDisks{{stuck, 3 * time.Second}}
	assert.Equal(t, []Span{stuck}, r.SinceElection().Outages(DefaultOutage))
}

// The disks may become stuck long after a fault has started, as when the server with the healthy disk is removed.
func TestStartOfStuckDisksIsKnown(t *testing.T) {
	r := runWith(nil, Span{500 * ms, 508 * ms})
	r.SlowDisks = []SlowDisks{{Span{3000 * ms, 5000 * ms}, time.Second}}
	outages := r.Outages(DefaultOutage)
	assert.Len(t, outages, 1)
	assert.Zero(t, r.UnseenDowntime(outages, DefaultOutage))
}
