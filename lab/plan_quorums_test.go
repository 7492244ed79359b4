package lab

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
)

// With a write quorum q of five, the leader needs q servers, and an election 6-q. Service is due only if both
// are left, and no outage is a violation otherwise.
func TestWriteQuorumDecidesWhatSurvives(t *testing.T) {
	for quorum := 1; quorum <= 5; quorum++ {
		for _, down := range []string{"S1", "S1+S2", "S5", "S3+S4+S5"} {
			s := namedWith(t, "steady", fmt.Sprint("write-quorum=", quorum), "leader=S1", "clients=1", "think=100ms", "faults=crash,start=1s,target="+down)
			r := Run(s, Paxos, 1)
			require.Equal(t, linearizability.VerdictOK, r.Verdict, "%d, %s: %s", quorum, down, r.Violation)
			require.Empty(t, r.TooSlow)
			left := 4 - strings.Count(down, "+")
			canCommit, canElect := left >= quorum, left >= 6-quorum
			serves := canCommit && (canElect || !strings.HasPrefix(down, "S1"))
			assert.Equal(t, serves, r.forLiveness().AnsweredBetween(4*time.Second, r.Length), "%d, %s", quorum, down)
			assert.Equal(t, canCommit && canElect, r.Evidence().Resumed == 1, "%d, %s", quorum, down)
		}
	}
}

func TestWriteQuorumIsRefusedWithoutTheOption(t *testing.T) {
	s := namedWith(t, "steady", "write-quorum=2", "duration=500ms")
	assert.ErrorContains(t, s.Suits(Raft), "Raft does not support write-quorum")
	assert.ErrorContains(t, Run(s, Raft, 1).Err, "Raft does not support write-quorum")
	assert.NoError(t, namedWith(t, "steady", "write-quorum=majority").Suits(Raft))
}

// Each quorum is safe and live under the faults of each named scenario, with each way to read.
func TestEachWriteQuorumPasses(t *testing.T) {
	testflags.OnlySlow(t)
	reads := []string{"log", "quorum", "lease"}
	for i, named := range append(allNamed(keyValueScenarios()...), mustFind("rolling-restart")) {
		for quorum := 1; quorum <= 5; quorum++ {
			for seed := range uint64(testflags.SlowAmount(1, 12)) {
				s, err := named.With(fmt.Sprint("write-quorum=", quorum), "reads="+reads[(i+quorum+int(seed))%3])
				if err != nil {
					continue // a lease needs check-quorum
				}
				r := Run(s, Paxos, seed)
				assert.Equal(t, linearizability.VerdictOK, r.Verdict, "%s: %s", r.Command(), r.Violation)
			}
		}
	}
}
