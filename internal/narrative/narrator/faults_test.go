package narrator

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/narrative/causal"
	"quorumlab/sim"
)

func TestOpenEndedFaultLastsUntilFailure(t *testing.T) {
	for span, want := range map[sim.Span]time.Duration{
		sim.Between(0, 0):           time.Minute,
		sim.Between(time.Second, 0): time.Minute,
		sim.Between(0, time.Second): time.Second,
	} {
		began := causal.Incident{Kind: causal.FaultBegan, Fault: sim.CrashPoint{Span: span}}
		n := narrator{Graph: &causal.Graph{History: &causal.History{Incidents: []causal.Incident{began}}}, end: time.Minute}
		assert.Equal(t, want, n.endOfIncident(0), "%v", span)
	}
}
