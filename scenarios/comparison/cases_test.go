package comparison

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/text/digits"
	"quorumlab/lab"
)

// An unknown case must be rejected, rather than measured with the parameters of another case.
func TestUnknownCasesAreRejected(t *testing.T) {
	for _, a := range Aspects() {
		for _, which := range []string{"8 at a time", "3 s away", "RTT 1 s", "leader crash, RTT 20 ms", "0 sessions"} {
			_, err := Run(t.Context(), Options{Aspects: []Aspect{small(t, a.Name, 1, which)}})
			assert.ErrorContains(t, err, which, a.Name)
		}
	}
}

func TestDistanceCaseAcceptsCustomRoundTripTime(t *testing.T) {
	measured, err := measureDistance(lab.Raft, trial{which: "RTT 7.5 ms", seed: 1})
	require.NoError(t, err)
	assert.Equal(t, 7.5, measured["round trip to a majority"])
}

// When a distant leader crashes, some of its responses are still in flight, so the outage starts
// after the crash.
func TestFailoverOutageEqualsResponseGap(t *testing.T) {
	for seed := range uint64(5) {
		at := trial{which: crashFar, seed: seed}
		measured, err := measureFailOver(lab.Raft, at)
		require.NoError(t, err)

		watch := watchCrash(seed)
		o, err := crashBench(crashCases[crashFar], cause{}, watch).run(lab.Raft, at)
		require.NoError(t, err)
		var longest time.Duration
		times := responses(o)
		for i, next := range times[1:] {
			longest = max(longest, next-times[i])
		}
		assert.Equal(t, digits.Milliseconds(longest), measured["outage"])

		sum := 0.0
		for _, part := range outageParts {
			sum += measured[string(part)]
		}
		assert.InDelta(t, measured["outage"], sum, 1e-6)
		assert.Zero(t, measured["unassigned"])
		assert.InEpsilon(t, 200, measured["successful election"], 0.1, "a round trip for the pre-vote, and one for the vote")
	}
}
