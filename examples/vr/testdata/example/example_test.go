package example

import (
	"testing"

	"quorumlab/examples/vr"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
)

// The example of package lab's comment. It is here because only the slow checks should run it.
func TestMine(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Servers:    3,
		Guarantees: lab.Guarantees{NoDisk: true},
		Server: func(env node.Env) node.Handler {
			return vr.New(env, []node.ID{1, 2, 3}, rsm.NewKeyValue())
		},
	})
}
