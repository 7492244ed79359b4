package plots

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/recorder"

	"quorumlab/internal/testing/testflags"
)

// valueLabels returns the texts that match the pattern, and those among them that an error bar, a
// marker or an arrow crosses.
func valueLabels(t *testing.T, f *Figure, pattern string) (drawn, crossed []string) {
	t.Helper()
	page, err := f.layOut()
	require.NoError(t, err)
	c := &recordingCanvas{page: page}
	page.draw(c)
	var dots []vg.Point
	var width vg.Length
	for _, action := range c.Actions {
		switch a := action.(type) {
		case *recorder.SetLineWidth:
			width = a.Width
		case *recorder.Stroke:
			if hairline < width && width < lineWidth { // excludes the grid and the curves' lines
				dots = append(dots, dotsAlong(a.Path)...)
			}
		case *recorder.Fill:
			if slices.ContainsFunc(a.Path, func(part vg.PathComp) bool { return part.Type == vg.ArcComp }) {
				dots = append(dots, dotsAlong(a.Path)...)
			}
		}
	}
	isLabel := regexp.MustCompile("^(" + pattern + ")$").MatchString
	for _, label := range drawnTexts(t, page) {
		if !isLabel(label.text) {
			continue
		}
		drawn = append(drawn, label.text)
		label.box.Min.Y += descent * label.face.Font.Size // digits end at the baseline
		if slices.ContainsFunc(dots, func(dot vg.Point) bool { return intersect(label.box, vg.Rectangle{Min: dot, Max: dot}) }) {
			crossed = append(crossed, label.text)
		}
	}
	return drawn, crossed
}

// dotsAlong samples the lines of a path, and the extreme points of its circles.
func dotsAlong(path vg.Path) (dots []vg.Point) {
	for i, part := range path {
		switch r := part.Radius; part.Type {
		case vg.LineComp:
			from := path[i-1].Pos
			steps := 1 + int(gap(from, part.Pos))
			for step := range steps + 1 {
				dots = append(dots, from.Add(part.Pos.Sub(from).Scale(vg.Length(step)/vg.Length(steps))))
			}
		case vg.ArcComp:
			for _, offset := range []vg.Point{{X: r}, {X: -r}, {Y: r}, {Y: -r}} {
				dots = append(dots, part.Pos.Add(offset))
			}
		}
	}
	return dots
}

func TestLabelsMoveAwayFromErrorBarsInPaperColumn(t *testing.T) {
	raft := Curve{
		Name: "Raft", Style: Marked, Points: []Point{{100, 130}, {200, 240}, {400, 524}},
		Band:   []Range{{100, 92, 164}, {200, 214, 272}, {400, 428, 640}},
		Labels: []Label{{Point{100, 130}, "130"}, {Point{400, 524}, "524"}},
	}
	paxos := Curve{
		Name: "Paxos", Style: Marked, Points: []Point{{100, 128}, {200, 262}, {400, 443}},
		Band:   []Range{{100, 83, 168}, {200, 208, 318}, {400, 396, 493}},
		Labels: []Label{{Point{100, 128}, "128"}, {Point{400, 443}, "443"}},
	}
	x := Axis{Label: "election timeout (ms)", Ticks: []float64{100, 200, 400}}
	f := Slide("title", Chart{X: x, Y: Axis{Label: "outage (ms)"}, Curves: []Curve{raft, paxos}})
	require.NoError(t, f.SetSize(85, 65))
	require.NoError(t, f.SetRange("y", 0, 600))
	drawn, crossed := valueLabels(t, f, "130|524|128|443")
	assert.Len(t, drawn, 4)
	assert.Empty(t, crossed)
}

// chartWithIntervals returns a chart whose values lie between 101 and 199 and are not multiples of
// five, so that no value label looks like a tick label.
func (g generator) chartWithIntervals(styles ...CurveStyle) (chart Chart) {
	for i := range 1 + g.IntN(4) {
		curve := Curve{Name: fmt.Sprint("curve ", i), Style: styles[g.IntN(len(styles))]}
		for x := range 3 {
			p := Point{float64(x), float64(101 + 5*g.IntN(20) + g.IntN(4))}
			curve.Points = append(curve.Points, p)
			curve.Band = append(curve.Band, Range{p.X, p.Y - 40*g.Float64(), p.Y + 60*g.Float64()})
			if g.IntN(2) == 0 {
				curve.Labels = append(curve.Labels, Label{p, fmt.Sprint(p.Y)})
			}
			if g.IntN(8) == 0 {
				curve.AtLeast = append(curve.AtLeast, p.X)
			}
		}
		chart.Curves = append(chart.Curves, curve)
	}
	return chart
}

func TestNoValueLabelIsCrossed(t *testing.T) {
	for seed := range uint64(testflags.Amount(1, 30)) {
		g := generator{rand.New(rand.NewPCG(seed, 2))}
		points, bars := g.chartWithIntervals(Marked, Marked, Line, Dots, Rings), g.chartWithIntervals(Bars)
		bars.X.Names = []string{"a", "b", "c"}
		categories, stacked := g.chartWithIntervals(Marked), g.chartWithIntervals(Bars)
		categories.X, stacked.X = bars.X, bars.X
		for i, c := range stacked.Curves {
			part := Curve{Name: "part"}
			for _, p := range c.Points {
				part.Points = append(part.Points, Point{p.X, p.Y / 2})
			}
			stacked.Curves[i].Parts = []Curve{part, {Name: "rest", Series: 1, Points: part.Points}}
		}
		for kind, f := range map[string]*Figure{
			"points": Slide("title", points), "categories": Slide("title", categories), "bars": Slide("title", bars),
			"stacked": Slide("title", stacked), "stacked chart": Charts("title", stacked),
		} {
			for _, s := range []size{{}, paperColumn} {
				f.size = s
				_, crossed := valueLabels(t, f, `(≥ )?1\d[1-46-9]`)
				assert.Empty(t, crossed, "%s, seed %d, size %v", kind, seed, s)
			}
		}
	}
}
