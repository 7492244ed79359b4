package comparison_test

import (
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/naive"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

func shortScenario(protocols ...lab.Protocol) lab.Scenario {
	cut := sim.Partition{Span: sim.Between(time.Second, 3*time.Second), Side: sim.Leader}
	return lab.Scenario{Name: "s", Seeds: 1, Duration: 4 * time.Second, Protocols: protocols, Schedule: sim.Schedule{cut}}
}

var naiveProtocol = lab.Protocol{
	Name:       "naive",
	Guarantees: lab.Guarantees{NoLeader: true},
	Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler { return naive.New(env, servers, machine()) }
	},
}

const secondaryFigures = "s-distribution s-throughput s-leaders s-replication s-messages "

// entryPoints lists tests that a user might write, each with patterns for the text and figures that the
// results page must show for it.
var entryPoints = []struct {
	name, text, figures string
	run                 func(t *testing.T)
}{
	{
		"pass", `Quorumlab checks passed.*CSV.*raft: passed.*paxos: passed.*Expectations: .*1 ?s.*linearizable.*Replay.*Client history.*Porcupine`, `s-latency (s-sequence\S* )+` + secondaryFigures,
		func(t *testing.T) {
			s := shortScenario()
			s.Expect = []lab.Expectation{lab.AnswersWithin(sim.Between(2*time.Second, 3*time.Second), time.Second)}
			lab.Test(t, s)
		},
	},
	{
		"violation", `failed.*backup: failed.*shrunk to.*To reproduce it: go test`,
		`smallest/\S+-violation (smallest/\S+-sequence\S* )+smallest/\S+-throughput smallest/\S+-leaders smallest/\S+-messages `,
		func(t *testing.T) { lab.Test(t, shortScenario(lab.Backup)) },
	},
	{
		"unknown", `no verdict.*raft: no verdict`, `s-latency s-sequence ` + secondaryFigures,
		func(t *testing.T) {
			s := shortScenario(lab.Raft)
			s.Schedule = sim.Schedule{sim.Filter{Span: sim.Between(time.Second, 2*time.Second), Types: "vote", Drop: 1}}
			lab.Test(t, s)
		},
	},
	{
		"expected", `expected violation occurred.*naive: expected violation.*Linearizability`, `\S+-violation (\S+-sequence\S* )+`,
		func(t *testing.T) {
			lab.Explore(t, lab.Scenario{Protocols: []lab.Protocol{naiveProtocol}, WantViolation: "Linearizability"})
		},
	},
	{
		"assertion", `failed.*raft: passed.*paxos: failed.*an assertion.*Script steps`, `s-paxos-1-sequence `,
		func(t *testing.T) {
			lab.Scenario{Name: "s"}.RunScript(t, func(t *testing.T, cluster *lab.Script) {
				t.Parallel()
				cluster.Put("x", "1")
				assert.NotContains(t, t.Name(), "paxos")
			})
		},
	},
	{
		"timeout", `failed.*raft: failed.*no response.*To reproduce it: go test`, `(\S+-sequence\S* )+`,
		func(t *testing.T) {
			cluster := lab.NewScript(t, lab.Raft, 3)
			cluster.Put("x", "1")
			cluster.Crash("S1+S2")
			cluster.Put("x", "2")
		},
	},
	{
		"scripts", `Quorumlab checks passed.*1 of 2.*raft: passed.*apple.*2 of 2.*paxos: passed.*cherry`, `(\S+-sequence )+`,
		func(t *testing.T) {
			lab.NewScript(t, lab.Raft, 3).Put("x", "apple")
			lab.NewQueueScript(t, lab.Paxos, 3).Queue("fruit").Publish("cherry")
		},
	},
	{
		"study", `failed.*an assertion.*Raft: no violation found.*Client retry timeout.*confidence.*CSV`, `\S*gap\S* `,
		func(t *testing.T) {
			comparison.Test(t, comparison.Study{Scenario: shortScenario().WithSeeds(6), Measure: []comparison.Measure{comparison.LongestGap}})
			t.Fail()
		},
	},
	{
		"estimate", `failed.*after the call at.*→ +\d+\s+assert.Negative.*last step: .*of Raft → \d`, `\S*gap\S* `,
		func(t *testing.T) {
			results := comparison.Test(t, comparison.Study{Scenario: shortScenario().WithSeeds(6), Measure: []comparison.Measure{comparison.LongestGap}})
			assert.Negative(t, results.At(lab.Raft, comparison.LongestGap).Value)
		},
	},
	{
		"brokenStudy", `failed.*backup: failed.*Linearizability.*Replay`, `\S+-violation .*`,
		func(t *testing.T) {
			comparison.Test(t, comparison.Study{Scenario: shortScenario().WithSeeds(3), Protocols: []lab.Protocol{lab.Backup}})
		},
	},
}

// This test lives here because importing every entry point from any other package's tests would force a recompilation.
func TestResultsOfEachEntryPoint(t *testing.T) {
	for _, c := range entryPoints {
		t.Run(c.name, func(t *testing.T) {
			if subprocess.IsChild() {
				c.run(t)
				return
			}
			testflags.OnlySlow(t)
			dir := t.TempDir()
			cmd := subprocess.Test{Artifacts: dir, Flags: []string{"-test.v"}, Env: []string{"QUORUMLAB_SLOW="}}
			output, err := cmd.Run(t)
			passes := strings.HasPrefix(c.text, "Quorumlab checks passed") || strings.HasPrefix(c.text, "expected violation")
			assert.Equal(t, passes, err == nil, output)
			otherMentions := strings.Count(output, "=== ARTIFACTS") + strings.Count(output, "To replay the shrunk run")
			assert.Equal(t, 1, strings.Count(output, dir)-otherMentions, output)

			page, err := os.ReadFile(filepath.Join(dir, "_artifacts", "index.html"))
			require.NoError(t, err, output)
			sections := strings.Split(string(page), "<h2>")[1:]
			require.Len(t, sections, 1)
			text := html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(sections[0], ""))
			assert.Regexp(t, "(?s)^"+t.Name()+" "+c.text, text)
			figures := ""
			for _, match := range regexp.MustCompile(`src="[^"]*/\d+/([^"]*)\.svg"`).FindAllStringSubmatch(sections[0], -1) {
				figures += match[1] + " "
			}
			assert.Regexp(t, "^"+c.figures+"$", figures)
		})
	}
}
