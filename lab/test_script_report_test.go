package lab_test

import (
	"testing"
	"time"

	"quorumlab/lab"

	"github.com/stretchr/testify/assert"

	"quorumlab/sim"
)

// named is a test with a name and a folder, like testing.T.
type named struct {
	told
	dir string
}

func (n *named) Name() string        { return "TestMine/deep" }
func (n *named) ArtifactDir() string { return n.dir }

// TestScriptTells: a failure report has everything that is needed to see what went wrong.
func TestScriptTells(t *testing.T) {
	heard := &named{dir: t.TempDir()}
	s := lab.NewScript(heard, lab.Backup, 2)
	s.Put("x", "1")
	s.Cut("S1")
	s.Wait(time.Second)
	for range 4 { // some of whom ask the one, and some the other
		s.TryPut("x", "2")
		s.TryGet("x")
	}
	s.Inject(sim.Disturbance{Target: "S1", Loss: 1})
	s.Heal()
	for range 4 {
		s.TryGet("x")
	}
	report := heard.end()
	for _, want := range []string{
		"Linearizability: ", "In the script", "is partitioned from S", `sends write("2") on x`,
		"quorumlab/lab -run '^TestMine$/^deep$' -artifacts",
	} {
		assert.Contains(t, report, want)
	}
}
