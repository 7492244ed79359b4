package evidence

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// report returns the summary lines for a test in which every protocol passed.
func report(unit string, all ...Evidence) []string {
	var passed []Passed
	for _, e := range all {
		passed = append(passed, Passed{e, Judge(e, Options{Unit: unit})})
	}
	return strings.Split(Report(passed, unit), "\n")
}

// checkedRuns returns the evidence from three runs whose operations Porcupine has checked.
func checkedRuns(protocol string, operations int) Evidence {
	return Evidence{
		Protocol:     protocol,
		Runs:         3,
		Operations:   Operations{Called: operations, Answered: operations},
		Linearizable: map[string]int{"Porcupine": operations},
	}
}

func assertFitsWidth(t *testing.T, lines []string) {
	t.Helper()
	for _, line := range lines {
		assert.LessOrEqual(t, utf8.RuneCountInString(line), Width, line)
	}
}

func TestTableAlignsColumns(t *testing.T) {
	raft, paxos := checkedRuns("raft", 1_234_567_890), checkedRuns("multi-päxos", 98)
	raft.Hits = map[string]int{LeaderCrashed: 6, ServerCrashed: 2}
	paxos.Hits = map[string]int{LeaderCrashed: 12}
	raft.Invariants, paxos.Invariants = []string{"a", "b"}, []string{"a"}
	raft.Resumed, paxos.Resumed = 3, 2

	assert.Equal(t, []string{
		"                    leaders  others   operations     invariants  service",
		"             seeds  crashed  crashed  linearizable   held        resumed",
		"raft         3      6        2        1,234,567,890  2           yes",
		"multi-päxos  3      12       0        98             1           checked in 2",
		"Only faults that took effect are counted. Checkers: Porcupine.",
	}, report("seed", raft, paxos))
}

func TestTableOmitsZeroColumnsExceptCompletedOperations(t *testing.T) {
	raft := Evidence{Protocol: "raft", Runs: 1, Invariants: []string{"a"}, Resumed: 1}
	paxos := Evidence{Protocol: "paxos", Runs: 1, Invariants: []string{"a"}}

	assert.Equal(t, []string{
		"       reads and  invariants  service",
		"       writes     held        available",
		"raft   0          1           yes",
		"paxos  0          1           not checked",
	}, report("", raft, paxos))
}

func TestWideTableIsSplitIntoStackedTables(t *testing.T) {
	raft, paxos := checkedRuns("raft", 1000), checkedRuns("paxos", 2000)
	raft.Hits = map[string]int{LeaderCrashed: 4, ServerCrashed: 5, "disk-corruption": 6, "leadership-transfer": 7}
	paxos.Hits = map[string]int{"network-partition": 8}
	raft.WritesRead, paxos.WritesRead = 10, 20
	raft.Invariants = []string{"a"}
	paxos.Expectations = []Expectation{{Claim: "a", Met: 3}}
	raft.Resumed, paxos.Resumed = 3, 3

	assert.Equal(t, []string{
		"              leaders  others   disk-corruption  leadership-transfer  network-partition",
		"       seeds  crashed  crashed  faults           faults               faults",
		"raft   3      4        5        6                7                    0",
		"paxos  3      0        0        0                0                    8",
		"       operations    writes with  invariants  expectations  service",
		"       linearizable  later reads  held        met           resumed",
		"raft   1,000         10           1           0             yes",
		"paxos  2,000         20           0           1             yes",
		"Only faults that took effect are counted. Checkers: Porcupine.",
	}, report("seed", raft, paxos))
}

func TestLastColumnDoesNotWrap(t *testing.T) {
	e := checkedRuns("paxos", 260)
	e.Hits = map[string]int{LeaderCrashed: 1, "crash": 4, "pause": 3, "loss": 2, "delay": 1}
	e.WritesRead, e.Resumed = 71, 3
	e.Invariants = []string{"a"}
	e.Expectations = []Expectation{{Claim: "a", Met: 3}}
	assert.Equal(t, []string{
		"                                                    writes",
		"                                                    with",
		"              leaders  other   fault  operations    later   invariants  expectations  service",
		"       seeds  crashed  faults  kinds  linearizable  reads   held        met           resumed",
		"paxos  3      1        10      4      260           71      1           1             yes",
	}, report("seed", e, e)[:5])

	for range 20 {
		e.Protocol += "s"
		assert.Contains(t, compare([]Evidence{e, e}, "seed"), "expectations  service")
	}
}

// As the protocol name grows, it pushes each column in turn past the maximum table width.
func TestTableFitsWidthAndKeepsEveryColumn(t *testing.T) {
	widest := 0
	for length := 1; length <= 80; length++ {
		e := checkedRuns(strings.Repeat("é", length), 1000)
		e.Hits = map[string]int{LeaderCrashed: 4, ServerCrashed: 5, "loss": 6, "pause": 7}
		e.WritesRead, e.Resumed = 8, 3

		lines := report("seed", e, checkedRuns("paxos", 2000))
		assertFitsWidth(t, lines)
		var cells []string
		for _, line := range lines[:len(lines)-1] {
			widest = max(widest, utf8.RuneCountInString(line))
			if row, ok := strings.CutPrefix(line, e.Protocol); ok {
				cells = append(cells, strings.Fields(row)...)
			}
		}
		require.Equal(t, []string{"3", "4", "5", "6", "7", "1,000", "8", "yes"}, cells, "name length %d", length)
	}
	assert.Equal(t, Width, widest, "a table that fits exactly must not be split")
}

func TestManyFaultKindsAreSummedInOneColumn(t *testing.T) {
	raft, paxos := checkedRuns("raft", 10), checkedRuns("paxos", 20)
	raft.Hits = map[string]int{ServerCrashed: 9, "delay": 1, "loss": 2, "pause": 4}
	paxos.Hits = map[string]int{"loss": 8, "partition": 16}

	assert.Equal(t, []string{
		"       servers  other   fault  operations",
		"       crashed  faults  kinds  linearizable",
		"raft   9        7       3      10",
		"paxos  0        24      2      20",
		"Only faults that took effect are counted. Checkers: Porcupine.",
	}, report("", raft, paxos))
}

func TestTableShowsSeedCountIfFaultMissedSomeSeeds(t *testing.T) {
	crashed := func(protocol string, runs int, listed bool) Evidence {
		e := checkedRuns(protocol, 10)
		e.Hits = map[string]int{LeaderCrashed: 5}
		e.HitRuns = map[string]int{LeaderCrashed: runs}
		e.Faults = []Fault{{Name: "crash", Listed: listed, Planned: 6, Hit: 5}}
		return e
	}

	assert.Equal(t, []string{
		"               leaders          operations",
		"        seeds  crashed          linearizable",
		"some    3      in 2 of 3 seeds  10",
		"all     3      5                10",
		"random  3      5                10",
		"Only faults that took effect are counted. Checkers: Porcupine.",
	}, report("seed", crashed("some", 2, true), crashed("all", 3, true), crashed("random", 2, false)))
}

func TestCheckersAreListedPerProtocolIfTheyDiffer(t *testing.T) {
	raft, paxos := checkedRuns("raft", 30), checkedRuns("paxos", 1500)
	paxos.Linearizable = map[string]int{"Porcupine": 300, "fast checker": 1200}

	assert.Equal(t, []string{
		"       operations",
		"       linearizable",
		"raft   30",
		"paxos  1,500",
		"Checkers: raft (Porcupine), paxos (Porcupine: 300; fast checker: 1,200).",
	}, report("", raft, paxos))
}

func TestTableWithUncheckedProtocol(t *testing.T) {
	raft, custom := checkedRuns("raft", 30), checkedRuns("custom", 40)
	custom.Linearizable = nil

	assert.Equal(t, []string{
		"        operations  operations",
		"        completed   linearizable",
		"raft    30          30",
		"custom  40          0",
		"Checkers: raft (Porcupine).",
	}, report("", raft, custom))
}

func TestNotesFollowTheTable(t *testing.T) {
	long := strings.Repeat("word ", 30) + "end."
	lines := strings.Split(Report([]Passed{
		{checkedRuns("raft", 10), Judgement{Notes: []string{"First.", long}}},
		{checkedRuns("paxos", 20), Judgement{Notes: []string{"Second."}}},
	}, ""), "\n")

	assertFitsWidth(t, lines)
	require.Len(t, lines, 9)
	assert.Equal(t, []string{"Checkers: Porcupine.", "raft: note: First."}, lines[4:6])
	assert.Equal(t, "raft: note: "+long, lines[6]+strings.TrimPrefix(lines[7], " "), "the second line is indented")
	assert.Equal(t, "paxos: note: Second.", lines[8])
}

func TestSingleProtocolIsSummarisedInASentence(t *testing.T) {
	summary := strings.Repeat("fact, ", 20) + "end"
	lines := strings.Split(Report([]Passed{
		{checkedRuns("raft", 10), Judgement{Summary: summary, Notes: []string{"A caveat."}}},
	}, "seed"), "\n")

	assertFitsWidth(t, lines)
	require.Len(t, lines, 3)
	assert.Equal(t, "raft: "+summary, lines[0]+strings.TrimPrefix(lines[1], " "), "the second line is indented")
	assert.Equal(t, "note: A caveat.", lines[2])
}

func TestLongFootnoteIsWrapped(t *testing.T) {
	var all []Evidence
	for i := range 6 {
		e := checkedRuns(fmt.Sprint("protocol", i), 10)
		e.Linearizable["fast checker"] = i + 1
		all = append(all, e)
	}

	lines := report("", all...)
	assertFitsWidth(t, lines)
	assert.Contains(t, strings.Join(lines, " "), "protocol5 (Porcupine: 10; fast checker: 6).")
}

func TestReportOfNoProtocolsIsEmpty(t *testing.T) {
	assert.Empty(t, Report(nil, "seed"))
}

func TestCrashFaultsAreDistinguishedFromCrashedServers(t *testing.T) {
	e := Evidence{Runs: 1, Hits: map[string]int{"crash": 1}}
	assert.Contains(t, e.summary(""), "1 crash fault took effect")
	e.AddHit(ServerCrashed, 3)
	assert.Contains(t, e.summary(""), "3 servers crashed, 1 additional crash fault took effect")
}

func TestEmptyHistoryIsNotReportedAsAStall(t *testing.T) {
	e := Evidence{Runs: 1}
	assert.Equal(t, "no reads or writes to check", e.summary(""))
	assert.NotContains(t, compare([]Evidence{e, e}, ""), "completed")
	e.Called = 1
	assert.Equal(t, "0 operations completed", e.summary(""))
}

func TestOnlyOneAbandonedMessageIsReported(t *testing.T) {
	short, long := GiveUp{"one row"}, GiveUp{"many more rows"}
	for _, c := range []struct{ better, worse GiveUp }{{short, long}, {GiveUp{"any row"}, short}, {long, GiveUp{}}} {
		for _, order := range [][]GiveUp{{c.better, c.worse}, {c.worse, c.better}} {
			var seeds Evidence
			var protocols []Passed
			for _, g := range order {
				e := Evidence{Runs: 1, Invariants: []string{"any"}, GiveUp: g}
				seeds.Add(e)
				protocols = append(protocols, Passed{e, Judge(e, Options{})})
			}
			assert.Equal(t, []string{c.better.Note}, Judge(seeds, Options{}).Notes)
			_, notes, _ := strings.Cut(Report(protocols, "seed"), "note: ")
			assert.Equal(t, c.better.Note, notes)
		}
	}
}

func TestDiscardIsReportedOnceInAdditionToAbandonedMessage(t *testing.T) {
	var seeds Evidence
	seeds.Add(Evidence{Runs: 1, Invariants: []string{"any"}, GiveUp: GiveUp{"parked"}})
	seeds.Add(Evidence{Runs: 1, Invariants: []string{"any"}, Discard: GiveUp{"discarded"}})
	passed := Passed{seeds, Judge(seeds, Options{})}
	_, notes, _ := strings.Cut(Report([]Passed{passed, passed}, "seed"), "note: ")
	assert.Equal(t, "parked\nnote: discarded", notes)
}
