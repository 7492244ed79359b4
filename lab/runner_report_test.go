package lab_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// failingTests contains tests that fail deliberately. Each runs in a child process.
var failingTests = map[string]func(t *testing.T){
	"expectation": func(t *testing.T) { lab.Test(t, withTightDeadline(nil)) },
	"settings":    func(t *testing.T) { lab.Test(t, withTightDeadline(map[string]string{"check-quorum": "off"})) },
	"replicas":    func(t *testing.T) { lab.Test(t, crashingAll(divergingRaft)) },
	"peer":        func(t *testing.T) { lab.Test(t, crashingAll(needsPeer)) },
	"transfer": func(t *testing.T) {
		lab.Test(t, lab.Scenario{
			Seeds: 1, Duration: 2 * time.Second,
			Schedule: sim.Schedule{sim.Transfer{Instant: sim.At(1500 * time.Millisecond), Target: sim.Follower}},
			Expect:   []lab.Expectation{lab.LeaderStays(sim.Between(time.Second, 2*time.Second))},
		})
	},
	"panic": func(t *testing.T) {
		lab.Explore(t, lab.Scenario{Protocols: []lab.Protocol{{Name: "mine", Server: panicsAtRequests}}, Seeds: 1})
	},
	"path in panic": func(t *testing.T) {
		dir, _ := os.Getwd()
		server := func(node.Env) node.Handler { panic("cannot open " + filepath.Join(dir, "missing")) }
		lab.Test(t, lab.Scenario{Server: server, Seeds: 1, Schedule: sim.Schedule{}})
	},
	"panic in seed": func(t *testing.T) { lab.Test(t, crashingAll(panicsAtRequests)) },
	"permanent fault": func(t *testing.T) {
		p := lab.Raft
		p.Name, p.Invariants = "mine", func() lab.Invariants { return onlyFirstTerm{} }
		silence := sim.Filter{Span: sim.Between(time.Second, 0), From: sim.All, To: sim.All, Drop: 1}
		lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{p}, Seeds: 1, Schedule: sim.Schedule{silence}})
	},
	"deaf leader": func(t *testing.T) {
		paper := lab.Protocol{Name: "mine", Server: withoutCheckQuorum}
		lab.Test(t, lab.Scenario{Protocols: []lab.Protocol{paper}, Servers: 3, Seeds: 10, Set: map[string]string{"theme": "deaf"}})
	},
}

// onlyFirstTerm is an invariant that holds only while a fault prevents a second election.
type onlyFirstTerm struct{}

func (onlyFirstTerm) CheckAll() error { return nil }

func (onlyFirstTerm) Check(_ node.ID, h node.Handler) error {
	if term, leads := h.(node.Leader).Leads(); leads && term > 1 {
		return &node.Violation{Invariant: "Only First Term", Detail: "a second leader was elected"}
	}
	return nil
}

// withoutCheckQuorum creates Raft servers that have CheckQuorum disabled, and that implement
// Status but not Leads.
func withoutCheckQuorum(servers []node.ID, machine func() rsm.StateMachine, s lab.Settings) node.Factory {
	s.NoCheckQuorum = true
	return func(env node.Env) node.Handler {
		h := lab.Raft.Server(servers, machine, s)(env)
		return struct {
			node.Handler
			node.StatusReporter
		}{h, h.(node.StatusReporter)}
	}
}

func withTightDeadline(set map[string]string) lab.Scenario {
	down := sim.Between(time.Second, 2*time.Second)
	return lab.Scenario{
		Seeds: 6, Duration: 2 * time.Second, Set: set,
		Schedule: sim.Schedule{sim.Crash{Span: down, Target: sim.Leader}},
		Expect:   []lab.Expectation{lab.AnswersWithin(down, 100*time.Millisecond)},
	}
}

func crashingAll(server func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory) lab.Scenario {
	return lab.Scenario{
		Protocols: []lab.Protocol{{Name: "mine", Server: server}}, Seeds: 1, Clients: []lab.Load{{Sessions: 1, Think: 200 * time.Millisecond}},
		Schedule: sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.All}},
	}
}

// divergingRaft creates Raft servers, but applies an extra command to S3's initial state.
func divergingRaft(servers []node.ID, machine func() rsm.StateMachine, s lab.Settings) node.Factory {
	return func(env node.Env) node.Handler {
		return lab.Raft.Server(servers, func() rsm.StateMachine {
			m := machine()
			if env.ID() == 3 {
				m.Apply(rsm.Put("other", "value"))
			}
			return m
		}, s)(env)
	}
}

// needsPeer creates Raft servers that ignore clients after a restart, or if the cluster has only
// one server.
func needsPeer(servers []node.ID, machine func() rsm.StateMachine, s lab.Settings) node.Factory {
	return func(env node.Env) node.Handler {
		h := lab.Raft.Server(servers, machine, s)(env)
		if len(servers) == 1 || env.Now() > 0 {
			return ignoresClients{h}
		}
		return h
	}
}

type ignoresClients struct{ node.Handler }

func (h ignoresClients) Receive(from node.ID, m node.Message) {
	if _, isRequest := m.(rsm.Request); !isRequest {
		h.Handler.Receive(from, m)
	}
}

func panicsAtRequests(servers []node.ID, machine func() rsm.StateMachine, s lab.Settings) node.Factory {
	return func(env node.Env) node.Handler {
		return countsRequests{Handler: lab.Raft.Server(servers, machine, s)(env)}
	}
}

type countsRequests struct {
	node.Handler
	counts map[node.ID]int // left nil, so that Receive panics
}

func (h countsRequests) Receive(from node.ID, m node.Message) {
	if _, isRequest := m.(rsm.Request); isRequest {
		h.counts[from]++
	}
	h.Handler.Receive(from, m)
}

func TestFailingReport(t *testing.T) {
	if test := failingTests[subprocess.Input()]; test != nil {
		test(t)
	}
}

// reportOf runs the named entry of failingTests in a child process and returns its output.
func reportOf(t *testing.T, name string, arguments ...string) string {
	command := subprocess.Test{Name: "TestFailingReport", Input: name, Flags: arguments, Env: []string{"XDG_CACHE_HOME=" + t.TempDir()}}
	out, err := command.Run(t)
	require.Error(t, err, "%s", out)
	return out
}

func TestFailureReportFitsOnOneScreen(t *testing.T) {
	out := reportOf(t, "expectation", "-test.v")
	assert.LessOrEqual(t, strings.Count(out, "\n"), 60, out)
	assert.Regexp(t, `(?s)Expected responses within 100 ms.*All 6 seeds fail like this\. In seed 1:.*the leader, crashes\..* sends \S+ on k\d+ to S\d.*starts an election.*`+
		`is elected in term 2.*receives the response.*To watch it: .*/\^raft\$/.* -seed 1 .*All 6 seeds fail like this.*is elected in ballot`, out)
	assert.Equal(t, 2, strings.Count(out, "on failure detection"), "each protocol must have a timeline")
	assert.NotContains(t, out, " passes ")
	assert.Equal(t, 3, strings.Count(out, "--- FAIL: TestFailingReport/raft/scenario/"))
	assert.NotContains(t, out, "--- PASS")

	out = reportOf(t, "expectation", "-test.run=TestFailingReport/paxos/scenario/5")
	assert.Contains(t, out, "--- FAIL: TestFailingReport/paxos/scenario/5 ")
	assert.Regexp(t, `(?s)In seed 5:.*is elected`, out)
}

func TestReportExplainsEndedPermanentFault(t *testing.T) {
	for _, shrink := range []string{"-shrink=true", "-shrink=false"} {
		assert.Regexp(t, `(?s)Only First Term.*the permanent faults were ended.*such as LeaderCount`, reportOf(t, "permanent fault", shrink))
	}
}

// The -seed command needs no file. The -schedule command needs the artifacts, so no saved file shows it.
func TestShrunkFailurePrintsSeedCommand(t *testing.T) {
	out := reportOf(t, "panic in seed", "-seed=2")
	assert.Regexp(t, `(?s), shrunk to .*To watch it: go test [^\n]* -seed 2 -artifacts\n`, out)
	assert.NotContains(t, out, "-schedule")

	dir := t.TempDir()
	out = reportOf(t, "panic in seed", "-seed=2", "-test.artifacts", "-test.outputdir="+dir)
	commands := regexp.MustCompile(`-seed 2\n +To replay the shrunk run: go test .* -schedule '?(.*smallest.*\.json)`).FindStringSubmatch(out)
	require.NotNil(t, commands, out)
	replayed := reportOf(t, "panic in seed", "-schedule", commands[1])
	assert.Regexp(t, `(?s)nil map.*In the replay:`, replayed)
	assert.NotContains(t, replayed, "The replay ran")
	page, err := os.ReadFile(filepath.Join(dir, "_artifacts", "index.html"))
	require.NoError(t, err)
	assert.Contains(t, string(page), "-seed 2")
	assert.NotContains(t, string(page), "-schedule ")
}

// The child's home directory contains the whole repository, and thus every frame of a stack trace.
func TestSavedFilesOmitHomeDirectory(t *testing.T) {
	home, err := filepath.Abs("..")
	require.NoError(t, err)
	dir := t.TempDir()
	out, err := subprocess.Test{
		Name: "TestFailingReport", Input: "path in panic", Artifacts: dir, Env: []string{"HOME=" + home, "USERPROFILE=" + home},
	}.Run(t)
	require.Error(t, err, out)
	assert.Contains(t, out, "cannot open "+filepath.Join("~", "lab", "missing"))
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		assert.False(t, strings.Contains(string(content), home+string(filepath.Separator)), path)
		return err
	}))
}

func TestReplayReportsDifferentSettings(t *testing.T) {
	saved := filepath.Join(t.TempDir(), "replay.json")
	require.NoError(t, lab.Run(withTightDeadline(map[string]string{"check-quorum": "off"}), lab.Raft, 1).Freeze().WriteFile(saved))
	assert.Contains(t, reportOf(t, "expectation", "-schedule", saved), "The replay uses its saved settings")
	assert.NotContains(t, reportOf(t, "settings", "-schedule", saved), "settings")
}

func TestReportShowsDivergingReplicas(t *testing.T) {
	out := reportOf(t, "replicas", "-shrink=false")
	assert.Regexp(t, `Replicas Agree: S3 applied "other←value" as write number 1, but S[12] applied "k\d+←v\d+"`, out)
	assert.Regexp(t, `Logs at 0\.\d+ s \(\* = committed\):\n +entry \d`, out)
	assert.NotContains(t, out, "NoLeader")
}

func TestShrinkKeepsMinimumServersThatProtocolNeeds(t *testing.T) {
	testflags.OnlySlow(t)
	out := reportOf(t, "peer")
	assert.Contains(t, out, "shrunk to 2 servers and 1 fault")
	assert.Regexp(t, `(?s)crash.*restart.*S1 and S2 did not reply.*When substituted for your protocol, the built-in Raft passes the shrunk run\.`, out)
	assert.NotContains(t, out, "NeedsAllLinks")
}

func TestPanicReportShowsLastEvent(t *testing.T) {
	assert.Regexp(t, `(?s)panic: .*nil map.*S\d receives the request.*countsRequests.Receive +runner_report_test.go:\d+`, reportOf(t, "panic"))
}

func TestTransferIsNotReportedAsElectionTimeout(t *testing.T) {
	out := reportOf(t, "transfer")
	assert.Regexp(t, `(?s)leadership transfer to S\d.* S\d starts an election on receiving TimeoutNow`, out)
	assert.NotContains(t, out, "has not heard from a leader")
}

func TestAdviceForLeaderThatCannotReceive(t *testing.T) {
	testflags.OnlySlow(t)
	out := reportOf(t, "deaf leader")
	assert.Contains(t, out, "can send, but receives nothing")
	assert.Contains(t, out, "set NeedsAllLinks in its Guarantees")
}
