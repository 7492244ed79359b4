package trace_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/trace"
)

// The votes follow from the rule in §5.4.1 of the Raft paper. S1 is the leader in Figure 7, and S2
// to S7 are the followers (a) to (f).
func TestLeadersOfFigure7(t *testing.T) {
	answer := ask(t, trace.Raft, figure7, "leader")
	t.Log(answer)
	assert.Regexp(t, "^yes: S1, S2, S4 or S5 can be elected\n", answer)
	for i, votes := range []string{
		"5: S1, S2, S3, S6 and S7; denied by S4 (longer log), S5 (higher last term)",
		"4: S2, S3, S6 and S7; denied by S1 and S4 (longer log), S5 (higher last term)",
		"2: S3 and S7; denied by S1, S2, S4 and S5 (higher last term), S6 (longer log)",
		"6: S1, S2, S3, S4, S6 and S7; denied by S5 (higher last term)",
		"7: S1, S2, S3, S4, S5, S6 and S7",
		"3: S3, S6 and S7; denied by S1, S2, S4 and S5 (higher last term)",
		"1: S7; denied by S1, S2, S3, S4, S5 and S6 (higher last term)",
	} {
		assert.Regexp(t, fmt.Sprintf("S%d can('t)? be elected\n.*can get %s\n", i+1, regexp.QuoteMeta(votes)), answer)
	}
	assert.Regexp(t, "\n  a late message could change the answer for S3, S6 and S7;.*\n$", answer)
	assert.Equal(t, 1, strings.Count(answer, "late message"))
	assert.LessOrEqual(t, strings.Count(answer, "\n"), 24)

	w, answer := worldAfter(t, trace.Raft, figure7+";find leader=3")
	t.Log(answer)
	assert.Regexp(t, "(?s)\nno: S3 can't be elected\n.*\n  a late message could change this: [^\n]*S3 is elected by [^\n]*\n$", answer)
	require.Len(t, w.View().Runs, 1)
	assert.Equal(t, "S3 can be elected with a late message", w.View().Runs[0].Shows)
}

// Figure 7 specifies only logs. If the logs alone rule out a leader, the result must not cite the assumed terms or votes.
func TestFindLeaderMentionsOnlyRelevantAssumptions(t *testing.T) {
	onlyLogs := strings.ReplaceAll(figure7, "term=7 ", "")
	for _, c := range [][3]string{
		{onlyLogs, "leader=3", "^no: S3 can't be elected\n"},
		{onlyLogs, "leader=2 term=7", "^no: [^\n]*, given the assumed disk contents of S1, S2 and S3\n"},
		{"cluster n=5;log server=1 entries=(1,1);log server=2 entries=(1,1);log server=3 entries=(1,1);log server=4 entries=(1)",
			"leader=4", "^no: [^\n]*, given the assumed disk contents of S5\n"},
	} {
		assert.Regexp(t, c[2], ask(t, trace.Raft, c[0], c[1]), "%s;find %s", c[0], c[1])
	}
}

func TestFindLeaderInGivenTerm(t *testing.T) {
	voted := clusterWithLogs("term=2 vote=1", "term=2 vote=1", "term=1")
	for _, c := range [][3]string{
		{figure7, "leader term=8", "^yes: S1, S2, S4 or S5 can be elected in term 8\n"},
		{figure7, "leader=2 term=10", "^yes: S2 can be elected in term 10\n"},
		{figure7, "leader=3 term=8", "^no: S3 can't be elected in term 8\n.*not searched: late messages"},
		{figure7, "leader=2 term=6", "^no.*already in term 7, so its next election is for term 8\n  searched[^\n]*\n  not searched[^\n]*\n$"},
		{voted, "leader=3 term=2", "^no.*can get 1: S3\n  S1 denies its vote: it has already voted for S1 in term 2"},
		{voted, "leader=3 term=3", "^yes"},
		{voted, "leader=1 term=2", "^no.*a late message might change this: S1 may already be a candidate"},
		{voted, "leader=2 term=2", "^no.*omit term=\n$"},
		{clusterWithLogs("term=5", "term=5", "term=1"), "leader=3 term=3", "^no.*S1 denies its vote: it is already in term 5"},
		{clusterWithLogs("term=5", "term=3 vote=none", "term=1"), "leader=3 term=3", "^yes.*can get 2: S2 and S3"},
		{"cluster n=3;timeout server=1", "leader=1 term=1", "^unknown.*already a candidate in term 1"},
		{"cluster n=3;timeout server=1", "leader term=1", "^unknown.*already a candidate in term 1"},
		{"cluster n=3;timeout server=1;crash server=1", "leader=1 term=1", "^no"},
		// The logs show that term 5 already had a leader, although the state specifies no votes.
		{raftLogs("", "15", "1", "1"), "leader=3 term=5", "^no: [^\n]*given the assumed"},
	} {
		assert.Regexp(t, "(?s)"+c[2], ask(t, trace.Raft, c[0], c[1]), "%s;find %s", c[0], c[1])
	}
	w, _ := worldAfter(t, trace.Raft, voted)
	for question, want := range map[string]string{"term=0": "between 1 and 102", "term=103": "between 1 and 102", "term=3 elections=2": "cannot be used together"} {
		_, err := w.Do("find leader " + question)
		assert.ErrorContains(t, err, want)
	}
	w, _ = worldAfter(t, trace.Paxos, "cluster")
	_, err := w.Do("find leader term=3")
	assert.ErrorContains(t, err, "only to Raft")
}

// In any reachable state, the real servers must reproduce every "yes" result, and the verdict must
// agree with the vote count. Specifying a high enough term must be equivalent to omitting the term.
func TestFindLeaderInGivenTermOnReachableStates(t *testing.T) {
	testflags.OnlySlow(t)
	votes := regexp.MustCompile(`(yes|no): S\d can.*\n.*it needs (\d) of \d votes, and can get (\d)`)
	leaders := regexp.MustCompile(`yes: S\d can be`)
	for seed := range uint64(30) {
		run := randomRun(t, trace.Raft, rand.New(rand.NewPCG(seed, 6)), 3+int(seed%3), "")
		state := run.initialState(func(pledge string) string { return []string{pledge, strings.Fields(pledge)[0], ""}[seed/3%3] })
		var answer string
		for _, term := range []int{1, 2, 3, 4, 5, 12} {
			answer = ask(t, trace.Raft, state, fmt.Sprint("leader term=", term))
			require.NotContains(t, answer, "unknown", state)
			for _, m := range votes.FindAllStringSubmatch(answer, -1) {
				require.Equal(t, m[1] == "yes", m[3] >= m[2], "%s\n%s", state, answer)
			}
		}
		require.Equal(t, leaders.FindAllString(ask(t, trace.Raft, state, "leader"), -1), leaders.FindAllString(answer, -1), state)
	}
}

func TestViewShowsTheAssumedState(t *testing.T) {
	state := raftLogs("", "34", "33", "35", "355", "3")
	w, _ := worldAfter(t, trace.Raft, state)
	answer, err := w.Do("find leader")
	require.NoError(t, err)
	_, assumed, found := strings.Cut(answer, "assumed: ")
	require.True(t, found)
	assumed, _, _ = strings.Cut(assumed, "\n")
	specified, _ := worldAfter(t, trace.Raft, state+";"+assumed)
	assert.Equal(t, specified.View().Servers, w.View().Servers)
	assert.EqualValues(t, 5, w.View().Servers[4].Term)
}

func TestWordsAndNumbersAsValues(t *testing.T) {
	// The results must be the same as for single-letter values, whatever the values are called.
	const state = "cluster n=3;log server=1 promised=3.1 entries=(3.1:%[1]s);log server=2 promised=3.1 entries=(1.2:%[1]s);log server=3 entries=(2.3:%s)"
	for _, values := range [][2]string{{"blue", "black"}, {"10", "1"}, {"c1", "c2"}, {"X1", "x-2"}} {
		disks := fmt.Sprintf(state, values[0], values[1])
		assert.Regexp(t, fmt.Sprintf("^yes: %s or %s can be chosen", values[0], values[1]), ask(t, trace.Paxos, disks, "slot=1"))
		assert.Regexp(t, "^yes.*"+values[0], ask(t, trace.Paxos, disks, "slot=1 lost="+strings.ToUpper(values[0])))
		assert.Regexp(t, "^no.*green", ask(t, trace.Paxos, disks, "slot=1 chosen=green"))
		assert.Regexp(t, "(?s)^yes.*value=green", ask(t, trace.Paxos, disks, "slot=2 chosen=green"))
		assert.Regexp(t, "^yes: "+values[0]+" or a new value", ask(t, trace.Paxos, "cluster;log server=1 entries=(1:"+values[0]+")", "slot=1"))
	}
	for _, command := range []string{"log server=1 entries=(1:new)", "log server=1 entries=(1:a;b)", "request server=1 value=no-op", "find slot=1 chosen=a+b"} {
		w, _ := worldAfter(t, trace.Paxos, "cluster")
		_, err := w.Do(command)
		assert.ErrorContains(t, err, "a letter, word or number", command)
	}
}
