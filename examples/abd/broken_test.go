//go:build broken

package abd_test

import (
	"testing"

	"quorumlab/lab"
	_ "quorumlab/report" // enables HTML failure reports with -artifacts
)

// TestHasty is expected to fail, because a read returns an older value than a previous read.
func TestHasty(t *testing.T) { lab.Test(t, slow(hasty)) }

// TestHastyInFewSteps uses the model checker to find a short schedule that exposes the same bug.
func TestHastyInFewSteps(t *testing.T) {
	lab.Explore(t, lab.Scenario{Server: hasty, Workload: workload, Guarantees: lab.Guarantees{NoLeader: true, SafetyOnly: true}})
}
