package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/sim"
)

// Targeting a region must produce the same run as listing the machines in that region.
func TestRegionAsTarget(t *testing.T) {
	run := func(fault string) *Result {
		s, err := steady().With("regions=A+east+JP/A+JP:4ms", "clients=2", "duration=600ms", "faults="+fault+",start=400ms,end=500ms")
		require.NoError(t, err)
		r, err := Measure(s, Raft, 1, func(*sim.World) {})
		require.NoError(t, err)
		return r
	}
	for region, machines := range map[string]string{
		"crash,target=A":                     "crash,target=S1+S4",
		"pause,target=region:east+leader":    "pause,target=S2+S5+leader",
		"partition,side=JP":                  "partition,side=S3+C2+C4+C6,other=all+clients",
		"partition,side=JP,other=S1":         "partition,side=S3+C2+C4+C6,other=S1",
		"flapping,period=20ms,side=JP":       "flapping,period=20ms,side=S3+C2+C4+C6,other=all+clients",
		"slow-network,latency=5ms,target=JP": "slow-network,latency=5ms,target=S3+C2+C4+C6",
	} {
		got, want := run(region), run(machines)
		assert.Equal(t, want.Faults, got.Faults)
		assert.Equal(t, want.Fingerprint, got.Fingerprint, region)
	}
}

func TestUnknownRegionIsRejected(t *testing.T) {
	const want = `no server is in region "JP"`
	for _, regions := range []string{"none", "VA+CA"} {
		_, err := steady().With("regions="+regions, "faults=crash,start=1s,target=JP")
		assert.ErrorContains(t, err, want)
	}
	s := Scenario{Schedule: sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 0), Target: "JP"}}}
	assert.ErrorContains(t, Run(s, Raft, 1).Err, want)
}
