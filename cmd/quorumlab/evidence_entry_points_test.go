package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

// The evidence tests pass the same scenarios to every entry point. They are in this package
// because no other package can call both the library and the commands.

// entryPoint is one way to run a scenario. Its test function runs the scenario's first
// protocol, and fails the test unless the protocol passes.
type entryPoint struct {
	name string
	test func(t *testing.T, s lab.Scenario)
	// isCommand marks a command-line entry point, which supports only the built-in protocols.
	isCommand bool
}

var entryPoints = []entryPoint{
	{name: "Test", test: lab.Test},
	{name: "Explore", test: lab.Explore},
	{name: "Script", test: playScript},
	{name: "Study", test: runStudy},
	{name: "RunSeeds", test: runSweep},
	{name: "merge", test: mergeShards},
	{name: "run", test: viaRunCommand(), isCommand: true},
	{name: "run-json", test: viaRunCommand("--json"), isCommand: true},
	{name: "run-seeds", test: viaRunCommand("--seeds", "2"), isCommand: true},
	{name: "run-seeds-json", test: viaRunCommand("--seeds", "2", "--json"), isCommand: true},
}

// lightScenario returns a scenario with a low request rate that runs long enough to recover
// from faults injected in its first two seconds.
func lightScenario(p lab.Protocol, faults ...sim.Fault) lab.Scenario {
	return lab.Scenario{
		Protocols: []lab.Protocol{p}, Clients: []lab.Load{{Rate: 10}}, Duration: 7 * time.Second, Seeds: 3,
		Faults: func(*rand.Rand, int) sim.Schedule { return faults },
	}
}

// playScript writes and reads before the faults start, waits for them to pass, and then
// attempts another write.
func playScript(t *testing.T, s lab.Scenario) {
	cluster := s.Script(t)
	cluster.Put("x", "1")
	cluster.Get("x")
	cluster.Wait(12 * time.Second)
	cluster.TryPut("x", "2")
}

func runStudy(t *testing.T, s lab.Scenario) {
	results, err := comparison.Study{Scenario: s, Measure: []comparison.Measure{comparison.Availability}, Seeds: cmp.Or(s.Seeds, 20)}.Run(t.Context())
	require.NoError(t, err)
	// The rest of the text names fields too, so it would hide a field that is silently ignored.
	t.Log(regexp.MustCompile(`\w+\shad\sno\seffect`).FindAllString(results.String(), -1))
}

func runSweep(t *testing.T, s lab.Scenario) {
	sweep := lab.RunSeeds(t.Context(), s, s.Protocols[0], 1, 2, nil)
	for _, failure := range sweep.Failures {
		t.Log(failure.Violation, failure.Error)
	}
	t.Log(sweep.Verdict(), sweep.Judgement)
	require.Equal(t, linearizability.VerdictOK, sweep.Verdict())
}

func mergeShards(t *testing.T, s lab.Scenario) {
	command := []string{"merge"}
	for shard := 1; shard <= 2; shard++ {
		path := filepath.Join(t.TempDir(), "part.jsonl")
		batch := lab.Batch{First: 1, Count: 2, Shard: shard, Shards: 2, Results: path, Program: "test"}
		_, err := lab.RunBatch(t.Context(), s, s.Protocols[0], batch, nil)
		require.NoError(t, err)
		command = append(command, path)
	}
	requirePass(t, command...)
}

// viaRunCommand returns an entry point that passes a scenario's faults to the run command.
func viaRunCommand(flags ...string) func(*testing.T, lab.Scenario) {
	return func(t *testing.T, s lab.Scenario) {
		s = s.WithDefaults()
		text, err := json.Marshal(s.Faults(nil, s.Servers))
		require.NoError(t, err)
		path := filepath.Join(t.TempDir(), "faults.json")
		require.NoError(t, os.WriteFile(path, text, 0o644))
		command := []string{"run", "steady", "--protocol", s.Protocols[0].Name, "--schedule", path, "--set", fmt.Sprint("servers=", s.Servers)}
		command = append(command, "--set", fmt.Sprint("duration=", s.Duration))
		if s.AllowNoEvidence {
			command = append(command, "--allow-no-evidence")
		}
		requirePass(t, append(command, flags...)...)
	}
}

func requirePass(t *testing.T, command ...string) {
	if code, out, complaint := call(command...); code != exitOK {
		t.Fatalf("exit code %d: %s%s", code, out, complaint)
	}
}

// usableBy returns s without the fields that the entry point rejects.
func usableBy(entry entryPoint, s lab.Scenario) lab.Scenario {
	if entry.name == "Script" || entry.name == "Explore" {
		s.Clients = nil
		s.Duration = 0
	}
	switch {
	case entry.name == "Script":
		s.Seeds = 0
	case entry.name == "Explore" && len(s.Faults(nil, 3)) == 0:
		s.Faults = nil
	}
	return s
}

// subtestResult is the outcome of a subtest that ran in a child process.
type subtestResult struct {
	passed bool
	output string // joined into a single line
}

// runInSubprocess runs the subtests in a child process, so that they can fail without failing
// the caller, and returns their results. In the child process, it does not return.
func runInSubprocess(t *testing.T, subtests map[string]func(*testing.T)) map[string]subtestResult {
	if subprocess.IsChild() {
		for _, name := range slices.Sorted(maps.Keys(subtests)) {
			passed := t.Run(name, subtests[name])
			fmt.Printf("\nend of %s: %v\n", name, passed)
		}
		t.SkipNow()
	}
	// Run the subtests serially, because -v would otherwise interleave their output.
	child := subprocess.Test{Flags: []string{"-test.v", "-test.parallel=1", "-quorumlab.shrink=false"}, Env: []string{"XDG_CACHE_HOME=" + t.TempDir()}}
	out, _ := child.Run(t) // ignore the error, because the child fails whenever a subtest does
	headings := regexp.MustCompile(`(?m)^=== .*$`)
	results := make(map[string]subtestResult)
	begin := 0
	for _, at := range regexp.MustCompile(`\nend of (\S+): (true|false)\n`).FindAllStringSubmatchIndex(out, -1) {
		output := headings.ReplaceAllString(out[begin:at[0]], "")
		results[out[at[2]:at[3]]] = subtestResult{out[at[4]:at[5]] == "true", strings.Join(strings.Fields(output), " ")}
		begin = at[1]
	}
	require.Equal(t, len(subtests), len(results), "%s", out[begin:])
	return results
}
