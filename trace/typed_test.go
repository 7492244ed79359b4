package trace_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/trace"
)

func TestImpossibleStates(t *testing.T) {
	for _, c := range []struct {
		p          trace.Protocol
		state, why string
	}{
		{trace.Raft, clusterWithLogs("term=5 entries=(1,5)", "term=0", "term=0"), "only S1 reached"},
		{trace.Raft, "cluster n=5;log server=1 entries=(1,3);log server=2 entries=(2,3)", "Log Matching"},
		{trace.Raft, raftLogs("term=3", "13", "23", "1"), "Log Matching"},
		{trace.Raft, raftLogs("term=3", "12", "112", "1"), "term 2 begins at index 2 on S1"},
		{trace.Raft, raftLogs("term=3", "12", "12", "13"), "Leader Completeness"},
		{trace.Raft, raftLogs("term=9", "12", "13", "14"), "Leader Completeness"},
		{trace.Raft, clusterWithLogs("term=1 vote=1 entries=(1)", "term=1 vote=2", "term=1 vote=none"), "no server can have won a majority"},
		{trace.Raft, clusterWithLogs("term=2 vote=2", "term=1", "term=1"), "S2 was not a candidate"},
		{trace.Raft, clusterWithLogs("term=2 vote=2 entries=(1)", "term=2 vote=2", "term=1"), "its own log was more up-to-date"},
		{trace.Paxos, clusterWithLogs("entries=(3.1:A)", "promised=none", "promised=2"), "only S1 promised"},
		{trace.Paxos, "cluster n=5;log server=1 entries=(1:A);log server=2 entries=(1:A);log server=3 entries=(1:A);log server=4 entries=(2:B)", "P2b"},
		{trace.Paxos, clusterWithLogs("promised=1.1 entries=(2.1:A)", "entries=()", "entries=()"), "but promised only 1.1"},
		{trace.Paxos, clusterWithLogs("entries=(1.1:A)", "entries=(1.1:B)", "entries=()"), "at most one value per slot"},
		{trace.Paxos, clusterWithLogs("entries=(1.1:A)", "entries=(1.1:A)", "entries=(2.3:B)"), "P2b"},
		{trace.Paxos, clusterWithLogs("promised=none", "promised=2.3 entries=(1.1:A)", "entries=(2.3:B)"), "P2c"},
		{trace.Paxos, clusterWithLogs("entries=(1.1:A)", "entries=(2.2:B)", "entries=(3.3:C)"), "slot 1 contains A, B and C"},
		{trace.Paxos, clusterWithLogs("entries=(5.1:A)", "entries=(5.1:A)", "entries=(6.3:B)", "entries=(7.4:C)", "entries=()"), "slot 1 contains A, B and C"},
	} {
		w, _ := worldAfter(t, c.p, c.state)
		_, err := w.Do("find leader")
		assert.ErrorContains(t, err, c.why, c.state)

		w, results := worldAfter(t, c.p, c.state+";timeout server=2;deliver;timeout server=3;deliver")
		assert.Equal(t, 1, strings.Count(results, "WARNING the initial state is impossible"), results)
		assert.Contains(t, results, c.why)
		assert.NotContains(t, results, "VIOLATION")
		assert.Contains(t, w.View().Impossible, c.why)
	}
}

func TestUserErrorsCauseWarningsNotViolations(t *testing.T) {
	for _, c := range []struct {
		p                 trace.Protocol
		commands, warning string
	}{
		{trace.Raft, "cluster;timeout server=1;deliver;log server=2 entries=()", "replaced a disk"},
		{trace.Paxos, "cluster;log server=1 term=3 entries=()", "term has no effect"},
		{trace.Paxos, "cluster;cut servers=(4)", "there is no S4"},
	} {
		w, results := worldAfter(t, c.p, c.commands)
		assert.Regexp(t, "WARNING .*"+c.warning, results)
		assert.NoError(t, w.Broken())
	}
}

func TestImpossibleStateCanBeCorrected(t *testing.T) {
	w, _ := worldAfter(t, trace.Raft, raftLogs("term=3", "13", "23", "1")+";log server=2 term=3 entries=(1,3)")
	answer, err := w.Do("find leader")
	require.NoError(t, err)
	assert.Contains(t, answer, "yes: S1 or S2 can")
	assert.Empty(t, w.View().Impossible)
}

// savedBy05 is a trace saved by release 0.5, which printed no warnings.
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

func TestOldTraceOpensAndShowsDifference(t *testing.T) {
	for _, c := range []struct {
		protocol       trace.Protocol
		saved, differs string
	}{
		{trace.Paxos, savedBy05, "log server=1"},
		{trace.Raft, savedBy06, "find index=2"},
	} {
		before, err := trace.Parse(c.saved)
		require.NoError(t, err)
		after, err := trace.Parse(c.saved)
		require.NoError(t, err)
		require.NoError(t, after.Run(trace.New(c.protocol)))
		first := 0
		for first < len(before.Steps)-1 && before.Steps[first] == after.Steps[first] {
			first++
		}
		assert.Contains(t, after.Steps[first].Text(), c.differs)
	}
}

func TestTermsInInitialStateAreNotReused(t *testing.T) {
	for _, c := range []struct {
		p              trace.Protocol
		commands, want string
	}{
		{trace.Raft, clusterWithLogs("term=2 entries=(2)", "term=2", "term=1") + ";timeout server=3;deliver", "assumed: log server=2 term=2 vote=1"},
		{trace.Paxos, clusterWithLogs("entries=(3.1:A)", "entries=()", "entries=()") + ";timeout server=2;deliver only=(2,3)", "S2 became leader of ballot 4.2"},
		{trace.Paxos, clusterWithLogs("entries=(10:A)", "promised=11", "entries=(11:B)") + ";timeout server=1;deliver only=(1,2)", "S1 became leader of ballot 11.1"},
		{trace.Paxos, clusterWithLogs("entries=(10.1:A)", "promised=11.1", "entries=(11.1:B)") + ";timeout server=1;deliver only=(1,2)", "S1 became leader of ballot 12.1"},
		{trace.Paxos, clusterWithLogs("entries=(10.1:A)", "promised=11.1", "entries=(11.1:B)") + ";read server=2;crash server=1;timeout server=1", "S1 preparing ballot 12.1"},
	} {
		_, results := worldAfter(t, c.p, c.commands)
		assert.Contains(t, results, c.want)
		assert.NotRegexp(t, "WARNING|VIOLATION", results)
	}
}

func TestRejectedStepLeavesStateUnchanged(t *testing.T) {
	w, _ := worldAfter(t, trace.Raft, "cluster n=3;log server=1 entries=(1,5)")
	before := w.View()
	_, err := w.Do("heartbeat server=2")
	require.Error(t, err)
	assert.Equal(t, before, w.View())
}

func TestInvalidLateMessagesAreRejected(t *testing.T) {
	chosen := clusterWithLogs("entries=(1:A)", "entries=(1:A)", "entries=()")
	for _, c := range []struct {
		p                   trace.Protocol
		state, command, why string
	}{
		{trace.Raft, "cluster", "from=1 to=2 entries=(1)", "requires a legal initial state"},
		{trace.Raft, raftLogs("", "1", "1", "") + ";timeout server=1", "from=1 to=3 entries=(1)", "before all other steps"},
		{trace.Raft, raftLogs("", "1", "1", ""), "from=1 to=3 entries=(1,2)", "prefix of a log in the initial state"},
		{trace.Raft, raftLogs("", "1", "1", ""), "from=1 to=3 entries=(x)", `entries: invalid value "x"`},
		{trace.Raft, raftLogs("", "1", "1", ""), "from=1 to=1 entries=(1)", "two different servers"},
		{trace.Paxos, chosen, "from=1 to=3 entries=(2:B)", "no leader in the initial state"},
		{trace.Paxos, chosen, "from=1 to=3 entries=()", "exactly one ballot"},
	} {
		w, _ := worldAfter(t, c.p, c.state)
		_, err := w.Do("deliver " + c.command)
		assert.ErrorContains(t, err, c.why, c.command)
	}
}

// savedBy06 is a trace saved by release 0.6, which worded the find result differently and did not apply its
// assumptions to later steps.
const savedBy06 = `cluster n=3
----
ok

log server=1 entries=(1,5)
----
ok

log server=2 entries=(1)
----
ok

log server=3 entries=(1)
----
ok

find index=2 lost=5
----
yes: at index 2, the entry of term 5 can be lost
  assumed, because the entries need it: log server=2 term=5 entries=(1)

timeout server=2
----
  S2 became candidate of term 2

deliver from=2 to=1
----
S2 -> S1 RequestVote(term=2 last=1/1)
`

func TestSavedAnswerMayHaveOtherWording(t *testing.T) {
	w, _ := worldAfter(t, trace.Raft, raftLogs("term=2", "12", "12", "1")+";find leader")
	assert.True(t, w.Matches("yes: in other words\n"))
	assert.True(t, w.Matches("yes: S1 or S2\n  yes: S1\n  yes: S2\n  no: S3\n"))
	assert.False(t, w.Matches("yes: S1\n  yes: S1\n  no: S2\n  no: S3\n"))
	assert.False(t, w.Matches("no: no server\n"))
	assert.False(t, w.Matches("ok\n"))
	assert.False(t, w.Matches(""))
}
