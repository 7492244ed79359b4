package etcdraft_test

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/examples/etcdraft"
	"quorumlab/examples/textbookpaxos"
	"quorumlab/examples/textbookraft"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/plots"
	"quorumlab/scenarios/comparison"
	"quorumlab/sim"
)

var update = flag.Bool("update", false, "regenerate the manual's figure of the differences between Raft and Paxos")

const (
	// differencesPage states which Raft-Paxos differences other implementations reproduce. Examples cannot
	// import internal packages, so a test in internal/study checks our reports against the same page.
	differencesPage   = "../../docs/teaching/differences.md"
	differencesFigure = "../../docs/teaching/differences.svg"
	figureVersion     = "v3.7.0" // the etcd-io/raft version that the figure was measured with
)

// Indexes into implementations and estimates.
const (
	raftOurs = iota
	raftEtcd
	paxosOurs
	raftTextbook
	paxosTextbook
)

var implementations = []struct {
	label    string
	protocol lab.Protocol
}{
	raftOurs:      {"our Raft", lab.Raft},
	raftEtcd:      {"etcd's Raft", etcdraft.Protocol()},
	paxosOurs:     {"our Paxos", lab.Paxos},
	raftTextbook:  {"textbook Raft", textbookraft.Protocol},
	paxosTextbook: {"textbook Paxos", textbookpaxos.Protocol},
}

// The textbook implementations have no pre-vote, so they are compared only with each other.
var pairs = []struct{ raft, paxos int }{{raftOurs, paxosOurs}, {raftEtcd, paxosOurs}, {raftTextbook, paxosTextbook}}

// cause is a suspected reason for a difference between Raft and Paxos. The etcd adapter always uses
// pre-vote, so the settings must leave it enabled.
type cause struct {
	name          string
	metric        comparison.Measure
	axis          string
	seeds         int
	settings      string
	with, without string // additional settings that make the cause present or absent
	noTextbook    bool
}

var causes = []cause{
	{
		name: "Split votes", metric: comparison.LongestGap, axis: "longest response gap (ms)", seeds: 200,
		settings: "servers=3 rate=100 duration=4s faults=crash,start=2s,target=leader",
		with:     "latency=20ms",
		without:  "latency=1ms",
	},
	{
		name: "Election restriction", metric: comparison.Leaderless, axis: "time without a leader (ms)", seeds: 50,
		settings: "servers=5 rate=20 duration=5s",
		with:     "faults=constrained-election,start=1s,end=4s,lag=500ms",
		without:  "faults=constrained-election,start=1s,end=4s,lag=1ns",
	},
	{
		name: "Leadership transfers", metric: comparison.LongestGap, axis: "longest response gap (ms)", seeds: 100,
		settings:   "servers=5 regions=cloud leader=VA rate=50 duration=3s",
		with:       "faults=transfer,at=1.5s,target=S5",
		noTextbook: true,
	},
	{
		name: "Leader placement", metric: comparison.Mean, axis: "mean latency (ms)", seeds: 150,
		settings: "servers=5 clients=1 duration=3s",
		with:     "regions=JP+IR+CA+OR+VA/VA",
		without:  "latency=20ms",
	},
	{
		name: "Log holes", metric: comparison.P50, axis: "median latency (ms)", seeds: 20,
		settings: "servers=5 rate=100 duration=4s",
		with:     "loss=0.2",
	},
}

// estimates holds one result per implementation. It omits the textbook pair if a cause does not
// apply to it.
type estimates []comparison.Estimate

// TestReplication checks that the manual describes a cause as replicated if and only if the other
// implementations reproduce its effect, and that the manual's figure shows these measurements.
func TestReplication(t *testing.T) {
	page := readPage(t)
	var charts []plots.Chart
	for _, c := range causes {
		t.Run(c.name, func(t *testing.T) {
			with, without := c.measure(t, c.with), c.measure(t, c.without)
			for i := range with {
				t.Logf("%-14s %v with the trigger, %v without", implementations[i].label, with[i], without[i])
			}
			row := regexp.MustCompile(`(?m)^\| ` + c.name + ` \|.*\| (yes|no) \|`).FindSubmatch(page)
			require.NotNil(t, row, "%s has no row for this cause", differencesPage)
			assert.Equal(t, string(row[1]) == "yes", isReplicated(with, without),
				"correct %s and the flag in internal/study/experiment_causes.go", differencesPage)
			charts = append(charts, c.chart(with, without))
		})
	}
	if len(charts) == len(causes) && etcdraft.Version == figureVersion {
		checkFigure(t, charts)
	}
}

func readPage(t *testing.T) []byte {
	page, err := os.ReadFile(differencesPage)
	if errors.Is(err, fs.ErrNotExist) {
		t.Skip("this is a copy of the example, without Quorumlab's manual")
	}
	require.NoError(t, err)
	return page
}

// TestReplicationOfElectionTraffic checks the manual's table of the bytes that servers exchange
// during an election. It omits the textbook pair, whose messages have no sizes.
func TestReplicationOfElectionTraffic(t *testing.T) {
	page := readPage(t)
	for i, implementation := range implementations[:raftTextbook] {
		if i == raftEtcd && etcdraft.Version != figureVersion {
			continue
		}
		upToDate := electionKilobytes(t, implementation.protocol, "")
		lagging := electionKilobytes(t, implementation.protocol, ";partition,start=1s,end=3s,side=S3")
		row := fmt.Sprintf("| %s | %.1f kB | %.1f kB |", implementation.label, upToDate, lagging)
		t.Log(row)
		assert.True(t, bytes.Contains(page, []byte(row)), "%s does not contain the row %s", differencesPage, row)
	}
}

// electionKilobytes returns the mean traffic that the two followers receive from each other between
// the leader's crash and the election of its successor.
func electionKilobytes(t *testing.T, p lab.Protocol, moreFaults string) float64 {
	const seeds, crash = 100, 3 * time.Second
	s, err := lab.Scenario{}.With("servers=3", "leader=S1", "duration=4s", "rate=50", "read-share=0", "value-size=1024",
		"faults=crash,start=3s,target=S1"+moreFaults)
	require.NoError(t, err)
	total := 0
	for seed := range uint64(seeds) {
		_, err := lab.Measure(s, p, seed+1, func(w *sim.World) {
			w.Observe(sim.ObserverFunc(func(e *sim.Event) {
				isBetweenFollowers := min(e.Machine, e.Peer) == 2 && max(e.Machine, e.Peer) == 3
				if e.At >= crash && w.Leader() == 0 && isBetweenFollowers {
					total += e.Message.(node.Sizer).Size()
				}
			}), sim.Delivered)
		})
		require.NoError(t, err)
	}
	return float64(total) / seeds / 1000
}

// TestReplicationOfFailedLink checks the manual's table of a failed link between the leader and a
// follower. It omits etcd's Raft, whose adapter always uses pre-vote.
func TestReplicationOfFailedLink(t *testing.T) {
	page := readPage(t)
	measure := func(i int, more ...string) (changes, gap comparison.Estimate) {
		settings := "servers=3 leader=S1 rate=100 duration=6s measure-during=faults faults=partition,start=1s,end=5s,side=S1,other=S3"
		s, err := lab.Scenario{}.With(append(strings.Fields(settings), more...)...)
		require.NoError(t, err)
		p, metrics := implementations[i].protocol, []comparison.Measure{comparison.Elections, comparison.LongestGap}
		results, err := comparison.Study{Scenario: s, Protocols: []lab.Protocol{p}, Measure: metrics, Seeds: 30}.Run(t.Context())
		require.NoError(t, err, implementations[i].label)
		return results.At(p, comparison.Elections), results.At(p, comparison.LongestGap)
	}
	measureRow := func(i int, more ...string) (changes, gap comparison.Estimate) {
		changes, gap = measure(i, more...)
		row := fmt.Sprintf("| %s | %.1f | %.0f ms |", implementations[i].label, changes.Value, gap.Value)
		t.Log(row)
		assert.True(t, bytes.Contains(page, []byte(row)), "%s does not contain the row %s", differencesPage, row)
		return changes, gap
	}
	for _, pair := range []struct {
		raft, paxos int
		settings    []string
	}{{raftOurs, paxosOurs, []string{"additions=off"}}, {raftTextbook, paxosTextbook, nil}} {
		raftChanges, raftGap := measureRow(pair.raft, pair.settings...)
		paxosChanges, paxosGap := measureRow(pair.paxos, pair.settings...)
		assert.Greater(t, paxosChanges.Low, raftChanges.High, "%s must change leader more often", implementations[pair.paxos].label)
		assert.Greater(t, raftGap.Low, paxosGap.High, "%s must have longer outages", implementations[pair.raft].label)
	}
	for _, i := range []int{raftOurs, paxosOurs} {
		changes, _ := measure(i)
		assert.Zero(t, changes.Value, "%s must keep its leader if the extensions are enabled", implementations[i].label)
	}
}

func (c cause) measure(t *testing.T, trigger string) (all estimates) {
	s, err := lab.Scenario{}.With(strings.Fields(c.settings + " " + trigger)...)
	require.NoError(t, err)
	for i, implementation := range implementations {
		if c.noTextbook && i >= raftTextbook {
			break
		}
		p := implementation.protocol
		study := comparison.Study{Scenario: s, Protocols: []lab.Protocol{p}, Measure: []comparison.Measure{c.metric}, Seeds: c.seeds}
		results, err := study.Run(t.Context())
		require.NoError(t, err, implementation.label)
		e := results.At(p, c.metric)
		require.False(t, math.IsNaN(e.Value), "%s has no result", implementation.label)
		all = append(all, e)
	}
	return all
}

// isReplicated reports whether, in every pair of implementations, the Raft-Paxos difference has the
// same sign, the confidence intervals do not overlap, and removing the cause reduces the difference.
func isReplicated(with, without estimates) bool {
	raftIsHigher := with[raftOurs].Value > with[paxosOurs].Value
	for _, p := range pairs {
		if p.paxos >= len(with) {
			continue
		}
		higher, lower := with[p.raft], with[p.paxos]
		if !raftIsHigher {
			higher, lower = lower, higher
		}
		separate := higher.Low > lower.High
		shrinks := math.Abs(without[p.raft].Value-without[p.paxos].Value) < higher.Value-lower.Value
		if !separate || !shrinks {
			return false
		}
	}
	return true
}

func TestReplicationCriteria(t *testing.T) {
	around := func(values ...float64) (all estimates) {
		for _, v := range values {
			all = append(all, comparison.Estimate{Value: v, Low: v - 1, High: v + 1})
		}
		return all
	}
	equal := around(5, 5, 5, 5, 5)
	assert.True(t, isReplicated(around(9, 9, 5, 9, 5), equal), "Raft is higher")
	assert.True(t, isReplicated(around(5, 5, 9, 5, 9), equal), "Paxos is higher")
	assert.True(t, isReplicated(around(9, 9, 5), equal), "no textbook pair")
	assert.False(t, isReplicated(around(6, 9, 5, 9, 5), equal), "our intervals overlap")
	assert.False(t, isReplicated(around(9, 6, 5, 9, 5), equal), "etcd's interval overlaps")
	assert.False(t, isReplicated(around(9, 9, 5, 5, 9), equal), "the textbook pair is reversed")
	assert.False(t, isReplicated(around(9, 9, 5, 9, 5), around(5, 9, 5, 5, 5)), "etcd differs without the trigger")
}

// chart plots the results of each pair of implementations when the cause is present.
func (c cause) chart(with, without estimates) plots.Chart {
	chart := plots.Chart{
		Heading: "Not replicated: " + strings.ToLower(c.name),
		X:       plots.Axis{Names: []string{"our pair", "with etcd", "textbook"}},
		Y:       plots.Axis{Label: c.axis},
		Curves:  []plots.Curve{{Name: "Raft", Style: plots.Bars}, {Name: "Paxos", Style: plots.Bars}},
	}
	if isReplicated(with, without) {
		chart.Heading = "Replicated: " + strings.ToLower(c.name)
	}
	if c.noTextbook {
		chart.X.Names = chart.X.Names[:2]
	}
	for x, p := range pairs[:len(chart.X.Names)] {
		for i, e := range (estimates{with[p.raft], with[p.paxos]}) {
			curve := &chart.Curves[i]
			curve.Points = append(curve.Points, plots.Point{X: float64(x), Y: e.Value})
			curve.Band = append(curve.Band, plots.Range{X: float64(x), Low: e.Low, High: e.High})
			if e.AtLeast {
				curve.AtLeast = append(curve.AtLeast, float64(x))
			}
		}
	}
	return chart
}

func checkFigure(t *testing.T, charts []plots.Chart) {
	figure := plots.Slide("Five differences between Raft and Paxos, in three pairs of implementations", charts...)
	figure.Caption = "Lower is better, and error bars show 95 % confidence intervals. The second pair is etcd-io/raft " + figureVersion +
		" and our Paxos. The textbook pair has neither pre-vote nor leadership transfers."
	require.NoError(t, figure.Save(filepath.Join(t.ArtifactDir(), "differences.png")))
	if *update {
		require.NoError(t, figure.Save(differencesFigure))
	}
	want, err := figure.SVG()
	require.NoError(t, err)
	saved, err := os.ReadFile(differencesFigure)
	require.NoError(t, err)
	assert.True(t, bytes.Equal(want, saved), "%s is out of date; run this test with -update", differencesFigure)
}
