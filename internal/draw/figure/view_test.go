package figure

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/study"
	"quorumlab/plots"
)

func TestAxisWithClippedPeaksHasNoHeadroom(t *testing.T) {
	y := study.Axis{Max: 400}
	charts := lineCharts([]study.Panel{{Y: y, CutsPeaks: true}, {Y: y}})
	assert.True(t, charts[0].CutPeaks)
	assert.Equal(t, 400.0, charts[0].Y.Max)
	assert.False(t, charts[1].CutPeaks)
	assert.Zero(t, charts[1].Y.Max, "a limit would hide the data that a user adds")
	assert.Greater(t, slices.Max(charts[1].Y.Cover), 400.0)
}

func TestLowerBoundDoesNotMarkTheOtherSideOfAStep(t *testing.T) {
	steps := []study.Point{{X: -1, Y: 5}, {X: 0, Y: 5}, {X: 0, Y: 90, AtLeast: true}, {X: 1, Y: 90, AtLeast: true}}
	curve := lineCharts([]study.Panel{{Curves: []study.Curve{{Points: steps}}}})[0].Curves[0]
	var marked []float64
	for _, p := range curve.Points {
		if slices.Contains(curve.AtLeast, p.X) {
			marked = append(marked, p.Y)
		}
	}
	assert.Equal(t, []float64{90, 90}, marked)
}

func TestUnstablePointIsMarked(t *testing.T) {
	curves := []study.Curve{{Name: "Raft", Points: []study.Point{{X: 0, Y: 5}, {X: 1, Y: 124, Unstable: true}}}}
	for want, x := range map[string]study.Axis{">not stabilised<": {}, ">124, not stabilised<": {Names: []string{"a", "b"}}} {
		svg, err := plots.Slide("", mainCharts([]study.Panel{{X: x, Curves: curves}})...).SVG()
		require.NoError(t, err)
		assert.Equal(t, 1, strings.Count(string(svg), want))
	}
}

func TestRerunFollowsTheRowThatItRepeats(t *testing.T) {
	curve := func(xs ...float64) []study.Curve {
		c := study.Curve{Name: "Raft"}
		for _, x := range xs {
			c.Points = append(c.Points, study.Point{X: x, Y: 1})
		}
		return []study.Curve{c}
	}
	panel := study.Panel{X: study.Axis{Names: []string{"near", "far"}}, Curves: curve(0, 1), Controls: []study.Control{{Label: "alone", Curves: curve(0)}}}
	svg, err := plots.Slide("", barChart(panel)).SVG()
	require.NoError(t, err)
	assert.Regexp(t, `(?s)>near<.*>near, rerun alone<.*>far<`, string(svg))
}
