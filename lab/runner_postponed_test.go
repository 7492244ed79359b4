package lab

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/consensus/applyorder"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// batchServer collects the first batchSize requests, and applies them in the reverse order. Later
// requests are applied immediately.
type batchServer struct {
	env       node.Env
	executor  *rsm.Executor
	batch     []rsm.Request
	misleads  bool // whether it reports the order of arrival to lab, instead of the true order
	isFlushed bool
}

// batchSize is large enough that a brief search cannot try every order of a batch.
const batchSize = 7

func (s *batchServer) Start()                  {}
func (s *batchServer) Timeout(node.Timer)      {}
func (s *batchServer) Synced(node.Sync, error) {}

func (s *batchServer) Receive(from node.ID, m node.Message) {
	entry, isNew := s.executor.Submit(from, m.(rsm.Request), 1)
	switch {
	case !isNew:
	case s.isFlushed:
		s.executor.Apply(entry)
	default:
		s.batch = append(s.batch, entry)
		if len(s.batch) == batchSize {
			s.flush()
		}
	}
}

func (s *batchServer) flush() {
	s.isFlushed = true
	for i := range s.batch {
		s.executor.Apply(s.batch[len(s.batch)-1-i])
	}
	if cursor := applyorder.NewCursor(s.env); s.misleads && cursor != nil {
		for _, r := range s.batch {
			cursor.Applied(applyorder.Request{Client: uint64(r.Client), Sequence: r.Sequence})
		}
	}
}

// garbledJobList responds to each pop with a job that nobody pushed.
type garbledJobList struct{ jobList }

func (l *garbledJobList) Apply(command []byte) []byte {
	response := l.jobList.Apply(command)
	if string(command) == "pop" {
		return []byte("garbled")
	}
	return response
}

// batchScenario returns a scenario with batchSize concurrent pushes, followed by pops that reveal
// their order. The server's behaviour in each seed is one of these:
//
//   - "easy": it is correct, and reports the true order.
//   - "hard": it is correct, but reports a wrong order, so that the checker needs a long search.
//   - "hard bug": it garbles the pops, which only a long search can prove.
//   - "panic": it fails immediately.
//
// With the prefix "unordered ", the server does not report any order.
func batchScenario(behaviours ...string) Scenario {
	w := jobListWorkload()
	w.Model = linearizability.Own("job list", "", specifyJobList, nil)
	w.Client = func() Operations {
		return func(_ *rand.Rand, number int) Invocation {
			if number > batchSize {
				return Invocation{Command: []byte("pop")}
			}
			return Invocation{Command: fmt.Append(nil, "push job-number-", number)}
		}
	}
	p := Protocol{Name: "batch", Server: func(_ []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		return func(env node.Env) node.Handler {
			m, behaviour := machine(), behaviours[max(settings.SnapshotEvery, 1)-1]
			behaviour, isUnordered := strings.CutPrefix(behaviour, "unordered ")
			if isUnordered {
				env = struct{ node.Env }{env}
			}
			switch behaviour {
			case "hard bug":
				m = new(garbledJobList)
			case "panic":
				panic("planted")
			}
			return &batchServer{env: env, executor: rsm.NewExecutor(env, m), misleads: behaviour == "hard"}
		}
	}}
	var calls []Call
	for i := range 2 * batchSize {
		calls = append(calls, Call{At: time.Duration(500+max(i+1-batchSize, 0)*20) * time.Millisecond})
	}
	s := Scenario{Workload: w, Protocols: []Protocol{p}, Seeds: len(behaviours)}
	s.Vary = func(seed uint64) Scenario {
		varied := Scenario{
			Workload: w, Servers: 1, Clients: []Load{{Calls: calls}},
			Schedule: sim.Schedule{}, Duration: time.Second, SafetyOnly: true,
		}
		varied.Settings.SnapshotEvery = 1 + int(seed-1)%len(behaviours) // only to identify the seed
		return varied
	}
	return s
}

func TestBriefSearchIsRecordedInsteadOfPassing(t *testing.T) {
	for behaviour, want := range map[string]linearizability.Verdict{
		"easy": linearizability.VerdictOK, "hard": linearizability.VerdictOK, "hard bug": linearizability.VerdictViolation,
		"unordered hard bug": linearizability.VerdictViolation,
	} {
		s := batchScenario(behaviour)
		s.brief = new(briefSearch)
		r := Run(s, s.Protocols[0], 1)
		require.NoError(t, r.Err)
		assert.Equal(t, behaviour != "easy", s.brief.mustRepeat(r), behaviour)
		assert.Equal(t, want, Run(r.Scenario, s.Protocols[0], 1).Verdict, "%s: a rerun must search in full", behaviour)
	}
}

func TestShrinkerSearchesInFullIfTheFailureNeedsIt(t *testing.T) {
	testflags.OnlySlow(t)
	for behaviour, isBrief := range map[string]bool{"unordered hard bug": false, "hard bug": true, "panic": true} {
		s := batchScenario(behaviour)
		r := Run(s, s.Protocols[0], 1)
		require.NotEmpty(t, r.Violation, behaviour)
		assert.Equal(t, isBrief, briefSearchFor(r.Freeze(), s, r) != nil, behaviour)
	}
}

func TestPostponedSeeds(t *testing.T) {
	testflags.OnlySlow(t)
	const skipped = "Skipped 1 seed that would be slow to check"
	for name, c := range map[string]struct {
		behaviours, flags []string
		want, absent      string
	}{
		"passes":             {[]string{"hard", "easy", "hard"}, nil, `3 seeds.*\nPASS`, skipped},
		"fails":              {[]string{"easy", "hard bug", "easy"}, nil, `1 of 3 seeds fails.*--- FAIL`, skipped},
		"fails-fast":         {[]string{"hard", "hard bug"}, []string{"-test.failfast"}, `Linearizability.*--- FAIL`, skipped},
		"another-seed-fails": {[]string{"hard bug", "panic"}, nil, skipped + `.*planted`, "Linearizability"},
		"unordered-passes":   {[]string{"unordered hard", "easy"}, nil, `2 seeds.*\nPASS`, skipped},
		"unordered-rare":     {[]string{"easy", "unordered hard bug", "easy"}, nil, `Linearizability.*1 of 3 seeds fails`, skipped},
		"unordered":          {[]string{"unordered hard bug", "panic"}, nil, skipped + `.*planted`, "Linearizability"},
		"unordered-parallel": {[]string{"unordered hard bug", "panic"}, []string{"-test.parallel=4"}, skipped + `.*planted`, "Linearizability"},
		"seeds":              {[]string{"hard bug", "panic"}, []string{"-seeds=2"}, `Linearizability`, skipped},
		"seed-passes":        {[]string{"hard bug", "hard"}, []string{"-seed=2"}, `1 seed.*\nPASS`, skipped},
		"seed-fails":         {[]string{"hard", "hard bug"}, []string{"-seed=2"}, `Linearizability.*In seed 2:`, skipped},
		"for":                {[]string{"hard", "panic"}, []string{"-for=1m"}, `10 additional seeds passed and 10 failed`, "no verdict"},
	} {
		t.Run(name, func(t *testing.T) {
			if subprocess.IsChild() {
				Test(t, batchScenario(c.behaviours...))
				return
			}
			out := runChild(t, append(c.flags, "-shrink=false")...)
			assert.Regexp(t, "(?s)"+c.want, out)
			assert.NotContains(t, out, c.absent)
			assert.NotContains(t, out, "disagrees with the Model")
		})
	}
}

func TestExpectedViolationIsSearchedInFull(t *testing.T) {
	testflags.OnlySlow(t)
	t.Run("unordered", func(t *testing.T) {
		s := batchScenario("unordered hard bug")
		s.WantViolation = linearizable
		Test(t, s)
	})
	var machines atomic.Int64
	s := batchScenario("hard bug")
	s.WantViolation = linearizable
	s.Workload.Machine = func() rsm.StateMachine { // Vary's workload has the machines that the runs use
		machines.Add(1)
		return new(garbledJobList)
	}
	t.Run("test", func(t *testing.T) { Test(t, s) })
	require.Less(t, machines.Load(), int64(10), "the machine must not be checked")
}

// A custom server need not use the workload's machine as the comparison with the model does.
func TestMachineDoesNotDecidePostponedSeedOfCustomServer(t *testing.T) {
	testflags.OnlySlow(t)
	s := batchScenario("hard")
	s.Workload.Machine = func() rsm.StateMachine { return new(garbledJobList) } // the runs use Vary's workload
	Test(t, s)
}

func TestShardedServerIsNotComparedAcrossKeys(t *testing.T) {
	testflags.OnlySlow(t)
	w := jobListWorkload()
	w.Model = linearizability.Own("job list", "", specifyJobList, nil)
	next := w.Client()
	w.Client = func() Operations {
		return func(r *rand.Rand, number int) Invocation {
			i := next(r, number)
			i.Key = fmt.Sprint(r.IntN(2))
			return i
		}
	}
	require.True(t, (&machineReporter{comparesWithModel: true}).isFaulty(w), "a single copy mixes up the keys")
	require.False(t, (&machineReporter{comparesWithModel: true, mayBeSharded: true}).isFaulty(w))
}

// A bug in the machine affects every seed and protocol.
func TestFaultyMachineEndsTest(t *testing.T) {
	testflags.OnlySlow(t)
	const finding, skipped = "garbledJobList disagrees with the Model", "Skipped the remaining seeds"
	results := filepath.Join(t.TempDir(), "results.jsonl")
	easy := Scenario{Workload: jobListWorkload(), Seeds: 4, Clients: []Load{{Sessions: 1, Think: 20 * time.Millisecond}}}
	easy.Workload.Model = linearizability.Own("job list", "", specifyJobList, nil)
	hard := batchScenario("easy", "easy").Vary(1)
	hard.Protocols, hard.Seeds = []Protocol{Raft, Paxos}, 2
	for name, c := range map[string]struct {
		scenario     Scenario
		flags        []string
		want, absent string
	}{
		"violation": {easy, nil, skipped + `.*Seed 1 fails with this state machine:\s+Linearizability`, "paxos|Skipping runs"},
		"undecided": {hard, nil, `seed 1: no verdict.*` + skipped, "paxos"},
		"hard-seed": {hard, []string{"-seed=1"}, `raft.*In seed 1:.*paxos.*In seed 1:`, "no verdict"},
		"seed":      {easy, []string{"-seed=2"}, `raft.*In seed 2:.*paxos.*In seed 2:`, skipped},
		"results":   {easy, []string{"-results", results}, `All 4 seeds fail with.*All 4 seeds fail with`, skipped},
	} {
		t.Run(name, func(t *testing.T) {
			if subprocess.IsChild() {
				c.scenario.Workload.Machine = func() rsm.StateMachine { return new(garbledJobList) }
				Test(t, c.scenario)
				return
			}
			out := runChild(t, append(c.flags, "-shrink=false")...)
			assert.Equal(t, 1, strings.Count(out, finding), out)
			assert.Regexp(t, "(?s)"+finding+".*--- FAIL", out)
			assert.Regexp(t, "(?s)"+c.want, out)
			assert.NotRegexp(t, c.absent, out)
			if name == "results" {
				saved, err := os.ReadFile(results)
				require.NoError(t, err)
				assert.Equal(t, 8, strings.Count(string(saved), `"verdict":"violation"`), "%s", saved)
			}
		})
	}
}
