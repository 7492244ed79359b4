package trace_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/trace"
)

// faultyServer calls receive for every message, and rearms its timer without a delay whenever the
// timer fires.
type faultyServer struct {
	env     node.Env
	receive func(node.Env)
}

func (s faultyServer) Start()                        {}
func (s faultyServer) Receive(node.ID, node.Message) { s.receive(s.env) }
func (s faultyServer) Timeout(t node.Timer)          { s.env.SetTimer(t, 0) }
func (s faultyServer) Synced(node.Sync, error)       {}

// faultyProtocol returns a protocol of faultyServers. Its invariant check returns violation once a
// server has received a message.
func faultyProtocol(receive func(node.Env), violation error) trace.Protocol {
	return trace.Protocol{Cluster: func([]node.ID, map[string]string) (trace.Cluster, error) {
		var err error
		return trace.Cluster{
			Server: func(env node.Env) node.Handler {
				return faultyServer{env, func(env node.Env) {
					err = violation
					receive(env)
				}}
			},
			Called: func(node.ID, node.Handler) error { return err },
		}, nil
	}}
}

func TestComparisonWithSavedViolations(t *testing.T) {
	violation := &node.Violation{Invariant: "Log Matching", Detail: "new wording"}
	idle := func(node.Env) {}
	for name, c := range map[string]struct {
		p               trace.Protocol
		matches, differ []string
	}{
		"invariant": {
			faultyProtocol(idle, violation),
			[]string{"  VIOLATION Log Matching: new wording", "  VIOLATION Log Matching: old: wording"},
			[]string{
				"ok",
				"  VIOLATION Election Safety: new wording",
				"  VIOLATION Log: new wording",
				"  VIOLATION Log Matching Too: new wording",
				"  WARNING Log Matching: new wording",
				"  VIOLATION Log Matching: new wording\n  VIOLATION Log Matching: new wording",
			},
		},
		"assertion": {
			faultyProtocol(func(node.Env) { panic(violation) }, nil),
			[]string{"  VIOLATION server 1: Log Matching: old wording"},
			[]string{"  VIOLATION server 2: Log Matching: new wording", "  VIOLATION server 1: Election Safety: new wording"},
		},
		"other output": {
			faultyProtocol(func(env node.Env) { env.Note(node.Mark("a note")) }, violation),
			[]string{"  VIOLATION Log Matching: old wording\n  S1 a note"},
			[]string{
				"  VIOLATION Log Matching: new wording",
				"  VIOLATION Log Matching: new wording\n  S1 another note",
				"  S1 a note\n  VIOLATION Log Matching: new wording",
			},
		},
		"plain error": {
			faultyProtocol(idle, errors.New("bad: one")),
			[]string{"  VIOLATION bad: one"},
			[]string{"  VIOLATION bad: two"},
		},
		"panic": {
			faultyProtocol(func(node.Env) { panic("one") }, nil),
			[]string{"  VIOLATION server 1: panic: one"},
			[]string{"  VIOLATION server 1: panic: two"},
		},
		"endless loop": {
			faultyProtocol(func(env node.Env) { env.SetTimer(0, 0) }, nil),
			[]string{"  VIOLATION server 1 makes no end of syncs and timers without a delay"},
			[]string{"ok", "  VIOLATION server 2 makes no end of syncs and timers without a delay", "  VIOLATION server 1: panic: one"},
		},
		"no violation": {
			faultyProtocol(idle, nil),
			[]string{"ok"},
			[]string{"  VIOLATION Log Matching: new wording", "  WARNING anything"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, results := worldAfter(t, c.p, "cluster;request server=1")
			for _, saved := range c.matches {
				assert.True(t, w.Matches(saved+"\n"), "saved:\n%s\ngot:\n%s", saved, results)
			}
			for _, saved := range c.differ {
				assert.False(t, w.Matches(saved+"\n"), "saved:\n%s\ngot:\n%s", saved, results)
			}
		})
	}
}

func TestComparisonWithSavedWarnings(t *testing.T) {
	// These warnings differ from the current ones only in their wording.
	const (
		impossible = "  WARNING the typed state is impossible: S1 and S2 both have an entry of term 2 at index 2, but differ at index 1. " +
			"The rule: two logs with an entry of the same index and term are the same up to there (Log Matching, Raft §5.3)\n"
		unchecked = "  WARNING the invariants are no longer checked, because the typed state breaks one: " +
			"Log Matching: server 2: entry 2:2.2 at index 2, or what precedes it, differs from another log's entry of that term\n"
	)
	w, _ := worldAfter(t, trace.Raft, "cluster;log server=1 term=2 entries=(1,2);log server=2 term=2 entries=(2,2)")
	require.Len(t, w.Warnings(), 2)
	assert.True(t, w.Matches(impossible+unchecked))

	for name, saved := range map[string]string{
		"no warnings":       "ok\n",
		"missing warning":   impossible,
		"extra warning":     impossible + unchecked + impossible,
		"other order":       unchecked + impossible,
		"other invariant":   impossible + strings.Replace(unchecked, "Log Matching", "Election Safety", 1),
		"no invariant":      impossible + impossible,
		"extra note":        impossible + unchecked + "  S2 became leader of term 3\n",
		"note, not warning": "  S2 became leader of term 3\n" + unchecked,
	} {
		assert.False(t, w.Matches(saved), name)
	}
}

// Running a script must keep the saved wording of a violation, unless a different invariant is now
// violated.
func TestRunKeepsOldWording(t *testing.T) {
	const text = "cluster\n----\nok\n\nrequest server=1\n----\n  VIOLATION %s\n"
	p := faultyProtocol(func(node.Env) {}, &node.Violation{Invariant: "Agreement", Detail: "new wording"})
	for saved, want := range map[string]string{
		"Agreement: old wording": "Agreement: old wording",
		"Validity: old wording":  "Agreement: new wording",
	} {
		script, err := trace.Parse(fmt.Sprintf(text, saved))
		require.NoError(t, err)
		require.NoError(t, script.Run(trace.New(p)))
		assert.Equal(t, fmt.Sprintf(text, want), script.String())
	}
}

func TestSavedFindResultWithDifferentDetailsDoesNotMatch(t *testing.T) {
	const paxosLogs = "cluster n=3;log server=1 promised=3.1 entries=(3.1:A);log server=3 promised=2.3 entries=(2.3:B)"
	raftState := raftLogs("term=2", "12", "12", "1")
	for _, c := range []struct {
		protocol                     trace.Protocol
		state, question, word, other string
	}{
		{trace.Paxos, paxosLogs, "slot=1", "yes: A or", "yes: X or"},
		{trace.Paxos, paxosLogs, "slot=1", "  yes: B", "  yes: Y"},
		{trace.Paxos, paxosLogs, "slot=1", "slot 1", "slot 2"},
		{trace.Paxos, paxosLogs, "slot=1 chosen=A", "A can", "B can"},
		{trace.Paxos, paxosLogs, "slot=1 lost=A", "be lost", "be chosen"},
		{trace.Raft, raftState, "leader", "S1 or S2", "S1 or S3"},
		{trace.Raft, raftState, "leader=1", "S1 can", "S2 can"},
		{trace.Raft, raftState, "index=2", "from term 2", "from term 3"},
	} {
		w, _ := worldAfter(t, c.protocol, c.state)
		results, err := w.Do("find " + c.question)
		require.NoError(t, err)
		assert.True(t, w.Matches(results), results)
		assert.False(t, w.Matches(strings.ReplaceAll(results, c.word, c.other)), "%s in\n%s", c.other, results)
	}
}
