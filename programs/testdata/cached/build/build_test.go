package build

import (
	"testing"
	"time"

	"quorumlab/programs/maelstrom"
)

func TestEcho(t *testing.T) {
	maelstrom.Test(t, maelstrom.Options{Workload: "echo", Bin: maelstrom.Build(t, "../cmd/echo"), NodeCount: 1, TimeLimit: time.Second})
}
