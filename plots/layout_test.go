package plots

import (
	"fmt"
	"image/color"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/recorder"

	"quorumlab/internal/testing/testflags"
)

func svgText(t *testing.T, f *Figure) string {
	t.Helper()
	svg, err := f.SVG()
	require.NoError(t, err)
	return string(svg)
}

// checkSlide checks the layout guarantees for a slide: legible labels, a minimum font size, and a height
// that exceeds a slide's only if the charts would otherwise have less than half of it.
func checkSlide(t *testing.T, name string, page *Figure) {
	t.Helper()
	checkLabels(t, name, page)
	l, err := page.layOut()
	require.NoError(t, err)
	textHeight := l.height - l.chartHeight
	assert.InDelta(t, float64(max(slideHeight, textHeight+slideHeight/2)), float64(l.height), 1e-6, name)
	for _, match := range regexp.MustCompile(`font-size:([0-9.]+)px`).FindAllStringSubmatch(svgText(t, page), -1) {
		size, _ := strconv.ParseFloat(match[1], 64)
		require.GreaterOrEqual(t, size, float64(slideHeight)/40, name)
	}
}

// slide returns a random slide, with bars if its x axis is categorical and curves if it is numeric.
func (g generator) slide() *Figure {
	x, positions := g.xAxis()
	protocols := []string{"Raft", "Paxos", g.name()}[:1+g.IntN(3)]
	var charts []Chart
	by := 1 + g.IntN(3)
	for measure := range 1 + g.IntN(3) {
		y, parts := Axis{Label: g.label() + strings.Repeat(".", measure)}, g.IntN(2)*(1+g.IntN(8))
		scale := []float64{0.1, 10, 10_000}[g.IntN(3)]
		for value := range by {
			chart := Chart{X: x, Y: y, Key: g.oneOf("", "servers", "election timeout")}
			chart.X.Log = x.Log && parts == 0 // bars have no logarithmic axis
			if by > 1 {
				chart.Heading = fmt.Sprint(g.name(), value)
			}
			for _, name := range protocols {
				curve := g.curve(name, positions, scale, 10, parts)
				if len(x.Names) > 0 {
					curve.Style = Bars
				}
				for _, p := range curve.Points {
					if g.IntN(4) == 0 && isFinite(p.Y) {
						curve.Labels = append(curve.Labels, Label{p, roundedText(p.Y)})
					}
				}
				chart.Curves = append(chart.Curves, curve)
			}
			charts = append(charts, chart)
		}
	}
	f := Slide(strings.Repeat(g.label()+" ", 3), charts...)
	f.Finding, f.Caption = g.label(), strings.Repeat(g.name()+"\n", g.IntN(9))
	return f
}

func TestGeneratedSlides(t *testing.T) {
	for seed := range uint64(testflags.Amount(5, 40)) {
		f := generator{rand.New(rand.NewPCG(seed, 0))}.slide()
		groups := 0
		for i, page := range f.Pages() {
			checkSlide(t, fmt.Sprintf("slide-%d-%d", seed, i), page)
			for _, c := range page.content().panels {
				groups += max(len(c.groups), 1)
			}
		}
		for _, c := range f.content().panels {
			groups -= max(len(c.groups), 1)
		}
		assert.Zero(t, groups, "seed %d: every chart and bar group must appear exactly once", seed)
	}
}

func TestEightBarGroupsFitOnOneSlide(t *testing.T) {
	for protocols := 1; protocols <= 3; protocols++ {
		for measures := 1; measures <= 2; measures++ {
			var charts []Chart
			for measure := range measures {
				chart := Chart{Y: Axis{Label: fmt.Sprint("measure ", measure)}}
				for _, name := range []string{"Raft", "Paxos", "VR"}[:protocols] {
					chart.Curves = append(chart.Curves, Curve{Name: name, Style: Bars})
				}
				for value := range 8 {
					chart.X.Names = append(chart.X.Names, fmt.Sprint("slow disk on the leader, and one follower down ", value))
					for i := range chart.Curves {
						chart.Curves[i].Points = append(chart.Curves[i].Points, Point{float64(value), float64(701 + value)})
					}
				}
				charts = append(charts, chart)
			}
			f := Slide("A question?", charts...)
			f.Finding, f.Caption = "A finding.", "The setup."
			name := fmt.Sprintf("eight-%d-%d", protocols, measures)
			require.Len(t, f.Pages(), map[bool]int{true: 1, false: measures}[protocols < 3], "%s: the figure must be split only if it has 48 bars", name)
			for _, page := range f.Pages() {
				checkSlide(t, name, page)
			}
			assert.Equal(t, protocols*measures, strings.Count(svgText(t, f), ">708<"), "each bar must be labelled with its value")
		}
	}
}

func TestSlideColoursAreUnambiguous(t *testing.T) {
	one := []Point{{0, 1}}
	parts := []Curve{{Name: "disk", Series: 7, Points: one}, {Name: "no quorum", Series: 16, Points: one}, {Name: "work", Series: 5, Points: one}}
	fills := fillsOf([]Chart{{Curves: []Curve{{Points: []Point{{0, 3}}, Parts: parts}}}})
	assert.Equal(t, fillOf(7), fills["disk"])
	assert.NotEqual(t, fills["disk"], fills["no quorum"])
	assert.Equal(t, fillOf(5), fills["work"])

	looks := looksByName([]Chart{{Curves: []Curve{{Name: "3 servers"}, {Name: "5 servers"}}}})
	assert.NotEqual(t, looks["3 servers"].colour, looks["5 servers"].colour)
	for _, l := range looks {
		assert.False(t, slices.Contains(seriesColours[:2], l.colour), "protocol colours must be reserved for protocols")
	}
}

func TestLargerComponentKeepsColourOnConflict(t *testing.T) {
	for small := range 27 {
		for large := range 27 {
			parts := []Curve{{Name: "small", Series: small, Points: []Point{{0, 1}}}, {Name: "large", Series: large, Points: []Point{{0, 9}}}}
			fills := fillsOf([]Chart{{Curves: []Curve{{Points: []Point{{0, 10}}, Parts: parts}}}})
			assert.Equal(t, fillOf(large).colour, fills["large"].colour)
			assert.Equal(t, fillOf(small).colour != fillOf(large).colour, fillOf(small).colour == fills["small"].colour, "series %d with larger series %d", small, large)
			assert.NotEqual(t, fills["small"], fills["large"], "series %d with larger series %d", small, large)
		}
	}
}

func TestBarLabelRoundingIsNotMisleading(t *testing.T) {
	bars := func(curves ...Curve) string {
		return svgText(t, Slide("title", Chart{X: Axis{Names: []string{"a"}}, Curves: curves}))
	}
	assert.Contains(t, bars(Curve{Style: Bars, Points: []Point{{0, 61.6}}, AtLeast: []float64{0}}), ">≥ 61<")
	svg := bars(Curve{Name: "Raft", Style: Bars, Points: []Point{{0, 24.51}}}, Curve{Name: "Paxos", Style: Bars, Points: []Point{{0, 24.49}}})
	assert.Equal(t, 2, strings.Count(svg, ">24.5<"))
}

func TestLabelIsNearestToItsOwnPoint(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		var chart Chart
		for _, name := range []string{"Raft", "Paxos"} {
			at := Point{48 + 4*random.Float64(), 48 + 4*random.Float64()}
			chart.Curves = append(chart.Curves, Curve{Name: name, Points: []Point{{0, 0}, at, {100, 100}}, Labels: []Label{{at, "375"}}})
		}
		own := panelOf(chart)
		labels, err := own.placeLabels(draw.Canvas{Rectangle: vg.Rectangle{Max: vg.Point{X: 500, Y: 250}}}, &own.plot, chartText)
		require.NoError(t, err)
		require.Len(t, labels, 2)
		for i, l := range labels {
			assert.Less(t, gap(centreOf(l.box), l.at), gap(centreOf(l.box), labels[1-i].at))
		}
	}
}

func TestLabelIsNearerToItsCurveThanToNeighbours(t *testing.T) {
	var chart Chart
	for i, name := range []string{"Raft", "Paxos", "Viewstamped Replication"} {
		chart.Curves = append(chart.Curves, Curve{Name: name, Style: Marked, Points: []Point{{0, 0}, {50, 45 + 5*float64(i)}, {100, 100}}})
	}
	chart.Curves[1].Labels = []Label{{chart.Curves[1].Points[1], "50"}}
	own := panelOf(chart)
	p, drawings := &own.plot, own.drawings
	c := draw.Canvas{Rectangle: vg.Rectangle{Max: vg.Point{X: 500, Y: 250}}}
	labels, err := own.placeLabels(c, p, chartText)
	require.NoError(t, err)
	require.Len(t, labels, 1)
	for _, other := range []int{0, 2} {
		marker := drawings[other].at(c, p, 50, chart.Curves[other].Points[1].Y)
		assert.Less(t, gap(centreOf(labels[0].box), labels[0].at), gap(centreOf(labels[0].box), marker))
	}
}

func TestLongProtocolNameIsNotTruncated(t *testing.T) {
	const name = "Viewstamped Replication"
	for _, style := range []CurveStyle{Bars, Marked} {
		chart := Chart{Curves: []Curve{{Name: "Raft", Style: style, Points: []Point{{0, 1}}}, {Name: name, Style: style, Points: []Point{{0, 2}}}}}
		assert.Contains(t, svgText(t, Slide("title", chart, chart)), ">"+name+"<")
	}
}

func TestLabelUsesCurveColour(t *testing.T) {
	curve := Curve{Name: "Raft", Points: []Point{{0, 1}, {1, 77}}, Labels: []Label{{Point{1, 77}, "77"}}}
	assert.Regexp(t, `(?i)fill:#0072B2[^>]*>77<`, svgText(t, Slide("title", Chart{Curves: []Curve{curve}})))
}

func TestSlideMergesSmallComponents(t *testing.T) {
	bar := Curve{Name: "Raft", Points: []Point{{0, 100}}}
	for i, value := range []float64{1, 30, 25, 15, 11, 9, 6, 2, 1} {
		bar.Parts = append(bar.Parts, Curve{Name: fmt.Sprint("part ", i), Series: i, Points: []Point{{0, value}}})
	}
	f := Slide("title", Chart{X: Axis{Names: []string{""}}, Curves: []Curve{bar}})
	var drawn []string
	for _, s := range f.content().panels[0].groups[0].bars[0].segments {
		drawn = append(drawn, fmt.Sprint(s.name, ": ", s.value))
	}
	assert.Equal(t, []string{"part 1: 30", "part 2: 25", "part 3: 15", "part 4: 11", "part 5: 9", "other: 10"}, drawn)
	assert.Equal(t, "part 0", bar.Parts[0].Name, "the caller's chart must not be modified")
}

func TestTicksAndPointsAreLabelledOnSlide(t *testing.T) {
	x := Axis{Label: "load", Ticks: []float64{10, 990, 1000}}
	curve := Curve{Name: "Raft", Style: Marked, Points: []Point{{10, 4}, {990, 306}, {1000, 400}}}
	curve.Labels = []Label{{curve.Points[1], "306"}}
	f := Slide("title", Chart{X: x, Y: Axis{Label: "latency (ms)", Log: true}, Curves: []Curve{curve}})
	checkSlide(t, "numbers", f)
	svg := svgText(t, f)
	for _, text := range []string{"latency (ms, log scale)", "5", "20", "200", "306", "990"} {
		assert.Contains(t, svg, ">"+text+"<")
	}
}

// textPosition returns the position at which a string starts in an SVG. Y increases downwards.
func textPosition(t *testing.T, svg, text string) (place Point) {
	t.Helper()
	match := regexp.MustCompile(`x="([^"]+)" y="([^"]+)"[^>]*>` + text + `<`).FindStringSubmatch(svg)
	require.NotNil(t, match, text)
	_, err := fmt.Sscan(match[1]+" "+match[2], &place.X, &place.Y)
	require.NoError(t, err)
	return place
}

func TestSlideBarsAreToScale(t *testing.T) {
	curve := Curve{Name: "Paxos", Style: Bars, Points: []Point{{0, 11}, {1, 31}, {2, 91}}}
	svg := svgText(t, Slide("title", Chart{X: Axis{Names: []string{"a", "b", "c"}}, Curves: []Curve{curve}}))
	short, middle, long := textPosition(t, svg, "11"), textPosition(t, svg, "31"), textPosition(t, svg, "91")
	assert.InDelta(t, 3, (long.X-middle.X)/(middle.X-short.X), 0.01)
}

func TestEachCurveIsLabelledAtItsEnd(t *testing.T) {
	low := Curve{Name: "Raft", Points: []Point{{0, 9}, {1, 1}}}
	high := Curve{Name: "Paxos", Points: []Point{{0, 1}, {1, 9}}}
	svg := svgText(t, Slide("title", Chart{Curves: []Curve{low, high}}))
	assert.Less(t, textPosition(t, svg, "Paxos").Y+100, textPosition(t, svg, "Raft").Y)
}

func TestDescriptionIsEscaped(t *testing.T) {
	f := Slide("title", Chart{})
	f.Description = "</desc><b>\x00&"
	assert.Contains(t, svgText(t, f), "<desc>&lt;/desc&gt;&lt;b&gt; &amp;\n</desc>")
	checkSlide(t, "description", f)
}

func TestLegendIsCompleteIfLastPanelIsEmpty(t *testing.T) {
	points := []Point{{X: 1, Y: 1}, {X: 2, Y: 2}}
	full := Chart{Curves: []Curve{{Name: "Raft", Points: points}, {Name: "Paxos", Points: points}}}
	for _, ofRaft := range [][]Point{nil, points} {
		svg := svgText(t, Slide("Latency", full, Chart{Curves: []Curve{{Name: "Raft", Points: ofRaft}, {Name: "Paxos"}}}))
		assert.True(t, strings.Contains(svg, ">Raft<") && strings.Contains(svg, ">Paxos<"))
	}
}

func TestNegligibleErrorBarIsOmitted(t *testing.T) {
	strokes := func(low float64) int {
		canvas := new(recorder.Canvas)
		table := barTable{content: &content{}, pitch: 40}
		table.drawBar(draw.NewCanvas(canvas, 500, 100), barAxis{scale: scale{high: 8}, length: 400}, stackedBar{colour: blue, total: 8, low: low, high: 8}, 50)
		return len(canvas.Actions)
	}
	assert.Equal(t, strokes(8), strokes(7.99))
	assert.Greater(t, strokes(7), strokes(8))
}

func TestPanelHeadingStandsOutFromAxisLabel(t *testing.T) {
	curve := Curve{Name: "Raft", Points: []Point{{0, 1}, {1, 2}}}
	svg := svgText(t, Slide("title", Chart{Heading: "5 servers", Y: Axis{Label: "elections"}, Curves: []Curve{curve}}))
	assert.Regexp(t, `bold[^>]*>5 servers<`, svg)
	assert.NotRegexp(t, `bold[^>]*>elections<`, svg)
}

func TestScatterSeriesLabelIgnoresOutlier(t *testing.T) {
	name := regexp.MustCompile(`<text[^>]*>Raft</text>`)
	placeName := func(outlier int) string {
		run := Run{Name: "Raft"}
		for i := range 20 {
			run.Operations = append(run.Operations, Operation{Call: time.Duration(i) * time.Second, Latency: time.Millisecond, Outcome: OK})
		}
		run.Operations[outlier].Latency = 500 * time.Millisecond
		return name.FindString(svgText(t, LatencyOfRuns(run)))
	}
	require.NotEmpty(t, placeName(5))
	assert.Equal(t, placeName(5), placeName(19))
}

func TestEveryFaultOnSlideIsLabelledOrCounted(t *testing.T) {
	for count, labelled := range map[int]int{2: 2, 3: 3, 5: 2} {
		chart := Chart{Curves: []Curve{{Name: "Raft", Points: []Point{{0, 1}, {10, 1}}}}}
		for i := range count {
			chart.Faults = append(chart.Faults, Band{Start: time.Duration(i) * time.Second, End: 10 * time.Second, Label: "down"})
		}
		svg := svgText(t, Slide("title", chart))
		assert.Equal(t, labelled, strings.Count(svg, ">down<"))
		assert.Equal(t, count == 5, strings.Contains(svg, ">and 3 more faults<"))
	}
}

func TestSlideUsesSameStyleForCurvesInSameSeries(t *testing.T) {
	points := []Point{{X: 1, Y: 1}}
	for _, style := range []CurveStyle{Marked, Dots, Bars} {
		for _, c := range []struct {
			series [3]int
			last   string // name of the last curve
			like   int    // index of the curve that the last curve must resemble
		}{
			{[3]int{1, 2, 1}, "", 0},
			{[3]int{1, 2, 2}, "", 1},
			{[3]int{1, 2, 1}, "published", 0},
			{[3]int{}, "", 1},
		} {
			var charts []Chart
			for i, name := range []string{"Raft", "large", c.last} {
				charts = append(charts, Chart{Curves: []Curve{{Name: name, Series: c.series[i], Points: points, Style: style}}})
			}
			var looks []look
			for _, chart := range Slide("", charts...).content().panels {
				if chart.hasBars() {
					looks = append(looks, look{colour: chart.groups[0].bars[0].colour})
				} else {
					looks = append(looks, chart.drawings[0].look)
				}
			}
			assert.NotEqual(t, looks[0].colour, looks[1].colour, "%v %v", style, c)
			assert.Equal(t, looks[c.like], looks[2], "%v %v", style, c)
		}
	}
}

func TestEveryCurveOfProtocolHasItsColour(t *testing.T) {
	names := []string{"Raft, before", "paxos", "Raft, after", "etcd", "Multi-Paxos, batched", "Raft, 5 servers"}
	for _, style := range []CurveStyle{Line, Marked, Bars, Dotted} {
		var chart Chart
		for _, name := range names {
			chart.Curves = append(chart.Curves, Curve{Name: name, Style: style, Points: []Point{{0, 1}}})
		}
		looks := Slide("title", chart).content().panels[0].looks
		for i, want := range map[int]color.Color{0: blue, 1: vermillion, 2: blue, 4: vermillion, 5: blue} {
			assert.Equal(t, want, looks[i].colour, "%s, style %d", names[i], style)
		}
		assert.NotContains(t, []color.Color{blue, vermillion}, looks[3].colour)
		for i, l := range looks {
			assert.NotContains(t, looks[:i], l, "%s must differ from the other curves", names[i])
		}
	}
}
