// Package script tests a node that maelstrom.Build did not produce, like a script in another language.
package script

import (
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"quorumlab/programs/maelstrom"
)

func TestEcho(t *testing.T) {
	node := filepath.Join(t.TempDir(), "node.exe")
	if out, err := exec.Command("go", "build", "-o", node, "../cmd/echo").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	maelstrom.Test(t, maelstrom.Options{Workload: "echo", Bin: node, NodeCount: 1, TimeLimit: time.Second})
}
