package transactions

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
)

// parse builds a history with one transaction per word. "ax1" appends 1 to x, "wx1" writes
// 1 to x, "rx12" reads the list [1 2], and "rx" reads an empty value. A transaction ends
// with "!" if it failed, or with "?" if its outcome is unknown. Transactions are sequential,
// except that those between a pair of "|" are concurrent.
func parse(text string) History {
	var h History
	now, overlap := int64(0), false
	for word := range strings.FieldsSeq(text) {
		if word == "|" {
			overlap = !overlap
			now += 10
			continue
		}
		if !overlap {
			now += 10
		}
		t := Transaction{Client: len(h), Call: now, Return: now + 5, Outcome: linearizability.OutcomeOK}
		if plain, failed := strings.CutSuffix(word, "!"); failed {
			word, t.Outcome = plain, linearizability.OutcomeFailed
		} else if plain, unknown := strings.CutSuffix(word, "?"); unknown {
			word, t.Outcome = plain, linearizability.OutcomeUnknown
		}
		for i := 0; i < len(word); i++ {
			s := Step{Key: word[i+1 : i+2]}
			s.Kind = map[byte]Kind{'a': Append, 'w': Write, 'r': ReadList}[word[i]]
			for i++; i+1 < len(word) && word[i+1] >= '0' && word[i+1] <= '9'; i++ {
				s.Seen = append(s.Seen, word[i+1:i+2])
			}
			if s.Kind.writes() {
				s.Value, s.Seen = s.Seen[0], nil
			} else if strings.Contains(text, "w") {
				s.Kind = Read
			}
			t.Steps = append(t.Steps, s)
		}
		h = append(h, t)
	}
	return h
}

func TestAnomalies(t *testing.T) {
	for _, c := range []struct {
		history, level string
		want           string // names of the expected anomalies
		transactions   []int  // the transactions involved in the first anomaly
	}{
		{"| ax1ay1 ax2ay2 rx12ry21 |", "read-uncommitted", "G0", []int{0, 1}},
		{"ax1 ax2 rx21", "strong-read-uncommitted", "G0-realtime", []int{1, 0}},
		{"ax1 ax2 rx21", "serializable", "", nil},
		{"| ax1! rx1 |", "read-uncommitted", "", nil},
		{"| ax1! rx1 |", "read-committed", "G1a", []int{1, 0}},
		{"| ax1? rx1 |", "strict-serializable", "", nil},
		{"| ax1ax2 rx1 |", "read-committed", "G1b", []int{1, 0}},
		{"| ax1ry1 ax2ay1 rx12 |", "read-committed", "G1c", []int{1, 0}},
		{"| ax1ay1 ax2ry rx12 |", "snapshot-isolation", "G-single", []int{1, 0}},
		{"| ax1ay1 ax2ry rx12 |", "read-committed", "", nil},
		{"| rxax1 rxax2 rx12 |", "snapshot-isolation", "lost-update G-single", []int{0, 1}},
		{"| rx0wx1 rx0wx2 wx0 |", "snapshot-isolation", "lost-update", []int{0, 1}},
		{"| ax1 rx1ry ay1 ry1rx |", "snapshot-isolation", "G-nonadjacent", []int{1, 2, 3, 0}},
		{"| rxay1 ryax1 |", "snapshot-isolation", "", nil},
		{"| rxay1 ryax1 |", "repeatable-read", "G2-item", []int{0, 1}},
		{"wx1 rx", "serializable", "", nil},
		{"wx1 rx", "strong-snapshot-isolation", "G-single-realtime", []int{1, 0}},
		{"wx1 wx2 rx1", "strict-serializable", "G-single-realtime", []int{1, 2}},
		{"| wx1 wx2 | rx1 rx2", "strict-serializable", "G0-realtime", []int{0, 1}},
		{"| ry1wx1wy2 rx1ry1 wy1 |", "serializable", "G-single", []int{1, 0}},
		{"| rx12 rx1 ax1ax2! |", "read-committed", "G1a", []int{0, 2}},
		{"| ax1 ax2 ax3 rx12 rx13 |", "read-committed", "incompatible-order", []int{4}},
		{"| ax1 ax2 rx121 |", "read-uncommitted", "duplicate-elements", []int{2}},
		{"rx1", "read-uncommitted", "garbage-read", []int{0}},
		{"ax1rx", "serializable", "internal", []int{0}},
		{"rx1ax1", "read-committed", "future-read", []int{0}},
		{"| ax1ay1 ax2ay2 ax3ay3 rx12 ry2 |", "serializable", "G0 G-single", []int{0, 1}},
	} {
		level, err := ParseLevel(c.level)
		require.NoError(t, err)
		report, err := Check(parse(c.history), level, time.Minute)
		require.NoError(t, err, c.history)
		var names []string
		for _, a := range report.Anomalies {
			names = append(names, a.Name)
			assert.Contains(t, report.String(), a.Name)
		}
		assert.Equal(t, c.want, strings.Join(names, " "), "%s\n%v", c.history, report)
		assert.Equal(t, c.want == "", report.Verdict == linearizability.VerdictOK)
		if c.want != "" {
			got := report.Anomalies[0].Transactions
			if len(report.Anomalies[0].Edges) > 0 { // a cycle may be reported from any starting point
				slices.Sort(got)
				slices.Sort(c.transactions)
			}
			assert.Equal(t, c.transactions, got, c.history)
		}
	}
}

// With a coarse clock, a client may call a transaction at the time that its previous transaction
// returns. Real time does not order the two, but the session does.
func TestSessionOrderWithEqualTimes(t *testing.T) {
	for _, name := range []string{"strong-session-snapshot-isolation", "strong-session-serializable"} {
		for history, want := range map[string]linearizability.Verdict{
			"wx1 wx2 rx1": linearizability.VerdictViolation,
			"wx1 wx2 rx2": linearizability.VerdictOK,
		} {
			h := parse(history)
			for i := range h {
				h[i].Client, h[i].Call, h[i].Return = 0, int64(i), int64(i+1)
			}
			report, err := Check(h, levelOf(name), time.Minute)
			require.NoError(t, err)
			assert.Equal(t, want, report.Verdict, "%s: %s", name, history)
		}
	}
}

// The history does not reveal the order of a client's transactions that have equal times.
func TestSessionOrderWithTies(t *testing.T) {
	const ok, violation, unknown = linearizability.VerdictOK, linearizability.VerdictViolation, linearizability.VerdictUnknown
	for _, c := range []struct {
		history        string
		calls, returns []int64
		want           linearizability.Verdict
	}{
		{"wx1 rx1", []int64{5, 5}, []int64{5, 5}, ok},
		{"rx1 wx1", []int64{5, 5}, []int64{5, 5}, unknown},
		{"wx1 wx2 rx1", []int64{5, 5, 6}, []int64{5, 5, 6}, unknown},
		{"wx1 wy1 rx", []int64{5, 5, 6}, []int64{5, 5, 6}, violation},
		{"wx1 rx ry", []int64{4, 5, 5}, []int64{4, 5, 5}, violation},
		{"wx1? rx1", []int64{5, 5}, []int64{math.MaxInt64, 7}, ok},
	} {
		h := parse(c.history)
		for i := range h {
			h[i].Client, h[i].Call, h[i].Return = 0, c.calls[i], c.returns[i]
		}
		for _, name := range []string{"strong-session-snapshot-isolation", "strong-session-serializable"} {
			report, err := Check(h, levelOf(name), time.Minute)
			require.NoError(t, err)
			assert.Equal(t, c.want, report.Verdict, "%s: %s", name, c.history)
		}
	}
}

func TestWriteThatReturnsAtMaximumTime(t *testing.T) {
	h := parse("wx1 rx1")
	h[0].Return = math.MaxInt64
	report, err := Check(h, levelOf("strict-serializable"), time.Minute)
	require.NoError(t, err)
	assert.Equal(t, linearizability.VerdictOK, report.Verdict, report)
}

// Two sites keep missing each other's latest append. None of the anti-dependencies lies on a
// G-single cycle, and the search must establish this without reaching its step limit.
func TestLongHistoryWithConsistentView(t *testing.T) {
	const rounds = 6000
	h := parse("| ax1 rx1ry ay1 ry1rx |") // a long fork, which violates snapshot isolation
	for round := range rounds {
		for _, sites := range []string{"ab", "ba"} {
			own, other := sites[:1], sites[1:]
			steps := []Step{{Kind: Append, Key: own + strconv.Itoa(round), Value: "1"}, {Kind: ReadList, Key: other + strconv.Itoa(round)}}
			if round > 0 {
				steps = append(steps, Step{Kind: ReadList, Key: own + strconv.Itoa(round-1), Seen: []string{"1"}})
			}
			h = append(h, Transaction{Client: len(h), Steps: steps, Outcome: linearizability.OutcomeOK})
		}
	}
	level, err := ParseLevel("consistent-view")
	require.NoError(t, err)
	report, err := Check(h, level, 0)
	require.NoError(t, err)
	assert.Equal(t, linearizability.VerdictOK, report.Verdict)
}

// Two sites are partitioned, and each keeps missing the other's first append. A separate search for
// each of these anti-dependencies would traverse most of the other site's transactions.
func TestSingleSearchSharesWorkBetweenStaleReads(t *testing.T) {
	const rounds = 1000
	var h History
	for round := range rounds {
		for _, sites := range []string{"ab", "ba"} {
			own, other := sites[:1], sites[1:]
			steps := []Step{{Kind: Append, Key: own + strconv.Itoa(round), Value: "1"}, {Kind: ReadList, Key: other + "0"}}
			if round > 0 {
				steps = append(steps, Step{Kind: ReadList, Key: own + strconv.Itoa(round-1), Seen: []string{"1"}})
			}
			h = append(h, Transaction{Client: len(h), Steps: steps, Outcome: linearizability.OutcomeOK})
		}
	}
	x, err := newIndex(h, levelOf("snapshot-isolation"), false)
	require.NoError(t, err)
	g := x.dependencies()
	finder := newFinder(g, x.isAhead)
	assert.Empty(t, slices.Collect(finder.singles(deadline(0))))
	assert.Less(t, finder.steps, rounds*rounds/10)
	assert.False(t, x.avoidsSingle(g, time.Time{}), "a search that passes its deadline proves nothing")
}

// Each of Elle's less common isolation levels is approximated by a weaker and a stronger
// supported level, so the verdict may be unknown.
func TestUncommonIsolationLevels(t *testing.T) {
	const (
		single      = "| ax1ay1 ax2ry rx12 |"
		nonadjacent = "| ax1 rx1ry ay1 ry1rx |"
		update      = "| rxax1 rxax2 rx12 |"
		// No read reveals the order of the appends to q. In the first history, each order completes
		// a G-single cycle. In the others, only one order does.
		unread      = "| rxay1aq1 ryax1aq2 |"
		firstAhead  = nonadjacent + " | rpaq1 ap1aq2 |"
		secondAhead = nonadjacent + " | ap1aq1 rpaq2 |"
	)
	for _, c := range []struct {
		history, level string
		want           linearizability.Verdict
	}{
		{single, "PL-2+", linearizability.VerdictViolation},
		{single, "cursor-stability", linearizability.VerdictUnknown},
		{single, "causal-cerone", linearizability.VerdictUnknown},
		{nonadjacent, "forward-consistent-view", linearizability.VerdictOK},
		{strings.ReplaceAll(nonadjacent, "a", "w"), "forward-consistent-view", linearizability.VerdictUnknown},
		{unread, "consistent-view", linearizability.VerdictUnknown},
		{nonadjacent + " | rpas1aq1 rsap1aq2 |", "consistent-view", linearizability.VerdictUnknown},
		{firstAhead, "consistent-view", linearizability.VerdictOK},
		{secondAhead, "consistent-view", linearizability.VerdictOK},
		{update, "cursor-stability", linearizability.VerdictViolation},
		{"| rxay1 ryax1 |", "prefix", linearizability.VerdictOK},
		{"| ax1! rx1 |", "read-atomic", linearizability.VerdictViolation},
		{"ax1rx", "read-atomic", linearizability.VerdictViolation},
	} {
		level, err := ParseLevel(c.level)
		require.NoError(t, err)
		report, err := Check(parse(c.history), level, time.Minute)
		require.NoError(t, err)
		assert.Equal(t, c.want, report.Verdict, "%s %s\n%v", c.level, c.history, report)
		assert.Contains(t, report.String(), level.String())
	}
}

// Each of Elle's level names must be accepted, or rejected with a suggested alternative.
func TestLevelNames(t *testing.T) {
	for name := range strings.FieldsSeq(`1SR PL-1 PL-2 PL-2+ PL-2.99 PL-2L PL-3 PL-3U PL-CS PL-FCV PL-MSR PL-SI PL-SS causal-cerone conflict-serializable
		consistent-view cursor-stability forward-consistent-view linearizable monotonic-atomic-view monotonic-snapshot-read monotonic-view
		parallel-snapshot-isolation prefix read-atomic read-committed read-uncommitted repeatable-read sequential serializable session-serializable
		snapshot-isolation strict-serializable strong-PL-1 strong-PL-2 strong-read-committed strong-read-uncommitted strong-serializable
		strong-session-PL-1 strong-session-PL-2 strong-session-read-committed strong-session-read-uncommitted strong-session-serializable
		strong-session-snapshot-isolation strong-snapshot-isolation update-atomic update-serializable view-serializable`) {
		_, err := ParseLevel(name)
		assert.NoError(t, err)
	}
	for name := range strings.FieldsSeq("PRAM causal monotonic-reads monotonic-writes read-your-writes writes-follow-reads") {
		_, err := ParseLevel(name)
		assert.ErrorContains(t, err, "use causal-cerone")
	}
}

func TestReportExplainsCycle(t *testing.T) {
	level, err := ParseLevel("strict-serializable")
	require.NoError(t, err)
	report, err := Check(parse("ax1 | ry rx1ax2ay1 | rx1"), level, time.Minute)
	require.NoError(t, err)
	assert.Equal(t, `violation: not strict-serializable

G-single-realtime
  T1  transaction 4, client 3: read x = [1]
  T2  transaction 3, client 2: read x = [1], append 2 to x, append 1 to y
  T1 --rw--> T2 --realtime--> T1
  T1 read key x and did not see the value 2 that T2 appended.
  T2 returned at 25, before T1 was called at 40.
  Each transaction must therefore precede the other, so no order can explain their reads.
`, report.String())
	assert.Contains(t, report.SVG(report.Anomalies[0]), "T2 returned at 25")
}

func TestCheckRejectsInvalidHistories(t *testing.T) {
	for history, want := range map[string]string{
		"ax1 ax1": "transaction 2: steps: value 1 is written to key x twice, first in transaction 1",
		"ax1 wx2": "transaction 2: steps: key x is used as both a list and a register",
	} {
		_, err := Check(parse(history), Level{}, time.Minute)
		assert.ErrorContains(t, err, want)
	}
}
