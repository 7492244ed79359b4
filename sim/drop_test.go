package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

// threeMessages is a server. S1 sends 1, 2 and 3 to S2 when it starts.
type threeMessages struct {
	env      node.Env
	received *[]int
}

func (h threeMessages) Start() {
	for i := 1; i <= 3 && h.env.ID() == 1; i++ {
		h.env.Send(2, i)
	}
}
func (h threeMessages) Receive(_ node.ID, m node.Message) { *h.received = append(*h.received, m.(int)) }
func (threeMessages) Timeout(node.Timer)                  {}
func (threeMessages) Synced(node.Sync, error)             {}

func TestDrop(t *testing.T) {
	drop := func(at time.Duration, nth int) Drop { return Drop{At(at), "S1", "S2", nth} }
	for name, c := range map[string]struct {
		faults Schedule
		want   []int
	}{
		"the oldest":        {Schedule{drop(5*ms, 0)}, []int{2, 3}},
		"the second":        {Schedule{drop(5*ms, 2)}, []int{1, 3}},
		"twice":             {Schedule{drop(5*ms, 2), drop(6*ms, 2)}, []int{1}},
		"no fourth":         {Schedule{drop(5*ms, 4)}, []int{1, 2, 3}},
		"too late":          {Schedule{drop(11*ms, 1)}, []int{1, 2, 3}},
		"the other way":     {Schedule{Drop{At(5 * ms), "S2", "S1", 0}}, []int{1, 2, 3}},
		"on a clogged link": {Schedule{Clog{Span: Between(ms, 30*ms), From: "S1", To: "S2"}, drop(20*ms, 2)}, []int{1, 3}},
		"in the inbox":      {Schedule{Pause{Span: Between(ms, 30*ms), Target: "S2"}, drop(20*ms, 2)}, []int{1, 2, 3}},
	} {
		var received []int
		w := New(Config{Network: Network{Latency: Constant(10 * ms)}})
		for range 2 {
			w.AddServer(func(env node.Env) node.Handler { return threeMessages{env, &received} })
		}
		w.Inject(c.faults)
		require.NoError(t, w.Run(time.Second))
		assert.Equal(t, c.want, received, name)
		assert.Equal(t, 3-len(c.want), w.Stats().MessagesDropped, name)
	}
}
