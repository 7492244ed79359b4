package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/docs"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/tools/maelstrom/process"
)

// The command lines from Maelstrom's guide and from the challenges must be accepted, and
// fail only because the node binary does not exist.
func TestMaelstromAcceptsUpstreamCommandLines(t *testing.T) {
	for _, flags := range []string{
		"-w echo --nodes n1 --time-limit 10 --log-stderr",
		"-w unique-ids --time-limit 30 --rate 1000 --node-count 3 --availability total --nemesis partition",
		"-w broadcast --time-limit 20 --rate 100 --node-count 25 --topology tree4 --latency 100 --latency-dist exponential",
		"-w lin-kv --node-count 3 --concurrency 10n --rate 0 --nemesis partition,kill,pause --nemesis-interval 3 --test-count 5",
		"-w txn-list-append -n a -n b --key-count 3 --max-txn-length 2 --max-writes-per-key 8 --log-net-send --log-net-recv",
		"-w txn-rw-register --concurrency 2n --consistency-models read-committed --availability total –-nemesis partition",
	} {
		code, _, complaint := call(strings.Fields("maelstrom test --bin ./missing " + flags)...)
		assert.Equal(t, exitUsage, code, flags)
		assert.Equal(t, "quorumlab: --bin: ./missing does not exist\n", complaint, flags)
	}
	_, _, complaint := call("maelstrom", "test", "–-nemesis", "fire")
	assert.Contains(t, complaint, `--nemesis: unknown value "fire"`)
}

func TestMaelstromNodesFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "nodes")
	require.NoError(t, os.WriteFile(file, []byte("\ufeffleft\r\nn1\r\n"), 0o644))
	for flags, want := range map[string]string{
		"":                     "./missing does not exist", // the file replaces the default nodes
		"--nodes left":         `--nodes: invalid node name "left"`,
		"--nodes-file missing": "--nodes-file: open missing",
	} {
		code, _, complaint := call(append([]string{"maelstrom", "test", "--bin", "./missing", "--nodes-file", file}, strings.Fields(flags)...)...)
		assert.Equal(t, exitUsage, code, flags)
		assert.Contains(t, complaint, want, flags)
	}
}

// TestMaelstromPage runs the commands in docs/tools/maelstrom.md, and compares their output
// with the page. The page omits the numbers that depend on the Python version.
func TestMaelstromPage(t *testing.T) {
	testflags.OnlySlow(t)
	_, noPython := exec.LookPath("python3")
	if err := errors.Join(noPython, process.CanTrace()); err != nil {
		t.Skip(err)
	}
	clone := root(t)
	pages, err := docs.Pages(clone)
	require.NoError(t, err)
	page := pages[slices.IndexFunc(pages, func(p docs.Page) bool { return p.Path == "docs/tools/maelstrom.md" })]
	commands, outputs := page.Commands(commandPrefix), page.Code("text")
	require.NotEmpty(t, commands)
	require.Len(t, outputs, len(commands))

	t.Chdir(t.TempDir())
	require.NoError(t, os.Symlink(filepath.Join(clone, "programs"), "programs"))
	for i, c := range commands {
		code, out, complaint := call(append(c.Words, "--shrink", "1h")...) // allow enough time to finish shrinking on a busy machine
		require.Equal(t, c.Exit, code, "%s%s", out, complaint)
		for part := range strings.SplitSeq(outputs[i].Text, "…\n") {
			assert.Contains(t, out, part, "%s:%d", page.Path, outputs[i].Line)
		}
	}
}
