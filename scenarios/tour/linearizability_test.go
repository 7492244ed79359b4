package tour_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	_ "quorumlab/report" // enables figures
)

func TestStaleRead(t *testing.T) {
	scenario := lab.Scenario{Name: "stale-read", Title: "An isolated follower returns a stale value"}
	scenario.Set = map[string]string{"reads": "local", "leader": "S1"}
	scenario.WantViolation = "Linearizability"
	scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
		cluster.Put("x", "1")
		cluster.WaitForSameState()
		cluster.Cut("S3")
		cluster.Put("x", "2")
		require.Equal(t, "1", cluster.Client(3).Get("x"))
	})
}
