package lab

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// With a fault for each message in the place of a random one, clients see the same at the same times.
func TestSingleMessagesGiveTheSameRun(t *testing.T) {
	for _, fault := range []string{
		"bare-quorums,probability=1",
		"stragglers,probability=0.5,anyType=true",
		"echo,probability=0.3,delay=uniform(1ms,50ms)",
		"filter,drop=0.2,delay=uniform(0s,9ms)",
		"disturbance,loss=0.1,duplication=0.2,reordering=0.2,corruption=0.1",
	} {
		s := Scenario{Clients: []Load{{Rate: 30}}, Duration: time.Second, Roam: true}
		s = s.WithFaults(parsed(t, fault+",start=1ms,end=900ms"))
		p := casPaxos("")
		random := Run(s, p, 1).Freeze()
		random.Duration = time.Second
		r := random.Run(s, p)
		candidates := newShrinker(t.Context(), random, s, r, Budget{}, nil).withSingleMessages()
		require.Len(t, candidates, 2, fault)
		exact := candidates[1]
		assert.False(t, slices.ContainsFunc(exact.Schedule, drawsMessages), fault)
		assert.Greater(t, len(r.Operations), 5, fault)
		assert.Equal(t, r.Operations, exact.Run(s, p).Operations, fault)
		assert.NotEqual(t, r.Operations, exact.with().Run(s, p).Operations, fault)
	}
}
