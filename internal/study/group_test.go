package study

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/measure/critical"
	"quorumlab/internal/measure/stats"
	"quorumlab/internal/system/shard"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/digits"
	"quorumlab/internal/text/names"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// farClients places the leader in region A, with a 20 ms round trip to its nearest follower. Every round
// trip also includes twice the latency setting.
const farClients = "steady servers=3 regions=A+B+C/C+A+B:50ms:A-B=20ms:A-C=60ms leader=A latency=1ms sync=2ms clients=3 duration=2s"

func TestGroupedLatenciesMatchFormulas(t *testing.T) {
	const toQuorum = 20 + 2 + 2 // includes one sync
	toLeader := map[string]float64{"A": 2, "B": 22, "C": 62}
	reads := Vary("reads", "log", "lease")
	byRegion := measured(t, Study{Scenario: mustShorten(t, farClients+" read-share=1"), Vary: reads, GroupBy: ClientRegion, Measure: []Measure{p50}, Seeds: 3, Why: true})
	inB := strings.Replace(farClients, "/C+A+B", "/B", 1)
	byKind := measured(t, Study{Scenario: mustShorten(t, inB), Vary: reads, GroupBy: OperationKind, Measure: []Measure{p50}, Seeds: 3})
	for _, p := range []lab.Protocol{lab.Raft, lab.Paxos} {
		for region, trip := range toLeader {
			assert.InDelta(t, trip, byRegion.At(p, p50, "lease", region).Value, 0.01, region)
			assert.InDelta(t, trip+toQuorum, byRegion.At(p, p50, "log", region).Value, 0.01, region)
			assert.InDelta(t, trip, byRegion.PartAt(p, p50, string(critical.Network), "lease", region).Value, 0.01, region)
		}
		assert.InDelta(t, toLeader["B"], byKind.At(p, p50, "lease", "read").Value, 0.01)
		assert.InDelta(t, toLeader["B"]+toQuorum, byKind.At(p, p50, "log", "read").Value, 0.01)
		assert.InDelta(t, toLeader["B"]+toQuorum, byKind.At(p, p50, "lease", "write").Value, 0.01)
	}
	assert.Contains(t, byRegion.describeRows(), "region = C, A and B", "the regions must be in the same order as the clients")
	assert.Contains(t, byKind.describeRows(), "operation = read and write")
	assert.Contains(t, byKind.Summary(), "All 12 runs passed")

	example, err := byRegion.Example(byRegion.pointID(p50, 1, 0), "") // lease reads from C
	require.NoError(t, err)
	assert.InDelta(t, toLeader["C"], digits.Milliseconds(example.Path.Length()), 0.01)
}

// savedGroups splits a run's operations into groups, using the names and clients in its history file.
func savedGroups(t *testing.T, r *raw, g Grouping, regions []string) map[string]*raw {
	t.Helper()
	var file bytes.Buffer
	require.NoError(t, linearizability.WriteHistory(&file, r.Result.History()))
	lines := json.NewDecoder(&file)
	groups := make(map[string]*raw)
	for _, o := range r.Result.Operations {
		var line struct {
			Client      int
			Op, Outcome string
		}
		require.NoError(t, lines.Decode(&line))
		name := line.Op
		if g == ClientRegion {
			name = regions[(line.Client%1000-1)%len(regions)]
		}
		if groups[name] == nil {
			groups[name] = &raw{Result: r.Result, from: r.from, to: r.to}
		}
		if o.Outcome != linearizability.OutcomeFailed {
			groups[name].jobs = append(groups[name].jobs, wait{o.Called, o.Ended, line.Outcome == "ok"})
		}
	}
	return groups
}

func TestGroupedLatenciesMatchHistory(t *testing.T) {
	testflags.OnlySlow(t)
	const seeds = 3
	p90 := Percentile(90)
	s := mustShorten(t, "steady servers=3 regions=A+B+C/B+C:30ms reads=lease clients=5 duration=3s faults=crash,start=1500ms,target=leader")
	var runs []*raw
	for seed := range uint64(seeds) {
		runs = append(runs, rawRun(s, lab.Raft, 1+seed))
	}
	for g, count := range map[Grouping]int{OperationKind: 2, ClientRegion: 2} {
		table := measured(t, Study{Scenario: s, GroupBy: g, Measure: []Measure{Mean, p90}, Protocols: []lab.Protocol{lab.Raft}, Seeds: seeds})
		all, means := make(map[string][]float64), make(map[string][]float64)
		for _, r := range runs {
			for name, group := range savedGroups(t, r, g, []string{"B", "C"}) {
				times, _ := group.latencies()
				all[name] = append(all[name], times...)
				means[name] = append(means[name], group.mean().value)
			}
		}
		require.Equal(t, count, len(all))
		require.Len(t, table.Rows, 2*count)
		for name := range all {
			assert.InDelta(t, stats.Mean(means[name]), table.At(lab.Raft, Mean, name).Value, 1e-6, name)
			assert.InDelta(t, naivePercentile(all[name], 90), table.At(lab.Raft, p90, name).Value, 1e-6, name)
		}
	}
}

// Each combination of options must either produce groups that add up to the ungrouped study, or fail with
// an error that names --group-by.
func TestGroupByCombinesWithOtherOptions(t *testing.T) {
	testflags.OnlySlow(t)
	const crash = "faults=crash,start=1s,target=leader"
	scenarios := []Request{
		{Scenario: "steady", Set: []string{"regions=A+B+C:10ms", "clients=3", crash}},
		{Scenario: "queue-simple", Set: []string{"regions=A+B+C:10ms", crash}},
		{Scenario: "steady", Set: []string{"clients=2", "read-share=1", crash}},
		{Scenario: "steady", Set: []string{"regions=A+B+C:10ms", "rate=3", crash}},
		{Scenario: "log-simple", Set: []string{"regions=A+B+C:10ms", crash}},
		{Scenario: "steady", Set: []string{"regions=A+B+C:10ms", "rate=60", "faults=partition,start=1s,side=B"}},
	}
	varied := [][]string{nil, {"servers=3,5"}, {"servers=3,5", "loss=0,1%"}}
	measures := [][]string{{"mean", "p50"}, {"p50", "throughput"}}
	for _, r := range scenarios {
		r.Set = append(r.Set, "duration=2s")
		r.Seeds = 3
		for _, r.GroupBy = range []string{"operation", "region"} {
			for _, r.Vary = range varied {
				for _, r.Measure = range measures {
					for _, more := range []bool{false, true} {
						r.Why, r.Distribution, r.Timeline = more, more, more
						isValid := len(r.Vary) < 2 && !slices.Contains(r.Measure, "throughput") &&
							(r.GroupBy == "operation" && r.Scenario == "steady" || r.GroupBy == "region" && strings.HasPrefix(r.Set[0], "regions"))
						if !isValid {
							_, err := planned(r)
							assert.Equal(t, "group-by", names.FieldOf(err), r.Command())
						} else {
							t.Run(r.Command(), func(t *testing.T) { checkGroups(t, r) })
						}
					}
				}
			}
		}
	}
}

func checkGroups(t *testing.T, r Request) {
	s, err := r.Study()
	require.NoError(t, err)
	table := measured(t, s)
	s.GroupBy, s.Why = "", false
	whole := measured(t, s)
	assert.Equal(t, whole.Checks(), table.Checks())
	assert.Equal(t, whole.NoVerdict(), table.NoVerdict())
	assert.Equal(t, whole.options(), table.options())
	assert.NotContains(t, table.String(), r.GroupBy+" has no effect")
	assert.NotContains(t, table.String(), "The timeline excludes runs")
	for position := range whole.plan.positions {
		for protocol := range whole.Protocols {
			var times []float64
			for i := position; i < len(table.plan.positions); i += len(whole.plan.positions) {
				times = append(times, table.distributionAt(Mean, i, protocol).sorted...)
			}
			slices.Sort(times)
			want := whole.distributionAt(Mean, position, protocol)
			require.Len(t, times, len(want.sorted))
			if math.IsInf(want.exactBelow, 1) { // compare only exact values, because an incomplete operation is assigned its own group's maximum latency
				assert.Equal(t, want.sorted, times)
			}
		}
	}
	for _, row := range table.Rows {
		for protocol, b := range row.breakdowns {
			if e := row.Estimates[protocol]; b.mean != nil && !e.AtLeast {
				assert.InEpsilon(t, e.Value, b.mean.total(), 1e-3, "the components must sum to the estimate")
			}
		}
	}
	assert.NotEmpty(t, table.Slide().Panels)
	assert.Len(t, table.Views(), len(whole.Views()))
	assert.Contains(t, string(table.CSV()), r.GroupBy+",protocol,measure")
	assert.Contains(t, string(table.RunsCSV()), r.GroupBy+",protocol,seed")

	var paths []string
	for number := range 2 {
		part := Part{Request: r, Shard: shard.Shard{Number: number + 1, Count: 2}, Path: filepath.Join(t.TempDir(), "part.jsonl")}
		_, _, err := part.Run(t.Context(), 0, func(int, int) {})
		require.NoError(t, err)
		paths = append(paths, part.Path)
	}
	merged, _, err := Merge(paths, "")
	require.NoError(t, err)
	assert.Equal(t, string(table.CSV()), string(merged.CSV()))
	assert.Equal(t, string(table.RunsCSV()), string(merged.RunsCSV()))
	assert.Equal(t, table.viewTables(), merged.viewTables())
	_, err = json.Marshal(merged)
	assert.NoError(t, err)
}

func TestGroupMissingFromSomeRuns(t *testing.T) {
	raft := []lab.Protocol{lab.Raft}
	table := measured(t, Study{
		Scenario: mustShorten(t, "steady clients=1 duration=1s"), Vary: Vary("read-share", 0.5, 1),
		GroupBy: OperationKind, Measure: []Measure{Mean, p50}, Protocols: raft, Seeds: 3,
	})
	for _, m := range []Measure{Mean, p50} {
		assert.Equal(t, noOperations, table.At(lab.Raft, m, 1, "write").String())
		assert.Positive(t, table.At(lab.Raft, m, 0.5, "write").Value)
	}
	assert.PanicsWithValue(t, "the study requires 2 values, the last of which is the group, but got 1; it has "+table.describeRows(), func() { table.At(lab.Raft, Mean, 1) })

	rare := measured(t, Study{Scenario: mustShorten(t, "steady clients=1 duration=1s read-share=0.95"), GroupBy: OperationKind, Measure: []Measure{Mean}, Protocols: raft, Seeds: 12})
	assert.True(t, rare.At(lab.Raft, Mean, "write").partial)
	assert.InDelta(t, 5, rare.At(lab.Raft, Mean, "write").Value, 1, "a run without writes must not count as zero latency")
	assert.Contains(t, strings.Join(rare.Notes(), " "), "no operations in a group")

	regions := measured(t, Study{Scenario: mustShorten(t, "steady clients=2 duration=1s"), Vary: Vary("regions", "none", "A+B:10ms"), GroupBy: ClientRegion, Measure: []Measure{Mean}, Protocols: raft, Seeds: 3})
	assert.Positive(t, regions.At(lab.Raft, Mean, "none", noRegion).Value)
	assert.Equal(t, noOperations, regions.At(lab.Raft, Mean, "none", "B").String())
}

// A fault that affects one region is the cause of the latency only in that region, so its control
// experiment must measure the same group.
func TestControlExperimentMeasuresSameGroup(t *testing.T) {
	s := mustShorten(t, farClients+" faults=slow-network,start=500ms,target=C,latency=50ms;crash,start=1s,target=S3")
	table := measured(t, Study{Scenario: s, GroupBy: ClientRegion, Measure: []Measure{p50}, Protocols: []lab.Protocol{lab.Raft}, Seeds: 3, Why: true})
	f := table.findings()[0]
	require.Equal(t, "C", f.subject.row.Vary)
	require.NotEmpty(t, f.tried)
	assert.InDelta(t, 62+24, f.tried[0].estimate.Value, 0.01)
}

func TestGroupByUserDefinedCommands(t *testing.T) {
	study := func(text func(number int) string) Study {
		s := mustShorten(t, "steady servers=3 clients=2 think=5ms duration=1s")
		own := lab.CounterWorkload()
		s.Workload = lab.Workload{
			Name:    "own",
			Machine: own.Machine,
			Model:   linearizability.Own("own", 0, func(state int, _ string) (int, string) { return state, "" }, nil),
			Client: func() workload.Operations {
				next := own.Client()
				return func(r *rand.Rand, number int) workload.Invocation {
					i := next(r, number)
					i.Input = linearizability.Command{Text: text(number)}
					i.Output = func([]byte) (any, error) { return "", nil }
					return i
				}
			},
		}
		return Study{Scenario: s, GroupBy: OperationKind, Measure: []Measure{Mean}, Protocols: []lab.Protocol{lab.Raft}, Seeds: 3}
	}
	texts := []string{"transfer 1 2", " get_balance(3)", "42"}
	table := measured(t, study(func(number int) string { return texts[rand.New(rand.NewPCG(uint64(number), 0)).IntN(len(texts))] }))
	assert.Contains(t, table.describeRows(), "operation = get_balance, other and transfer")

	for want, text := range map[string]func(int) string{
		"want at most 20": func(number int) string { return fmt.Sprintf("%c%c", 'a'+number%23, 'a'+number%7) },
		"have no names":   func(int) string { return "[1]" },
	} {
		_, err := Run(t.Context(), study(text), 0, nil)
		assert.ErrorContains(t, err, want)
	}
}

func TestEmptyGroupsDoNotPreventVerdict(t *testing.T) {
	s := mustShorten(t, "steady servers=3 rate=200 latency=1ms sync=1ms duration=1s")
	table := measured(t, Study{Scenario: s, Vary: Vary("read-share", 0, 1), Measure: []Measure{Mean}, GroupBy: OperationKind, Seeds: 4})
	assert.Contains(t, table.Summary(), noOperations)
	assert.Contains(t, table.Answer()[0], "Raft and Paxos are equivalent.")
}
