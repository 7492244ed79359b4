package lab_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/sim"
)

// A request that arrives before the first election makes a Paxos server stand for election, so the
// setting must hold back a script's requests as well as the other servers' timers.
func TestScriptHonoursFirstLeader(t *testing.T) {
	for id := node.ID(1); id <= 3; id++ {
		scenario := lab.Scenario{Seeds: 2, Set: map[string]string{"leader": sim.Name(id)}}
		scenario.RunScript(t, func(t *testing.T, cluster *lab.Script) {
			cluster.Put("x", "1")
			assert.Equal(t, id, cluster.Leader())
		})
	}
}
