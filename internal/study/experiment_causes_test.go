package study

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
)

func withTimeout(p lab.Protocol) lab.Protocol {
	return withSettingsOf(p, lab.Settings{ElectionTimeout: 400 * ms, Heartbeat: 50 * ms, EqualTerms: true, CandidateBackoff: true})
}

func withoutParallelWrites(p lab.Protocol) lab.Protocol {
	return withSettingsOf(p, lab.Settings{NoParallelWrite: true, EqualTerms: true, CandidateBackoff: true})
}

// One protocol has a handicap that is not a known cause. A control experiment could still close the gap by
// slowing the other protocol down, so the original runs must show no evidence of any known cause.
func TestRunsShowNoEvidenceOfUnrelatedCauses(t *testing.T) {
	const crash = "steady servers=3 latency=5ms clients=2 duration=3500ms faults=crash,start=2s,target=leader"
	cases := []struct {
		handicap func(lab.Protocol) lab.Protocol
		line     string
		measures []Measure
	}{
		{withoutParallelWrites, "steady servers=3 latency=1ms sync=5ms clients=1 duration=1s", []Measure{Mean, Throughput}},
		{withTimeout, crash, []Measure{LongestGap, Leaderless, Mean, Availability, Throughput}},
		{withTimeout, crash + " think=1ms loss=0.02", []Measure{LongestGap, Leaderless}},
	}
	for _, c := range cases[:testflags.Amount(1, len(cases))] {
		for _, protocols := range [][]lab.Protocol{{c.handicap(lab.Raft), lab.Paxos}, {c.handicap(lab.Paxos), lab.Raft}} {
			s := Study{Scenario: mustShorten(t, c.line), Protocols: protocols, Seeds: testflags.Amount(5, 24), Why: true}
			table := measuredWith(t, s, c.measures)
			for _, f := range table.findings() {
				require.Equal(t, ofProtocols, f.kind, "%v", table)
				for _, cause := range table.possibleCauses(f.subject) {
					assert.NotEqual(t, shown, table.supportInRuns(f, cause), "%s in %v of %s: %s", cause.cause, f.subject.row.Measure, protocols[0].Name, c.line)
				}
			}
		}
	}
}

// The old leader crashes during a transfer. Rejecting requests cannot prolong the time without a leader.
func TestLeaderlessTimeIsNotBlamedOnRejectedRequests(t *testing.T) {
	const line = "steady servers=3 leader=S1 latency=10ms rate=20 duration=2500ms faults=transfer,at=1s,target=S2;crash,start=1015ms,target=S1"
	table := measured(t, Study{Scenario: mustShorten(t, line), Measure: []Measure{Leaderless}, Seeds: 20, Why: true})
	assert.Contains(t, printedExplanations(t, table)[0], "No known cause explains the difference")
}

// Raft is slower here because its removed leader does not transfer leadership. None of its elections fails.
func TestSlowLeaderRemovalIsNotAttributedToKnownCause(t *testing.T) {
	testflags.OnlySlow(t)
	s := mustShorten(t, "steady servers=3 leader=S1 clients=2 duration=1500ms faults=membership,at=700ms,members=S2+S3+S4")
	stepsDown := lab.Raft
	stepsDown.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		config := raft.DefaultConfig(servers)
		config.NoHandOver = true
		return func(env node.Env) node.Handler { return raft.New(env, config, machine()) }
	}
	table := measured(t, Study{Scenario: s, Protocols: []lab.Protocol{stepsDown, lab.Paxos}, Measure: []Measure{LongestGap}, Seeds: 10, Why: true})
	assert.Regexp(t, "^The longest .* No known cause explains the difference", printedExplanations(t, table)[0])

	table = measured(t, Study{Scenario: s, Measure: []Measure{LongestGap}, Seeds: 10})
	for _, p := range []lab.Protocol{lab.Raft, lab.Paxos} {
		assert.Less(t, table.At(p, LongestGap).Value, 75.0, "%s needs no election timeout", p.Name)
	}
}

// The leader abandons the transfer, so its successor encounters a longer log. The successor still wins the
// election, so the delay must not be attributed to the election restriction.
func TestTransferDelayIsNotBlamedOnElectionRestriction(t *testing.T) {
	s := mustShorten(t, "steady regions=cloud leader=VA rate=50 duration=3s faults=transfer,at=1.5s,target=S5")
	table := measuredWith(t, Study{Scenario: s, Seeds: 10, Why: true}, []Measure{LongestGap})
	assert.Equal(t, unsupported, table.supportInRuns(table.findings()[0], whoCanLead))
	assert.NotContains(t, table.Caption(), "different regions")
}

// A control experiment that modifies both protocols explains nothing if it closes the gap only by making the
// better protocol worse.
func TestControlMustImproveWorseProtocol(t *testing.T) {
	table := &Table{plan: &Plan{study: Study{Margin: DefaultMargin, Protocols: []lab.Protocol{lab.Raft, lab.Paxos}}}}
	around := func(value float64) Estimate {
		return MeanOf([]float64{value - 1, value, value + 1, value - 1, value + 1})
	}
	row := Row{Measure: Mean, measured: []Estimate{around(200), around(100)}}
	for _, c := range []struct {
		cause    knownCause
		after    float64
		explains bool
	}{{competingCandidates, 100, true}, {competingCandidates, 200, false}, {whoCanLead, 200, true}} {
		p := pair{
			controlled{experiment: c.cause.experiment, original: side{row, 0}, estimate: around(c.after)},
			controlled{experiment: c.cause.experiment, original: side{row, 1}, estimate: around(c.after)},
		}
		in := investigation{Table: table}
		assert.Equal(t, c.explains, in.explains(&finding{subject: side{row, 0}}, p, shown), "%s, %g", c.cause.cause, c.after)
	}
}

// This test compares the known causes with the table in docs/teaching/differences.md. TestReplication in
// examples/etcdraft checks that table against measurements.
func TestUnconfirmedCausesAreMarkedImplementationSpecific(t *testing.T) {
	page, err := os.ReadFile("../../docs/teaching/differences.md")
	require.NoError(t, err)
	rows := map[string]string{
		splitVotes.cause: "Split votes",
		whoCanLead.cause: "Election restriction",
		transfers.cause:  "Leadership transfers",
		placement.cause:  "Leader placement",
		holes.cause:      "Log holes",
	}
	for _, c := range append([]knownCause{formats}, commonCauses...) {
		replicated := false
		if name, isTested := rows[c.cause]; isTested {
			row := regexp.MustCompile(`(?m)^\| ` + name + ` \|.*\| (yes|no) \|`).FindSubmatch(page)
			require.NotNil(t, row, name)
			replicated = string(row[1]) == "yes"
		}
		assert.Equal(t, replicated, c.replicated, c.cause)
		assert.Equal(t, !replicated, strings.Contains(displayName(c.cause), "in these implementations"), c.cause)
	}
}
