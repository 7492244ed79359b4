package trace_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/trace"
)

var settingsOf = map[string][]string{"raft": {"", "skipnoop"}, "paxos": {"", ""}}

// The find command must not report a reachable state as impossible when some servers or fields are omitted,
// after it has filled in the omitted values, or after any subsequent steps.
func TestFindAcceptsPartiallySpecifiedReachableState(t *testing.T) {
	for _, p := range []trace.Protocol{trace.Raft, trace.Paxos} {
		for seed := range testflags.Amount(6, testflags.SlowAmount(60, 2000)) {
			r := rand.New(rand.NewPCG(uint64(seed), 4))
			setting := settingsOf[p.Name][seed%2]
			servers := 3 + seed%3
			run := randomRun(t, p, r, servers, setting)
			whole := run.initialState(func(pledge string) string {
				return strings.Join(strings.Fields(pledge + " ")[:r.IntN(len(strings.Fields(pledge))+1)], " ")
			})
			commands := strings.Split(withSetting(whole, setting), ";")
			state := commands[0] + ";" + strings.Join(slices.DeleteFunc(commands[1:], func(string) bool { return r.IntN(5) < 2 }), ";")
			state = strings.TrimSuffix(state, ";")

			answer := ask(t, p, state, "leader") + ask(t, p, state, "index=1")
			require.NotContains(t, answer, "did not reproduce", state)
			if _, assumed, ok := strings.Cut(answer, "assumed: "); ok {
				assumed, _, _ = strings.Cut(assumed, "\n")
				require.NotContains(t, ask(t, p, state+";"+assumed, "leader"), "assumed", state)
			}
			if p.Name == "raft" {
				require.NotRegexp(t, "^no", ask(t, p, state, "logs"), state)
			}
			w, _ := worldAfter(t, p, state)
			for _, command := range strings.Split(randomRun(t, p, r, servers, setting).commands, ";")[1:] {
				results, _ := w.Do(command) // some commands are invalid in this state
				require.NotRegexp(t, "WARNING|VIOLATION", results, state)
			}
		}
	}
}

// The find command receives the disk contents from the middle of a run, without the in-flight messages. It must
// not report any outcome that occurs later in the run as impossible.
func TestFindNeverRulesOutObservedOutcomes(t *testing.T) {
	for _, p := range []trace.Protocol{trace.Raft, trace.Paxos} {
		counts := make(map[string]int)
		for seed := range testflags.Amount(8, testflags.SlowAmount(200, 2000)) {
			r := rand.New(rand.NewPCG(uint64(seed), 5))
			setting := settingsOf[p.Name][seed%2]
			run := randomRun(t, p, r, 3+seed%3, setting)
			state := withSetting(run.initialState(func(pledge string) string { return pledge }), setting)
			if seed%4 >= 2 { // crash the last candidate, which may hold the only copy of a value
				stop := fmt.Sprintf("stop server=%d", run.candidate)
				run.try("%s", stop)
				state += ";" + stop
			}
			for _, question := range run.future(r) {
				answer := ask(t, p, state, question)
				first, _, _ := strings.Cut(answer, "\n")
				verdict, _, _ := strings.Cut(first, ":")
				if _, late, found := strings.Cut(answer, "\n  a late message "); found {
					verdict, first = map[bool]string{true: "yes", false: "unknown"}[strings.HasPrefix(late, "could")], "late message"
				}
				assert.NotEqual(t, "no", verdict, "%s;find %s\n%s\n%s", state, question, answer, run.commands)
				assert.NotContains(t, answer, "did not reproduce", "%s;find %s", state, question)
				counts[verdict]++
				counts["all"]++
				counts["late"] += strings.Count(first, "late message")
			}
		}
		t.Log(p.Name, counts)
		assert.LessOrEqual(t, 20*counts["unknown"], counts["all"])
	}
}

// future continues the run, starting with its in-flight messages. It returns the find queries that the
// continuation proves to be true.
func (run *realRun) future(r *rand.Rand) (questions []string) {
	var before [][]string
	for _, h := range run.handlers {
		_, entries := diskOf(h)
		before = append(before, entries)
	}
	elected := false
	run.watch = func(id node.ID, h node.Handler, hasWon bool) {
		if hasWon && !elected {
			elected = true
			questions = append(questions, fmt.Sprintf("leader=%d", id))
		}
		for index := 1; index <= int(h.(node.StatusReporter).Status().Committed); index++ {
			questions = append(questions, decisionQuestions(h, index, before)...)
		}
	}
	run.deliverSome(r, 12)
	for range r.IntN(3) {
		run.try("request server=%d value=%c", 1+r.IntN(len(run.handlers)), 'A'+r.IntN(6))
	}
	for range r.IntN(3) {
		run.elect(r)
	}
	if _, isRaft := run.handlers[0].(*raft.Server); isRaft {
		var logs []string
		for _, h := range run.handlers {
			_, entries := diskOf(h)
			logs = append(logs, "-"+strings.Join(entries, "-"))
		}
		questions = append(questions, "logs=("+strings.Join(logs, ",")+")")
	}
	run.try("deliver")
	slices.Sort(questions)
	return slices.Compact(questions)
}

// decisionQuestions returns find queries that ask whether h's decided value at index can be committed, and whether
// the competing values in before can be lost.
func decisionQuestions(h node.Handler, index int, before [][]string) (questions []string) {
	var decided string
	switch s := h.(type) {
	case *raft.Server:
		decided = fmt.Sprint(s.Entry(raft.Index(index)).Term)
	case *paxos.Server:
		decided = (string(s.At(paxos.Slot(index)).Request.Command) + "N")[:1]
	}
	name := "new"
	for _, entries := range before {
		if index > len(entries) || entries[index-1] == "-" {
			continue
		}
		held := entries[index-1][strings.Index(entries[index-1], ":")+1:]
		if held == decided {
			name = held
		} else {
			questions = append(questions, fmt.Sprintf("index=%d lost=%s", index, held))
		}
	}
	return append(questions, fmt.Sprintf("index=%d committed=%s", index, name))
}
