package lab

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

func TestClassString(t *testing.T) {
	for class, want := range map[Class]string{
		{}:                           "none",
		{Inside, "Election Safety"}:  "invariant check: Election Safety",
		{Outside, "Linearizability"}: "history check: Linearizability",
		{Outside, NoPanic}:           "generic invariant check: No Panic",
		{Outside, ReplicasAgree}:     "generic invariant check: Replicas Agree",
		{Live, "Liveness"}:           "liveness check: Liveness",
		{Expected, "no lost orders"}: "expectation: no lost orders",
		{"TestOrders", "panic"}:      "TestOrders: panic",
	} {
		assert.Equal(t, want, class.String())
	}
}

// Replays and saved results identify an expectation by its text, so only the displayed label may
// change.
func TestExpectationLabels(t *testing.T) {
	bounded, endless := sim.Between(time.Second, 4*time.Second), sim.Between(500*time.Millisecond, 0)
	for _, c := range []struct {
		expectation   Expectation
		stored, shown string
	}{
		{AnswersWithin(bounded, 50*time.Millisecond), "answers within 50 ms between 1 s and 4 s", "responses within 50 ms between 1 s and 4 s"},
		{AnswersWithin(endless, time.Second), "answers within 1 s from 500 ms on", "responses within 1 s from 500 ms on"},
		{NoAnswersFrom(bounded, "S1+S2"), "no answers from S1 or S2 between 1 s and 4 s", "no responses from S1 or S2 between 1 s and 4 s"},
		{NoAnswersFrom(endless, sim.Leader), "no answers from the leader from 500 ms on", "no responses from the leader from 500 ms on"},
		{AtMostOnce("orders", "charge"), `the effect "charge" at most once for each message of orders`, `the effect "charge" at most once for each message in the orders queue`},
		{Check("answers from the cache", func(*CheckT, *Result) {}), "answers from the cache", "answers from the cache"},
	} {
		assert.Equal(t, Class{Expected, c.stored}, c.expectation.class())
		assert.Equal(t, "expectation: "+c.shown, c.expectation.class().String())

		saved := checkedExpectation{Expectation: c.expectation}.evidence()
		assert.Equal(t, c.stored, saved.Claim)
		assert.Contains(t, saved.WhyUnchecked(), strconv.Quote(c.shown))
	}
}

func TestFailedExpectationUsesDisplayLabel(t *testing.T) {
	const stored, shown = "answers within 1 ms between 1 s and 2 s", "responses within 1 ms between 1 s and 2 s"
	span := sim.Between(time.Second, 2*time.Second)
	s := Scenario{Duration: 2 * time.Second, Clients: []Load{{Rate: 20}}, Expect: []Expectation{AnswersWithin(span, time.Millisecond)}}
	r := Run(s, Raft, 1)
	require.Equal(t, Class{Expected, stored}, r.Failure)
	assert.Equal(t, stored, r.Summary().Invariant)

	_, focus := r.focus(Window{})
	for name, text := range map[string]string{
		"violation": r.Violation,
		"report":    r.Account(),
		"details":   r.Details(),
		"band":      r.BrokenSpans()[0].Label,
		"focus":     focus,
	} {
		assert.Contains(t, text, shown, name)
		assert.NotContains(t, text, stored, name)
	}
}

// The report for a panic must show its source location, and a shrunk run must panic at the same
// location.
func TestPanicLocationIsReportedAndPreserved(t *testing.T) {
	testflags.OnlySlow(t)
	s, p := misbehavingScenario(t, func(u *unruly, _ node.ID, r rsm.Request) {
		if u.kept.count++; u.kept.count > 3 {
			var none *unruly
			none.kept = nil
		}
	})
	r := Run(s, p, 1)
	assert.Equal(t, Class{Judge: Inside, Invariant: "panic"}, r.Failure)
	assert.Regexp(t, `Stack trace \(innermost call first\):\n  quorumlab/lab.TestPanicLocationIsReportedAndPreserved.func\d+  \S*verdict_labels_test.go:\d+\n`, r.Account())
	small, _, err := Shrink(t.Context(), r.Freeze(), s, p, Budget{Runs: 100}, func(Shrinking) {})
	require.NoError(t, err)
	assert.Equal(t, r.raisedAt(), small.Run(s, p).raisedAt())
	assert.Equal(t, 3, small.Servers, "the cluster must not shrink, because these servers support only one size")
}
