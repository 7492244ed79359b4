//go:build whatif

package textbookpaxos

import (
	"testing"

	"quorumlab/lab"
	_ "quorumlab/report" // draws the sequence diagram of a failure
)

// TestTextbook reports whether a change to the protocol violates safety, or only liveness.
func TestTextbook(t *testing.T) {
	// A change may break one of the paper's rules and still be correct, so report broken rules without failing.
	p := Protocol.WithAdvisoryRules()

	// Safety has a separate search, because a liveness failure would end a combined search early.
	isSafe := t.Run("safety", func(t *testing.T) {
		lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{p}, SafetyOnly: true})
	})
	if !isSafe {
		return
	}
	t.Run("liveness", func(t *testing.T) {
		lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{p}})
	})
}
