package trace_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/scenarios/explore"
	"quorumlab/trace"
)

// realRun is a random run with many leaders and lost messages.
type realRun struct {
	world     *trace.World
	commands  string
	handlers  []node.Handler
	candidate int                                           // the candidate in the latest election
	watch     func(id node.ID, h node.Handler, hasWon bool) // called after each server step
}

func randomRun(t *testing.T, p trace.Protocol, r *rand.Rand, servers int, setting string) *realRun {
	run := &realRun{commands: fmt.Sprintf("cluster n=%d %s", servers, setting), handlers: make([]node.Handler, servers)}
	leads := make(map[node.ID]bool)
	watched := p
	watched.Cluster = func(members []node.ID, settings map[string]string) (trace.Cluster, error) {
		c, err := p.Cluster(members, settings)
		c.Called = func(id node.ID, h node.Handler) error {
			run.handlers[id-1] = h
			led := leads[id]
			leads[id] = h.(node.StatusReporter).Status().Role == node.LeaderRole
			if run.watch != nil {
				run.watch(id, h, leads[id] && !led)
			}
			return nil
		}
		return c, err
	}
	run.world, _ = worldAfter(t, watched, run.commands)
	for range 1 + r.IntN(8) {
		run.elect(r)
	}
	return run
}

// try executes and records a command, or ignores it if it is invalid in the current state.
func (run *realRun) try(format string, arguments ...any) {
	command := fmt.Sprintf(format, arguments...)
	if _, err := run.world.Do(command); err == nil {
		run.commands += ";" + command
	}
}

// elect makes a random server start an election and receive requests, and delivers some of the resulting messages.
func (run *realRun) elect(r *rand.Rand) {
	servers := len(run.handlers)
	order := r.Perm(servers)
	c := order[0] + 1
	run.candidate = c
	run.try("%s", []string{"drop", "wait ms=500"}[r.IntN(2)])
	run.try("timeout server=%d", c)
	for _, v := range order[1 : servers/2+1] {
		run.deliverNewest(c, v+1)
		run.deliverNewest(v+1, c)
	}
	for range r.IntN(3) {
		run.try("request server=%d value=%c", c, 'A'+r.IntN(6))
	}
	run.deliverSome(r, r.IntN(1+r.IntN(8*servers)))
	run.try("crash server=%d", r.IntN(2*servers))
}

func (run *realRun) deliverNewest(from, to int) {
	others := func(m trace.Message) bool { return int(m.From) != from || int(m.To) != to }
	run.try("deliver from=%d to=%d nth=%d", from, to, len(slices.DeleteFunc(run.world.Messages(), others)))
}

func (run *realRun) deliverSome(r *rand.Rand, count int) {
	for ; count > 0 && len(run.world.Messages()) > 0; count-- {
		messages := run.world.Messages()
		m := messages[r.IntN(len(messages))]
		run.try("deliver from=%d to=%d nth=%d", m.From, m.To, 1+r.IntN(4)/3)
	}
}

// diskOf returns a server's persistent state as arguments for the log command: its term and vote (Raft) or its
// promise (Paxos), and its entries.
func diskOf(h node.Handler) (pledge string, entries []string) {
	if s, ok := h.(*raft.Server); ok {
		for i := range s.LastIndex() {
			entries = append(entries, fmt.Sprint(s.Entry(i+1).Term))
		}
		return fmt.Sprintf("term=%d vote=%d", s.Term(), s.State().VotedFor), entries
	}
	s := h.(*paxos.Server)
	for i := range s.Last() {
		p := s.At(i + 1)
		text := fmt.Sprintf("%v:%.1s", p.Ballot, string(p.Request.Command)+"N")
		if p.Ballot == 0 {
			text = "-"
		}
		entries = append(entries, text)
	}
	return fmt.Sprintf("promised=%v", s.Promised()), entries
}

func (run *realRun) initialState(edit func(pledge string) string) string {
	var disks []string
	for _, h := range run.handlers {
		pledge, entries := diskOf(h)
		disks = append(disks, edit(pledge)+" entries=("+strings.Join(entries, ",")+")")
	}
	return clusterWithLogs(disks...)
}

// For a state taken from a real run, find must not report the state as impossible, and the real servers must
// reproduce every plan. The result must be the same with and without the terms and votes.
func TestFindOnReachableStates(t *testing.T) {
	settings := map[string][]string{"raft": {"", "skipnoop", "", "prevote", "checkquorum"}, "paxos": {"", "keepleader", "", "askfirst", ""}}
	for _, p := range []trace.Protocol{trace.Raft, trace.Paxos} {
		for seed := range testflags.Amount(1, testflags.SlowAmount(15, 200)) {
			r := rand.New(rand.NewPCG(uint64(seed), 1))
			setting := settings[p.Name][seed%5]
			run := randomRun(t, p, r, 3+seed%3, setting)
			states := []string{
				withSetting(run.initialState(func(pledge string) string { return pledge }), setting),
				withSetting(run.initialState(func(pledge string) string { return strings.Fields(pledge)[0] }), setting),
				withSetting(run.initialState(func(string) string { return "" }), setting),
			}
			for _, question := range []string{"leader", fmt.Sprintf("index=%d", 1+r.IntN(3))} {
				answer := ask(t, p, run.commands, question)
				require.NotContains(t, answer, "did not reproduce", run.commands)
				var summaries []string
				for _, state := range states {
					answer := ask(t, p, state, question)
					require.NotRegexp(t, "^unknown|did not reproduce", answer, state)
					summaries = append(summaries, strings.Split(answer, "\n")[0])
				}
				require.Len(t, slices.Compact(summaries), 1, states[0])
			}
			if p.Name == "raft" && setting != "prevote" {
				answer := ask(t, p, states[0], "logs")
				require.Regexp(t, "^yes", answer, states[0])
			}
		}
	}
}

// An arbitrary state must either be rejected as impossible, or be one that find can analyse. In both cases,
// subsequent steps must not cause a violation.
func TestFindOnArbitraryStates(t *testing.T) {
	states, givenUp := testflags.Amount(4, testflags.SlowAmount(80, 2000)), 0
	for seed := range states {
		r := rand.New(rand.NewPCG(uint64(seed), 3))
		p := []trace.Protocol{trace.Raft, trace.Paxos}[seed%2]
		disks := make([]string, 2+r.IntN(4))
		for i := range disks {
			disks[i] = inventDisk(p, r, len(disks))
		}
		state := clusterWithLogs(disks...) + []string{"", "", ";stop server=1"}[r.IntN(3)]
		w, _ := worldAfter(t, p, state+";state")
		if w.View().Impossible == "" {
			answers := ask(t, p, state, "leader") + ask(t, p, state, "index=1")
			switch {
			case len(disks) == 2 && strings.Contains(state, "stop"): // with no majority of servers available, find may be unable to tell what was decided earlier
			case strings.Contains(answers, "  unknown"):
				require.Contains(t, answers, "the search cannot determine whether the proposer", state)
				givenUp++
			}
		}
		for _, command := range strings.Split(randomRun(t, p, r, len(disks), "").commands, ";")[1:] {
			_, _ = w.Do(command) // some commands are invalid in this state
		}
		require.NoError(t, w.Broken(), state)
	}
	t.Log("the search gave up on", givenUp, "states")
	assert.LessOrEqual(t, 200*givenUp, states)
}

func inventDisk(p trace.Protocol, r *rand.Rand, servers int) string {
	var entries []string
	term := 1
	for range r.IntN(3) {
		term += r.IntN(2)
		entry := fmt.Sprint(term)
		if p.Name == "paxos" {
			entry += fmt.Sprintf(".%d:%c", 1+r.IntN(servers), 'A'+r.IntN(2))
		}
		entries = append(entries, entry)
	}
	term += r.IntN(3)
	pledges := []string{"", fmt.Sprintf("promised=%d.%d", term, 1+r.IntN(servers))}
	if p.Name == "raft" {
		pledges = []string{"", fmt.Sprintf("term=%d", term), fmt.Sprintf("term=%d vote=%d", term, r.IntN(servers+1))}
	}
	return pledges[r.IntN(len(pledges))] + " entries=(" + strings.Join(entries, ",") + ")"
}

// observer is an explore.Judge that inspects each server step and never reports a violation.
type observer func(id node.ID, h node.Handler)

func (observer) Sent(explore.Letter) error { return nil }

func (w observer) Called(id node.ID, h node.Handler) error {
	w(id, h)
	return nil
}

// For a single election, the results of find must match an exhaustive search over all message orders.
func TestFindMatchesExhaustiveSearch(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range []trace.Protocol{trace.Raft, trace.Paxos} {
		for seed := range testflags.SlowAmount[uint64](2, 30) {
			run := randomRun(t, p, rand.New(rand.NewPCG(seed, 2)), 3, "")
			state := run.initialState(func(string) string { return map[string]string{"raft": "term=20", "paxos": "promised=20.1"}[p.Name] })
			var found []string
			for _, question := range []string{"leader", "index=1", "index=2", "index=3"} {
				w, _ := worldAfter(t, p, state+";find elections=1 "+question)
				for _, yes := range w.View().Runs {
					subject, _, _ := strings.Cut(yes.Shows, " can ")
					found = append(found, question+": "+strings.NewReplacer("the entry from term ", "", " entry", "", " value", "").Replace(subject))
				}
			}
			require.ElementsMatch(t, everyOutcome(t, p, run), found, state)
		}
	}
}

// everyOutcome returns every server that can become leader, and the values that it could commit at the first
// three indexes.
func everyOutcome(t *testing.T, p trace.Protocol, run *realRun) (outcomes []string) {
	cluster, err := p.Cluster([]node.ID{1, 2, 3}, nil)
	require.NoError(t, err)
	var seen sync.Map
	note := observer(func(id node.ID, h node.Handler) {
		status := h.(node.StatusReporter).Status()
		if status.Role != node.LeaderRole {
			return
		}
		seen.Store(fmt.Sprintf("leader: S%d", id), true)
		for index := uint64(1); index <= 3; index++ {
			value := "a new"
			if index <= status.Last {
				e := h.(node.LogReporter).LogEntry(index)
				if e.Command != "" {
					value = map[string]string{"raft": fmt.Sprint(e.Term), "paxos": e.Command}[p.Name]
				}
			}
			seen.Store(fmt.Sprintf("index=%d: %s", index, value), true)
		}
	})
	system := explore.System{Timeouts: 1, Judge: func() explore.Judge { return note }}
	for _, h := range run.handlers {
		system.Machines = append(system.Machines, func(env node.Env) node.Handler {
			assert.NoError(t, copyDisk(env, h))
			return cluster.Server(env)
		})
	}
	report := explore.Search(system, explore.Bounds{})
	require.NoError(t, report.Failure)
	require.True(t, report.Exhausted)
	for outcome := range seen.Range {
		outcomes = append(outcomes, outcome.(string))
	}
	return outcomes
}

// copyDisk writes h's entries to env's disk, with term 20 (Raft) or promise 20.1 (Paxos).
func copyDisk(env node.Env, h node.Handler) error {
	_, entries := diskOf(h)
	s, ok := h.(*paxos.Server)
	if !ok {
		return trace.Raft.WriteLog(env, 20, entries)
	}
	var accepted []paxos.Proposal
	for i, text := range entries {
		if _, value, ok := strings.Cut(text, ":"); ok {
			p := s.At(paxos.Slot(i + 1))
			p.Request = rsm.Request{Client: 1, Sequence: 1, Command: []byte(value)}
			accepted = append(accepted, p)
		}
	}
	return paxos.WriteLogAndPromise(env, 20_001, 0, accepted...)
}
