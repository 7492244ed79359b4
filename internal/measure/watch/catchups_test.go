package watch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/sim"
)

const ms = time.Millisecond

// replica belongs to a cluster that commits an entry every 10 ms. It applies up to one entry per
// millisecond, and loses its entries in a crash.
type replica struct {
	node.Handler
	env    node.Env
	status node.Status
}

func (r *replica) Start() { r.env.SetTimer(0, ms) }

func (r *replica) Timeout(node.Timer) {
	r.status.Committed = uint64(r.env.Now() / (10 * ms))
	r.status.Applied = min(r.status.Applied+1, r.status.Committed)
	r.env.SetTimer(0, ms)
}

func (r *replica) Status() node.Status { return r.status }

func TestCatchUpTime(t *testing.T) {
	crash := func(start, end time.Duration) sim.Fault {
		return sim.Crash{Span: sim.Between(start, end), Target: "S3"}
	}
	for name, c := range map[string]struct {
		faults  sim.Schedule
		want    time.Duration
		atLeast bool
	}{
		"restart":     {sim.Schedule{crash(500*ms, 1005*ms)}, 100 * ms, false},
		"longest":     {sim.Schedule{crash(100*ms, 505*ms), crash(700*ms, 1205*ms)}, 120 * ms, false},
		"interrupted": {sim.Schedule{crash(500*ms, 1005*ms), crash(1035*ms, 1505*ms)}, (30 + 150) * ms, false},
		"unfinished":  {sim.Schedule{crash(500*ms, 1955*ms)}, 45 * ms, true},
	} {
		w := sim.New(sim.Config{Seed: 1})
		for range 3 {
			w.AddServer(func(env node.Env) node.Handler { return &replica{env: env} })
		}
		catchUps := ObserveCatchUps(w, 3, 2*time.Second)
		w.Inject(c.faults)
		require.NoError(t, w.Run(3*time.Second))
		longest, atLeast := catchUps.Longest()
		assert.Equal(t, c.want, longest, name)
		assert.Equal(t, c.atLeast, atLeast, name)
	}
}
