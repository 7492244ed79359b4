package scenarios_test

// These tests make plots for a lecture. Change them, and look at the result:
//
//	go test ./scenarios -run Plot -v -artifacts

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/plots"
	"quorumlab/sim"
)

// Ready-made plots of two runs: what clients notice when the leader crashes.
func TestPlotOutage(t *testing.T) {
	skipIfShort(t)
	s := lab.Scenario{
		Title:    "The leader crashes",
		Servers:  3,
		World:    dataCentre,
		Workload: lab.KeyValueWorkload(16, false),
		Clients:  fiveClients,
		Duration: 7 * time.Second,
		Faults: func(*rand.Rand, int) sim.Schedule {
			return sim.Schedule{sim.Crash{Span: sim.Between(2*time.Second, 3*time.Second), Target: sim.Leader}}
		},
	}
	raft, paxos := lab.Run(s, lab.Raft, *firstSeed), lab.Run(s, lab.Paxos, *firstSeed)
	printRuns(t, raft, paxos)
	for _, r := range []*lab.Result{raft, paxos} {
		require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
		assert.Positive(t, r.LeaderChanges())
		save(t, "latency-"+r.Protocol.Name, plots.LatencyOverTime(r.Plot()))
	}
	save(t, "throughput", plots.ThroughputOverTime(raft.Plot(), paxos.Plot()))
	save(t, "distribution", plots.LatencyDistribution(raft.Plot(), paxos.Plot()))
}

// A chart of your own: the more messages are lost, the fewer operations get done.
func TestPlotLoss(t *testing.T) {
	skipIfShort(t)
	chart := plots.Chart{X: plots.Axis{Label: "messages lost (%)"}, Y: plots.Axis{Label: "operations per second"}}
	for i, p := range lab.Protocols() {
		curve := plots.Curve{Name: p.Family, Series: i}
		for _, percent := range []float64{0, 1, 2, 5, 10} {
			r := lab.Run(lab.Scenario{
				Servers:  3,
				World:    sim.Config{Network: sim.Network{Latency: sim.Constant(5 * ms), Loss: percent / 100}},
				Workload: lab.KeyValueWorkload(16, false),
				Clients:  []lab.Load{{Sessions: 4}},
				Duration: 5 * time.Second,
			}, p, *firstSeed)
			require.Equal(t, linearizability.VerdictOK, r.Verdict, r.Violation)
			answered := slices.DeleteFunc(r.Operations, func(o lab.Operation) bool {
				return o.Outcome != linearizability.OutcomeOK || o.Called < time.Second // leave out the first election
			})
			perSecond := float64(len(answered)) / (r.Scenario.Duration - time.Second).Seconds()
			fmt.Fprintf(t.Output(), "%-5s %2.0f %% lost: %3.0f operations per second\n", p.Family, percent, perSecond)
			curve.Points = append(curve.Points, plots.Point{X: percent, Y: perSecond})
		}
		assert.Less(t, curve.Points[len(curve.Points)-1].Y, curve.Points[0].Y)
		chart.Curves = append(chart.Curves, curve)
	}
	save(t, "loss", plots.Charts("Throughput of four clients on a lossy network", chart))
}

// save draws a figure. With -artifacts it is kept, as SVG and PNG.
func save(t *testing.T, name string, f *plots.Figure) {
	command := fmt.Sprintf("go test ./scenarios -run %s -seed %d -artifacts", t.Name(), *firstSeed)
	if *seeds > 0 {
		command += fmt.Sprint(" -seeds ", *seeds)
	}
	f.Caption = strings.TrimSpace(f.Caption + "\n" + command)
	path := filepath.Join(t.ArtifactDir(), name)
	require.NoError(t, f.Save(path+".svg"))
	if artifacts() {
		require.NoError(t, f.Save(path+".png"))
	}
}
