//go:build broken

package naive_test

import (
	"testing"

	"quorumlab/lab"

	"quorumlab/examples/naive"
	"quorumlab/node"
	_ "quorumlab/report" // enables the figures for -artifacts
	"quorumlab/rsm"
)

func TestNaive(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Servers: 3,
		Server: func(env node.Env) node.Handler {
			return naive.New(env, []node.ID{1, 2, 3}, rsm.NewKeyValue())
		},
	})
}
