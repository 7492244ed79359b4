package lab_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// The crash fixes which servers the followers are, and some of them are removed later.
func TestCaughtUpByIgnoresRemovedServersUnlessNamed(t *testing.T) {
	for target, want := range map[sim.Target]linearizability.Verdict{
		sim.Followers: linearizability.VerdictOK,
		sim.All:       linearizability.VerdictOK,
		"S5":          linearizability.VerdictViolation,
	} {
		s := lab.Scenario{
			Servers:  5,
			Duration: 6 * time.Second,
			Clients:  []lab.Load{{Rate: 20}},
			Schedule: sim.Schedule{
				sim.Crash{Span: sim.Between(time.Second, 1500*time.Millisecond), Target: sim.Leader},
				sim.Membership{Instant: sim.At(2500 * time.Millisecond), Members: "S1+S2+S3"},
			},
			Expect: []lab.Expectation{lab.CaughtUpBy(5*time.Second, target)},
		}
		r := lab.Run(s, lab.Raft, 1)
		assert.Equal(t, want, r.Verdict, "%s: %s %v", target, r.Violation, r.Err)
	}
}
