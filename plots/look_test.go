package plots

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
)

func lines(count int, series bool) (c Chart) {
	for i := range count {
		curve := Curve{Name: fmt.Sprint("curve ", i), Points: []Point{{0, 1}, {1, 2}}}
		if series {
			curve.Series = i
		}
		c.Curves = append(c.Curves, curve)
	}
	return c
}

func TestMeasuredCurvesNeverLookLikeFormulas(t *testing.T) {
	figures := [][]Chart{ThroughputOverTime(leaderCrash("Raft", 200)).Charts, LatencyOverTime(leaderCrash("Raft", 200)).Charts}
	for count := 1; count <= 12; count++ {
		withProtocols := lines(count, false)
		withProtocols.Curves = append(withProtocols.Curves, named("Raft", "Paxos", "Raft, p99")...)
		stacked := Chart{Curves: []Curve{{Points: []Point{{0, 1}}, Parts: []Curve{{Name: "part", Points: []Point{{0, 1}}}}}}}
		figures = append(figures, []Chart{lines(count, false)}, []Chart{lines(count, true)}, []Chart{withProtocols}, []Chart{lines(count, false), stacked})
	}
	for _, charts := range figures {
		for _, l := range curveLooks(charts) {
			ink := toNRGBA(l.colour)
			assert.False(t, ink.R == ink.G && ink.G == ink.B, "%v is black or grey", ink)
			for dash := range slices.Chunk(l.line().Dashes, 2) {
				assert.Greater(t, dash[0], 2*lineWidth, "a dash that looks like a dot")
			}
		}
	}
}

func TestDashesDependOnlyOnTheLinesOfFigure(t *testing.T) {
	dashed := func(charts ...Chart) (all []bool) {
		for _, p := range Slide("", charts...).content().panels {
			for _, d := range p.drawings {
				all = append(all, len(d.line().Dashes) > 0)
			}
		}
		return all
	}
	raft, paxos := Curve{Name: "Raft", Points: []Point{{0, 1}, {1, 1}}}, Curve{Name: "Paxos", Points: []Point{{0, 9}, {1, 9}}}
	of := func(curves ...Curve) Chart { return Chart{Curves: curves} }
	assert.Equal(t, []bool{false, false}, dashed(of(raft), of(paxos)))
	assert.Equal(t, []bool{false, false}, dashed(of(paxos, Curve{Labels: []Label{{Text: "a label"}}})))
	assert.Equal(t, []bool{false, true, true}, dashed(of(raft, paxos), of(paxos)))
	assert.Equal(t, []bool{false, true}, dashed(of(Curve{Name: "Raft"}, paxos)))
}

func TestAnnotationsAddNoDataAndUseFigureFont(t *testing.T) {
	svgOf := func(c Chart) string {
		svg, err := Slide("", c).SVG()
		require.NoError(t, err)
		return string(svg)
	}
	c := Chart{Curves: []Curve{{Points: []Point{{0, 0}, {2, 2}, {4, 4}}}}}
	shapes := strings.Count(svgOf(c), "<path")
	for at, dots := range map[Point]int{{2, 2}: 1, {1, 1}: 0, {1, 3}: 0} {
		c.Curves[0].Labels = []Label{{at, "label"}}
		assert.Equal(t, shapes+dots, strings.Count(svgOf(c), "<path"), at)
	}

	labels, err := plotter.NewLabels(plotter.XYLabels{XYs: plotter.XYs{{X: 3, Y: 1}}, Labels: []string{"layer"}})
	require.NoError(t, err)
	c.Layers = []plot.Plotter{Named("named", labels)}
	l, err := Slide("", c).layOut()
	require.NoError(t, err)
	for _, text := range drawnTexts(t, l) {
		assert.Equal(t, chartText.Font.Variant, text.face.Font.Variant, text.text)
	}
}

func TestFaultLabelsDoNotSeparateAxisFromItsLabel(t *testing.T) {
	raft, paxos := leaderCrash("Raft", 50), leaderCrash("Paxos", 50)
	paxos.Faults = paxos.Faults[1:]
	for _, f := range []*Figure{LatencyOverTime(raft), LatencyOfRuns(raft, raft), LatencyOfRuns(raft, paxos)} {
		l, err := f.layOut()
		require.NoError(t, err)
		heights := make(map[string]vg.Length)
		for _, text := range drawnTexts(t, l) {
			heights[text.text] = text.box.Min.Y
		}
		require.Contains(t, heights, "latency (ms, log scale)")
		assert.Greater(t, heights["crash leader"], heights["latency (ms, log scale)"])
	}
}
