package maelstrom_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/maelstrom/process"
	"quorumlab/programs/maelstrom"
)

func TestBroadcast(t *testing.T) {
	testflags.OnlySlow(t) // builds a node
	maelstrom.Test(t, maelstrom.Options{
		Workload: "broadcast", Bin: maelstrom.Build(t, "./testdata/node"), Args: []string{"broadcast"},
		NodeCount: 3, TimeLimit: 2 * time.Second, Rate: 10, Nemesis: []string{"partition"},
	})
}

// failing is a testing.TB that records a fatal error instead of failing the real test.
type failing struct {
	testing.TB
	text chan string
}

func (f failing) Fatal(arguments ...any) {
	f.text <- fmt.Sprint(arguments...)
	runtime.Goexit()
}

func TestFailureReportContainsShrunkRunAndSeed(t *testing.T) {
	testflags.OnlySlow(t)
	if err := process.CanTrace(); err != nil {
		t.Skip(err)
	}
	f, bin := failing{t, make(chan string, 1)}, maelstrom.Build(t, "./testdata/node")
	go func() {
		defer close(f.text)
		maelstrom.Test(f, maelstrom.Options{Workload: "echo", Bin: bin, Args: []string{"echo", "cut"}, NodeCount: 1, TimeLimit: 2 * time.Second})
	}()
	assert.Regexp(t, `(?s)shrunk to 1 node, 1 operation.*go test .*-seed 1`, <-f.text)
}
