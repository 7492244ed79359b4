package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/outfile"
	"quorumlab/internal/testing/testflags"
)

// call runs the command in this process, and returns its exit code and output.
func call(arguments ...string) (code int, out, errOut string) {
	if len(arguments) > 0 && slices.Contains([]string{"test", "maelstrom", "grade"}, arguments[0]) {
		testflags.NeverCache() // these commands build or start programs that are not embedded in this binary
	}
	var o, e bytes.Buffer
	code = run(arguments, &o, &e)
	return code, o.String(), e.String()
}

// wordsOf splits a command line at spaces, except for spaces in the path of the temporary
// directory. On Windows, that path includes the user's name.
func wordsOf(line string) []string {
	const placeholder = "\x00"
	words := strings.Fields(strings.ReplaceAll(line, os.TempDir(), placeholder))
	for i, word := range words {
		words[i] = strings.ReplaceAll(word, placeholder, os.TempDir())
	}
	return words
}

func TestBadInput(t *testing.T) {
	_, err := os.Stat("nowhere")
	none := errors.Unwrap(err).Error() // this operating system's message for a missing file
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o644))
	results := file + ".jsonl"
	require.NoError(t, os.WriteFile(results, []byte("{}\n"), 0o644))
	absent := filepath.Join(t.TempDir(), "absent.json")
	require.NoError(t, os.WriteFile(absent, []byte(`{"version":1,"faults":[{"kind":"crash","start":"1s","target":"S9"}]}`), 0o644))
	for _, c := range []struct {
		arguments string
		wants     []string // substrings that the error must contain
	}{
		{"run nowhere", []string{"scenario", `"nowhere"`, "leader-crash"}},
		{"run steady --protocol zab", []string{"protocol", `"zab"`, "one of raft, paxos"}},
		{"run steady --seed -1", []string{"--seed", `"-1"`, "integer between 0 and"}},
		{"run steady --seed 1.5", []string{"--seed", `"1.5"`, "want an integer"}},
		{"run steady --seed 18446744073709551616", []string{"--seed", "want an integer"}},
		{"run steady --sed 1", []string{"--sed", "--help"}},
		{"run steady --out " + file + "/below", []string{"--out", file}},
		{"run steady --out " + file, []string{"--out", file}},
		{"run", []string{"one scenario", "got 0"}},
		{"run swarm --seeds 0", []string{"--seeds", "0 is not positive"}},
		{"run swarm --seeds 1000000000", []string{"--seeds", "1000000000 exceeds the maximum of 10000000"}},
		{"run swarm --set crash=1ns/1ns", []string{"--set", "crash: an interval of 1ns is too short; want at least"}},
		{"run queue-swarm --set clientCrash=1ns/1ns", []string{"--set", "clientCrash: an interval of 1ns is too short"}},
		{"run swarm --seeds -5", []string{"--seeds", "-5 is not positive"}},
		{"run swarm --seeds many", []string{`--seeds: invalid value "many"; want an integer; see go run quorumlab/cmd/quorumlab run --help`}},
		{"run swarm --at soon", []string{`--at: invalid value "soon"; want a time such as 2.1s`}},
		{"shrink x --cpu-seconds few", []string{`--cpu-seconds: invalid value "few"; want a number`}},
		{"help nope", []string{`"nope" is not a command`}},
		{"completion tcsh", []string{"shell", `"tcsh"`, "bash, fish"}},
		{"run swarm --seeds 5 --out " + file, []string{"--out", file}},
		{"run swarm --seeds 5 --out x --trace", []string{"--trace", "--seeds"}},
		{"run swarm --seeds 5 --out x --at 1s", []string{"--at", "--seeds"}},
		{"run swarm --results x", []string{"--results", "--seeds"}},
		{"run swarm --for 0s", []string{"--for", "0s; want a positive"}},
		{"run swarm --set duration=100ms --for 1ns", []string{"--for", "too short"}},
		{"run swarm --set servers=9 --set duration=100ms --for 1ns --schedule " + absent, []string{"--for", "too short"}},
		{"run leader-crash/raft/7 --for 1m", []string{"--for", "link"}},
		{"run swarm --shard 1/2", []string{"--shard", "--seeds"}},
		{"run swarm --seeds 5 --shard 3/2", []string{"--shard", `"3/2"`, "I/N"}},
		{"run swarm --seeds 5 --shard 0/2", []string{"--shard", `"0/2"`}},
		{"run swarm --seeds 5 --shard half", []string{"--shard", `"half"`}},
		{"run swarm --seeds 5 --results " + results, []string{"--results", results, "line 1", "quorumlab sweep"}},
		{"run swarm --seeds 5 --results " + results + "/x", []string{"--results", results}},
		{"run swarm --trace", []string{"--trace", "--out"}},
		{"run swarm --set servers", []string{"--set", `"servers"`, "field=value"}},
		{"run swarm --set weather=3", []string{"--set", `"weather"`, "servers, clients"}},
		{"run swarm --set servers=99", []string{"--set", "servers", "15"}},
		{"run steady --schedule " + file + "x", []string{"--schedule", none}},
		{"run steady --schedule " + absent, []string{"--schedule", absent, "fault 1 (crash): target: there is no S9; there are 5 servers"}},
		{"run swarm --set servers=3 --set spares=1 --schedule " + absent, []string{"seed 1", "there is no S9; there are 4 servers"}},
		{"run swarm --set servers=3 --set spares=1 --seeds 3 --schedule " + absent, []string{"seed 1", "there is no S9"}},
		{"run steady --schedule " + file, []string{"--schedule", file, "ends in the middle"}},
		{"run steady lossy", []string{"one scenario", "got 2"}},
		{"compare nowhere", []string{"scenario", `"nowhere"`, "leader-crash"}},
		{"compare steady steady", []string{`"steady"`, "twice"}},
		{"compare steady --out " + file, []string{"--out", file}},
		{"compare --seed x", []string{"--seed", `"x"`}},
		{"explore nothing", []string{"property", `"nothing"`, "synod, "}},
		{"explore --depth 0", []string{"--depth", "at least 1"}},
		{"explore --states -1", []string{"--states", "at least 1"}},
		{"explore --walks -1", []string{"--walks"}},
		{"explore --changes -1", []string{"--changes"}},
		{"explore synod --changes 2", []string{"--changes", "--walks"}},
		{"explore synod --seed 2", []string{"--seed", "--walks"}},
		{"replay", []string{"one file", "got 0"}},
		{"replay " + file, []string{file, "ends in the middle"}},
		{"replay " + file + "x", []string{none}},
		{"replay " + absent, []string{absent, `unknown field "faults"; want a replay file`}},
		{"shrink " + results + "x", []string{none}},
		{"replay " + file + " --trace", []string{"--trace", "--out"}},
		{"shrink " + file + " " + file, []string{"one file", "got 2"}},
		{"shrink " + file, []string{file, "ends in the middle"}},
		{"shrink " + file + " --runs 0", []string{"--runs", "0; want a positive"}},
		{"shrink " + file + " --cpu-seconds NaN", []string{"--cpu-seconds", "NaN; want a positive"}},
		{"bugs nothing", []string{"bug", `"nothing"`, "vote-not-persisted"}},
		{"bugs --dir " + file, []string{"--dir", file, "not a directory"}},
		{"bugs --dir " + file + "x", []string{"--dir", none}},
		{"bugs --dir " + filepath.Dir(file), []string{"--dir", "no .patch or .diff files"}},
		{"bugs --set servers=x", []string{"--set", "servers"}},
		{"bugs --seeds 0", []string{"--seeds", "0; want a positive"}},
		{"bugs --cpu-seconds -1", []string{"--cpu-seconds", "-1; want a positive"}},
		{"bugs vote-not-persisted --out " + file, []string{"--out", file}},
		{"list all", []string{"kind", `"all"`, "scenarios, protocols"}},
		{"list facts bugs", []string{"one kind", "got 2"}},
		{"fly", []string{`"fly" is not a command; see `}},
		{"rnu", []string{`"rnu" is not a command; did you mean run? See `}},
		{"run steady --sed 7", []string{"unknown flag: --sed; did you mean --seed or --set? See ", "run --help"}},
		{"run steady --weather 7", []string{"unknown flag: --weather; see "}},
		{"run steady -seed 7", []string{"-seed: use --seed, with two hyphens"}},
		{"run steady -protocol=paxos", []string{"-protocol: use --protocol, with two hyphens"}},
		{"run swarm --set servers=five", []string{`servers: invalid value "five"; want a whole number`}},
		{"run swarm --set patient=yes", []string{`patient: invalid value "yes"; want true or false`}},
		{"run leader-crsh", []string{`scenario: "leader-crsh" is unknown; did you mean leader-crash?`}},
		{"run swarm --set sevrers=5", []string{`unknown setting "sevrers"; did you mean servers?`}},
		{"play a b", []string{"play takes one link or file, but got 2", "leader-crash/raft/7"}},
		{"serve data", []string{`serve takes no arguments, but got "data"`, "serve --help"}},
		{"run steady paxos", []string{"run takes one scenario, but got 2", "--protocol paxos"}},
		{"shrink", []string{"shrink takes one file, but got 0", "run --out"}},
	} {
		t.Run(c.arguments, func(t *testing.T) {
			code, out, complaint := call(wordsOf(c.arguments)...)
			assert.Equal(t, exitUsage, code)
			assert.Empty(t, out)
			assert.Equal(t, 1, strings.Count(complaint, "\n"), "the error must be a single line: %q", complaint)
			for _, want := range c.wants {
				assert.Contains(t, complaint, want)
			}
		})
	}
}

// TestMain lets other processes invoke the test binary as the quorumlab command. Programs
// with a planted bug run it as their bug-free control, and drills run it as their servers.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && (os.Args[1] == "control" || os.Args[1] == "serve" || os.Args[1] == "keeper") {
		main()
	}
	logEvery = time.Hour // no progress messages, however slow the machine is
	os.Exit(m.Run())
}

// resultsIn lists a directory, excluding the file in which outfile records its writes.
func resultsIn(t *testing.T, dir string) []os.DirEntry {
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	return slices.DeleteFunc(entries, func(e os.DirEntry) bool { return e.Name() == outfile.RecordName })
}
