package kafkaload

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/simulation/draws"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/workload"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// This test bypasses consensus, so it can exercise the compacted topic for far longer than a swarm
// run does.
func TestCompactionAgreesWithReference(t *testing.T) {
	dropped := map[string]int{}
	for seed := range uint64(testflags.Amount(6, 100)) {
		env := &stubEnv{r: rand.New(rand.NewPCG(seed, 0))}
		ctx := workload.Context{Servers: []node.ID{1}, Now: env.Now, Rand: func(string) *rand.Rand { return env.r }}
		d := Swarm().Driver(ctx).(*driver)
		users := []*tableUser{newTableUser(d.newClient(env, 1, "C1")), newTableUser(d.newClient(env, 2, "C2"))}
		machine := mq.New()
		naive := newReference()
		now := time.Duration(0)
		for step := range 1500 {
			now += draws.Pick(env.r, 0, 10*time.Millisecond, 50*time.Millisecond)
			u := draws.Pick(env.r, users...)
			u.step()
			for u.session.Busy() {
				command := machine.Stamp(env.request.Command, 1, now)
				response := machine.Apply(command)
				require.NoError(t, naive.Apply(command, response), "seed %d, step %d", seed, step)
				u.Receive(1, rsm.Reply{Client: env.request.Client, Sequence: env.request.Sequence, Status: rsm.OK, Result: response})
			}
			if env.r.IntN(20) == 0 {
				require.NoError(t, machine.Restore(machine.Snapshot()))
			}
		}
		countDropped(naive.log(table), dropped)
	}
	for _, kind := range []string{"value", "tombstone", "aborted record", "marker"} {
		assert.Positive(t, dropped[kind], "no %s was dropped", kind)
	}
}

func countDropped(l *log, counts map[string]int) {
	if l == nil {
		return
	}
	for _, k := range l.records {
		switch {
		case !k.dropped:
		case k.aborted():
			counts["aborted record"]++
		case k.Value == nil:
			counts["tombstone"]++
		default:
			counts["value"]++
		}
	}
	for _, e := range l.entries {
		if e.batch == nil && e.dropped {
			counts["marker"]++
		}
	}
}
