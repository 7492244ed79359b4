package plots

import (
	"flag"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/legible"
	"quorumlab/internal/testing/testflags"
)

var pictures = flag.String("pictures", "", "write the figures whose labels are checked to this directory")

func checkLabels(t *testing.T, name string, f *Figure) {
	t.Helper()
	svg, err := f.SVG()
	require.NoError(t, err)
	legible.Check(t, name, svg)
	if *pictures != "" {
		require.NoError(t, f.Save(filepath.Join(*pictures, name+".png")))
	}
}

func TestLegibilityCheckFindsEachProblem(t *testing.T) {
	const svg = `<svg viewBox="0 0 200 100"><g transform="scale(1, -1) translate(0, -100)">
		<path d="M0,0L30,0L30,20L0,20Z" style="fill:#C8C8C8" />
		<text x="2" y="-5" transform="scale(1, -1)" style="font-size:11px">S3 down (was leader)</text>
		<text x="180" y="-80" transform="scale(1, -1)" style="font-size:11px">too far</text>
		<text x="50" y="-50" transform="scale(1, -1)" style="font-size:11px">level</text>
		<text x="100" y="-50" transform="scale(1, -1)" style="font-size:11px">fine</text>
		<g transform="rotate(90)"><text x="40" y="60" transform="scale(1, -1)" style="font-size:11px">upright</text></g>
	</g></svg>`
	problems, err := legible.Problems([]byte(svg))
	require.NoError(t, err)
	assert.Equal(t, []string{`"S3 down (was leader)" does not fit inside its box`, `"too far" extends beyond the page`, `"upright" overlaps "level"`}, problems)
}

func TestRunFigureLabelsAreLegible(t *testing.T) {
	all := clusterFigures()
	maps.Copy(all, figures(leaderCrash("Raft", 400), leaderCrash("Paxos", 300)))
	for name, f := range all {
		checkLabels(t, name, f)
	}
}

// generator creates random figures with labels and values that are hard to lay out.
type generator struct{ *rand.Rand }

func (g generator) oneOf(texts ...string) string { return texts[g.IntN(len(texts))] }

func (g generator) name() string {
	return g.oneOf("on", "3", "leader", "quorum reads", "lognormal(20ms,0.5)", "Viewstamped Replication (revisited)",
		"partition,start=1s,end=3s,side=leader,direction=inward;crash,start=2s,end=2500ms,target=follower")
}

func (g generator) label() string {
	return g.oneOf("", "servers", "p99 latency (ms)", "longest time without an answer, mean of the runs (ms)",
		"p99.9 time from publish to acknowledgement, for the consumers in the furthest region (ms)")
}

func (g generator) xAxis() (x Axis, positions []float64) {
	x.Label = g.label()
	kind, factor := g.IntN(3), math.Pow10(g.IntN(7)-3)
	for i := range 1 + g.IntN(12) {
		switch kind {
		case 0:
			x.Names = append(x.Names, g.name())
			positions = append(positions, float64(i))
		case 1:
			positions = append(positions, factor*float64(i+1))
		case 2:
			x.Log = true
			positions = append(positions, factor*math.Pow(2.5, float64(i)))
		}
	}
	if kind > 0 {
		x.Ticks = positions
	}
	return x, positions
}

func (g generator) curve(name string, positions []float64, scale, growth float64, parts int) Curve {
	c := Curve{Name: name, Style: Marked, Parts: make([]Curve, parts)}
	for i, x := range positions {
		y := scale * math.Pow(growth, float64(i)/float64(len(positions))) * (1 + g.Float64())
		band := Range{x, 0.9 * y, y * (1 + g.Float64()/2)}
		switch g.IntN(12) {
		case 0:
			y = math.NaN()
		case 1:
			c.AtLeast = append(c.AtLeast, x)
		case 2:
			c.Overloaded = append(c.Overloaded, x)
			y = math.NaN()
		}
		c.Points = append(c.Points, Point{x, y})
		c.Band = append(c.Band, band)
		for p := range c.Parts {
			share := g.Float64() / 2
			if p == parts-1 {
				share = 1
			}
			name := []string{"network", "disk", "waiting behind other work", "clients finding the leader"}[p%4] + strings.Repeat("'", p/4)
			c.Parts[p] = Curve{Name: name, Series: 2 * p, Points: append(c.Parts[p].Points, Point{x, share * y})}
			y -= share * y
		}
	}
	return c
}

func (g generator) figure() *Figure {
	x, positions := g.xAxis()
	protocols := []string{"Raft", "Paxos", g.name(), "etcd"}[:1+g.IntN(4)]
	var faults []Band
	if g.IntN(4) == 0 && len(x.Names) == 0 {
		x = Axis{Label: x.Label, Min: -0.5, Max: 3}
		positions = []float64{-0.2, 1, 2}
		faults = []Band{
			{End: time.Duration(g.IntN(3000)) * time.Millisecond, Label: g.name()},
			{Start: time.Second, End: 2 * time.Second, Label: g.name()},
		}
	}
	var charts []Chart
	by := 1 + g.IntN(4)
	for measure := range 1 + g.IntN(3) {
		scale, growth, parts := math.Pow10(g.IntN(8)-2), math.Pow10(g.IntN(3)), g.IntN(2)*(1+g.IntN(8))
		y := Axis{Label: g.label() + strings.Repeat(".", measure), Log: growth == 100}
		for range by {
			chart := Chart{X: x, Y: y, Faults: faults}
			if parts > 0 { // Save rejects these for bars
				chart.X.Log, chart.Y.Log, chart.Faults = false, false, nil
			}
			if by > 1 {
				chart.Heading = "faults=" + g.name()
			}
			for _, name := range protocols {
				chart.Curves = append(chart.Curves, g.curve(name, positions, scale, growth, parts))
			}
			charts = append(charts, chart)
		}
	}
	f := Charts(g.label(), charts...)
	f.Finding, f.Caption = g.label(), g.name()
	return f
}

func TestGeneratedChartLabelsAreLegible(t *testing.T) {
	for seed := range uint64(testflags.Amount(5, 80)) {
		checkLabels(t, fmt.Sprint("seed-", seed), generator{rand.New(rand.NewPCG(seed, 0))}.figure())
	}
}
