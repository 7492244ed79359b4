package vr_test

import (
	"strings"
	"testing"

	"quorumlab/examples/vr"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/conformance"
)

// protocol describes Viewstamped Replication and its guarantees to package lab.
var protocol = lab.Protocol{
	Name: "vr", Family: "Viewstamped Replication", Title: "Viewstamped Replication (Liskov and Cowling 2012)",
	Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return vr.New(env, servers, machine()) }
	},
	Guarantees: lab.Guarantees{NoDisk: true},
}

func TestConformance(t *testing.T) {
	onlySlow(t) // runs 140 seeds
	conformance.Test(t, protocol)
}

// TestPowerCut checks that the NoDisk declaration is necessary. Without it, the power-cut part
// crashes all servers simultaneously, and the cluster never recovers.
func TestPowerCut(t *testing.T) {
	onlySlow(t)
	undeclared := protocol
	undeclared.Guarantees = lab.Guarantees{}
	for _, part := range conformance.Parts() {
		part.Seeds = 1
		if part.Name == "power-cut" {
			if wrong := part.Grade(undeclared).Wrong; !strings.Contains(wrong, "Liveness") {
				t.Errorf("%s without NoDisk: got %q, want a liveness violation", part.Name, wrong)
			}
		}
		if wrong := part.Grade(protocol).Wrong; wrong != "" {
			t.Errorf("%s: %s", part.Name, wrong)
		}
	}
}

func TestSwarm(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Servers: 3,
		Server: func(env node.Env) node.Handler {
			return vr.New(env, []node.ID{1, 2, 3}, rsm.NewKeyValue())
		},
		Guarantees: lab.Guarantees{NoDisk: true},
	}.WithSeeds(seeds(3, 50)))
}
