package trace_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/trace"
	"quorumlab/trace/tracetest"
)

func TestImpossibleStates(t *testing.T) {
	for _, c := range []struct {
		p          trace.Protocol
		state, why string
	}{
		{trace.Raft, "cluster n=3;log server=1 term=5 entries=(1,5)", "only S1 reached"},
		{trace.Raft, raftLogs("term=3", "13", "23", "1"), "Log Matching"},
		{trace.Raft, raftLogs("term=3", "12", "112", "1"), "term 2 begins at index 2 on S1"},
		{trace.Raft, raftLogs("term=3", "12", "12", "13"), "Leader Completeness"},
		{trace.Raft, raftLogs("term=9", "12", "13", "14"), "Leader Completeness"},
		{trace.Raft, typed("term=1 vote=1 entries=(1)", "term=1 vote=2", "term=1 vote=none"), "give no server a majority"},
		{trace.Raft, typed("term=2 vote=2", "term=1", "term=1"), "S2 was no candidate"},
		{trace.Raft, typed("term=2 vote=2 entries=(1)", "term=2 vote=2", "term=1"), "its own log was more up-to-date"},
		{trace.Paxos, "cluster n=3;log server=1 entries=(3.1:A)", "only S1 promised"},
		{trace.Paxos, typed("promised=1.1 entries=(2.1:A)", "entries=()", "entries=()"), "but promised only 1.1"},
		{trace.Paxos, typed("entries=(1.1:A)", "entries=(1.1:B)", "entries=()"), "one value in each slot"},
		{trace.Paxos, typed("entries=(1.1:A)", "entries=(1.1:A)", "entries=(2.3:B)"), "P2b"},
		{trace.Paxos, typed("promised=none", "promised=2.3 entries=(1.1:A)", "entries=(2.3:B)"), "P2c"},
		{trace.Paxos, typed("entries=(1.1:A)", "entries=(2.2:B)", "entries=(3.3:C)"), "slot 1 has A, B and C"},
		{trace.Paxos, typed("entries=(5.1:A)", "entries=(5.1:A)", "entries=(6.3:B)", "entries=(7.4:C)", "entries=()"), "slot 1 has A, B and C"},
	} {
		w, _ := worldAfter(t, c.p, c.state)
		_, err := w.Do("find leader")
		assert.ErrorContains(t, err, c.why, c.state)

		w, results := worldAfter(t, c.p, c.state+";timeout server=2;deliver;timeout server=3;deliver")
		assert.Equal(t, 1, strings.Count(results, "WARNING the typed state is impossible"), results)
		assert.Contains(t, results, c.why)
		assert.NotContains(t, results, "VIOLATION")
		assert.Contains(t, w.View().Impossible, c.why)
	}
}

func TestTheProtocolIsNotBlamed(t *testing.T) {
	for _, c := range []struct {
		p                 trace.Protocol
		commands, warning string
	}{
		{trace.Raft, typed("term=2 entries=(2)", "term=2", "term=1") + ";timeout server=3;deliver", "with term= and vote="},
		{trace.Raft, "cluster;timeout server=1;deliver;log server=2 entries=()", "replaced a disk"},
		{trace.Paxos, typed("entries=(3.1:A)", "entries=()", "entries=()") + ";timeout server=2;deliver only=(2,3);request server=2;deliver only=(2,3)", "with promised="},
		{trace.Paxos, "cluster;log server=1 term=3 entries=()", "term has no effect"},
		{trace.Paxos, "cluster;cut servers=(4)", "there is no S4"},
	} {
		w, results := worldAfter(t, c.p, c.commands)
		assert.Regexp(t, "WARNING .*"+c.warning, results)
		assert.NoError(t, w.Broken())
	}
}

func TestAStateCanBeCorrected(t *testing.T) {
	w, _ := worldAfter(t, trace.Raft, raftLogs("term=3", "13", "23", "1")+";log server=2 term=3 entries=(1,3)")
	answer, err := w.Do("find leader")
	require.NoError(t, err)
	assert.Contains(t, answer, "yes: S1 or S2 can")
	assert.Empty(t, w.View().Impossible)
}

// savedBy05 has the results of release 0.5, which had no warnings.
const savedBy05 = `cluster n=3
----
ok

log server=1 term=3 entries=(1.1:A)
----
ok

log server=2 entries=(1.1:B)
----
  VIOLATION One Value per Ballot: server 2: 1=2/1@1.1 is accepted; another value was, in the same slot and ballot
`

func TestSavedTraceWithAnImpossibleState(t *testing.T) {
	script, err := trace.Parse(savedBy05)
	require.NoError(t, err)
	w := trace.New(trace.Paxos)
	require.NoError(t, script.Run(w))
	assert.Equal(t, savedBy05, script.String())
	assert.False(t, w.Matches("  S2 became leader\n"))
	assert.False(t, w.Matches("  WARNING another one\n"))

	folder := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(folder, "saved"), []byte(savedBy05), 0o644))
	tracetest.Run(t, trace.Paxos, folder)
}
