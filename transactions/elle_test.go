package transactions

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/linearizability"
)

// checkAt checks a history at the named isolation level.
func checkAt(t *testing.T, h History, name string) Report {
	t.Helper()
	level, err := ParseLevel(name)
	require.NoError(t, err)
	report, err := Check(h, level, time.Minute)
	require.NoError(t, err)
	return report
}

// oneClient assigns all transactions to the same client.
func oneClient(h History) History {
	for t := range h {
		h[t].Client = 0
	}
	return h
}

// elleModels maps each of Elle's consistency models to the models that it directly implies,
// following the elle.consistency-model namespace.
var elleModels = map[string]string{
	"read-uncommitted":                  "",
	"read-committed":                    "read-uncommitted",
	"cursor-stability":                  "read-committed",
	"monotonic-view":                    "read-committed",
	"monotonic-snapshot-read":           "read-committed",
	"monotonic-atomic-view":             "read-committed",
	"read-atomic":                       "monotonic-atomic-view",
	"update-atomic":                     "read-atomic",
	"causal-cerone":                     "read-atomic",
	"prefix":                            "causal-cerone",
	"parallel-snapshot-isolation":       "causal-cerone update-atomic",
	"consistent-view":                   "cursor-stability monotonic-view",
	"forward-consistent-view":           "consistent-view",
	"update-serializable":               "forward-consistent-view",
	"repeatable-read":                   "cursor-stability monotonic-atomic-view",
	"snapshot-isolation":                "forward-consistent-view monotonic-snapshot-read parallel-snapshot-isolation prefix",
	"serializable":                      "repeatable-read snapshot-isolation update-serializable",
	"strong-session-read-uncommitted":   "read-uncommitted",
	"strong-session-read-committed":     "read-committed strong-session-read-uncommitted",
	"strong-session-snapshot-isolation": "snapshot-isolation strong-session-read-committed",
	"strong-session-serializable":       "serializable strong-session-snapshot-isolation",
	"strong-read-uncommitted":           "strong-session-read-uncommitted",
	"strong-read-committed":             "strong-session-read-committed strong-read-uncommitted",
	"strong-snapshot-isolation":         "strong-session-snapshot-isolation strong-read-committed",
	"strict-serializable":               "strong-session-serializable strong-snapshot-isolation",
}

// impliesAny reports whether an Elle model is in others, or transitively implies one of them.
func impliesAny(model string, others []string) bool {
	return slices.Contains(others, model) ||
		slices.ContainsFunc(strings.Fields(elleModels[model]), func(weaker string) bool { return impliesAny(weaker, others) })
}

// The test checks an example of each Elle anomaly against each Elle model. The verdict must be
// a violation if and only if that model forbids the anomaly.
func TestForbiddenAnomaliesMatchElle(t *testing.T) {
	for _, c := range []struct {
		anomaly string
		history History
		weakest string // the weakest models that forbid the anomaly in Elle
		// stricter lists the weakest models whose definitions also forbid the anomaly, although
		// Elle does not report it for them.
		stricter string
	}{
		{"G0 of lists", parse("| ax1ay1 ax2ay2 rx12ry21 |"), "read-uncommitted", ""},
		{"G0 of registers", parse("| wy1rx2wx1 wx2ry1wy2 |"), "read-uncommitted", ""},
		{"G0 in the longest read", parse("| ax3! rx3 ax1ay1 ax2ay2 rx12ry21 |"), "read-uncommitted", ""},
		{"cyclic-versions", parse("| rx2wx1 rx1wx2 |"), "read-uncommitted", ""},
		{"duplicate-elements", parse("| ax1 rx11 |"), "read-uncommitted", ""},
		{"duplicate-elements after a fork", parse("| ax1 ax2 rx1 rx22 |"), "read-uncommitted", ""},
		{"G1a of lists", parse("| ax1! rx1 |"), "read-committed", ""},
		{"G1a of registers", parse("| wx1! rx1 |"), "read-committed", ""},
		{"G1b of lists", parse("| ax1ax2 rx1 |"), "read-committed", ""},
		{"G1b of registers", parse("| wx1wx2 rx1 |"), "read-committed", ""},
		{"G1c of lists", parse("| ax1ry1 ay1rx1 |"), "read-committed", ""},
		{"G1c of registers", parse("| wx1ry1 wy1rx1 |"), "read-committed", ""},
		{"dirty-update", parse("| ax1! ax2 rx12 |"), "read-committed", ""},
		{"incompatible-order", parse("| ax1 ax2 rx1 rx2 |"), "read-committed", ""},
		{"future-read", parse("rx1ax1"), "read-committed", ""},
		{"internal", parse("| wx1 wx2 rx1rx2 |"), "read-atomic", "consistent-view repeatable-read"},
		{"lost-update of lists", parse("| rxax1 rxax2 |"), "cursor-stability update-atomic", ""},
		{"lost-update of registers", parse("| wx0 rx0wx1 rx0wx2 |"), "cursor-stability update-atomic", ""},
		{"G-single of lists", parse("| ax1ay1 rx1ry |"), "consistent-view repeatable-read", "parallel-snapshot-isolation"},
		{"G-single by initial-state", parse("| wx1wy1 rx1ry |"), "consistent-view repeatable-read", "parallel-snapshot-isolation"},
		{"G-single by wfr-keys", parse("| wy1 ry1wx1wy2 rx1ry1 |"), "consistent-view repeatable-read", "parallel-snapshot-isolation"},
		{"G-nonadjacent", parse("| ax1 rx1ry ay1 ry1rx |"), "snapshot-isolation repeatable-read", ""},
		{"G2-item of lists", parse("| rxay1 ryax1 |"), "repeatable-read", ""},
		{"G2-item of registers", parse("| rxwy1 rywx1 |"), "repeatable-read", ""},
		{"G0-process of lists", oneClient(parse("ax1 ax2 rx21")), "strong-session-read-uncommitted", ""},
		{"G0-process of registers", oneClient(parse("rx2wx1 wx2")), "strong-session-read-uncommitted", ""},
		{"G1c-process", oneClient(parse("rx1 wx1")), "strong-session-read-committed", ""},
		{"G-single-process", oneClient(parse("ax1 rx")), "strong-session-snapshot-isolation", ""},
		{"G-single-process by sequential-keys", oneClient(parse("wx1 wx2 rx1")), "strong-session-snapshot-isolation", ""},
		{"G0-realtime of lists", parse("ax1 ax2 rx21"), "strong-read-uncommitted", ""},
		{"G0-realtime of registers", parse("rx2wx1 wx2"), "strong-read-uncommitted", ""},
		{"G1c-realtime", parse("rx1 wx1"), "strong-read-committed", ""},
		{"G-single-realtime", parse("ax1 rx"), "strong-snapshot-isolation", ""},
		{"G-single-realtime by linearizable-keys", parse("wx1 wx2 rx1"), "strong-snapshot-isolation", ""},
		{"non-monotonic reads by linearizable-keys", parse("| wx1 wx2 | rx1 rx2 rx1"), "strong-snapshot-isolation", ""},
	} {
		forbidding := strings.Fields(c.weakest + " " + c.stricter)
		for model := range elleModels {
			report := checkAt(t, c.history, model)
			assert.Equal(t, impliesAny(model, forbidding), report.Verdict == linearizability.VerdictViolation, "%s at %s: %v", c.anomaly, model, report)
		}
	}
}

// If the reads cannot reveal a cycle, an ok report must note that limitation instead of claiming
// that no cycle exists.
func TestReportMentionsUnobservableWriteOrder(t *testing.T) {
	for _, c := range []struct{ history, level, want string }{
		{"| wx1wy1 wx2wy2 rx1ry2 |", "read-uncommitted", "the write order of 2 registers"},
		{"| wx1 rx1wx2 rx1wx3 |", "read-committed", "the write order of 1 register,"},
		{"| ax1 ax2 rx1 rx2 |", "read-uncommitted", "reads of 1 list disagree"},
		{"| wx1 rx1wx2 rx2wx3 |", "read-committed", ""},
		{"| wx1 wx2! |", "read-committed", ""},
		{"| ax1 ax2 rx12 |", "read-uncommitted", ""},
		{"| wx1 wx2 |", "serializable", ""},
	} {
		report := checkAt(t, parse(c.history), c.level)
		assert.Equal(t, linearizability.VerdictOK, report.Verdict, c.history)
		assert.Equal(t, c.want == "", report.Unexamined == "", "%s: %v", c.history, report)
		assert.Contains(t, report.String(), c.want)
	}
}

// Elle reports a write cycle that involves a transaction with an unknown outcome. At read
// uncommitted, that transaction may have aborted, so our verdict is unknown.
func TestWriteCycleWithUnknownOutcome(t *testing.T) {
	h := parse("| ax1ay1? ax2ay2 rx12ry21 |")
	report := checkAt(t, h, "read-uncommitted")
	assert.Equal(t, linearizability.VerdictUnknown, report.Verdict)
	assert.Contains(t, report.Reason(), "(G0) if the transactions with unknown outcomes committed")
	assert.Equal(t, linearizability.VerdictViolation, checkAt(t, h, "read-committed").Verdict)
	assert.Equal(t, linearizability.VerdictOK, checkAt(t, parse("| ax1ay1? ax2ay2 rx12ry12 |"), "read-uncommitted").Verdict)
}

// The initial state precedes all transactions, even at levels that ignore real-time order.
func TestInitialState(t *testing.T) {
	for _, c := range []struct {
		history, level string
		want           linearizability.Verdict
	}{
		{"wx0 wx1wy1 rx0ry1", "serializable", linearizability.VerdictViolation},
		{"wx0 wx1wy1 rx0ry1", "read-committed", linearizability.VerdictOK},
		{"wx0 wx1wy1 rx0ry rx1", "serializable", linearizability.VerdictOK},
		{"wx0 rx", "serializable", linearizability.VerdictViolation},
		{"ax0 ax1 rx10", "read-uncommitted", linearizability.VerdictViolation},
		{"ax0ax1 ax2 rx01 rx012", "serializable", linearizability.VerdictOK},
	} {
		h := parse(c.history)
		h[0].Initial = true
		report := checkAt(t, h, c.level)
		assert.Equal(t, c.want, report.Verdict, "%s at %s: %v", c.history, c.level, report)
	}
}
