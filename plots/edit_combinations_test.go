package plots

import (
	"bytes"
	"fmt"
	"image/color"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot/plotter"

	"quorumlab/internal/testing/legible"
	"quorumlab/internal/testing/testflags"
)

// edit is a change that a user might make to the first chart of a figure.
type edit struct {
	name  string
	apply func(f *Figure, c *Chart)
	// appliesTo, if not nil, selects the charts on which the edit means anything.
	appliesTo func(Chart) bool
	// rejection, if not nil, returns a part of the error that Save must return for a chart, or "".
	rejection func(Chart) string
	// inSVG and inCSV must appear in those files afterwards, if they are not empty.
	inSVG, inCSV string
}

func hasPoints(c Chart) bool { return len(c.Curves) > 0 && len(c.Curves[0].Points) > 1 }

func hasNumericY(c Chart) bool { return len(c.Y.Names) == 0 }

func ifBars(message string) func(Chart) string {
	return func(c Chart) string {
		if c.hasBars() {
			return message
		}
		return ""
	}
}

// middleOf returns a position at which a chart has data.
func middleOf(c Chart) Point {
	if hasPoints(c) {
		points := slices.DeleteFunc(slices.Clone(c.Curves[0].Points), func(p Point) bool { return !isFinite(p.Y) })
		return points[len(points)/2]
	}
	corners := c.layerCorners()
	return Point{(corners[0].X + corners[1].X) / 2, (corners[0].Y + corners[1].Y) / 2}
}

func scaleY(curves []Curve, factor float64) {
	for _, c := range curves {
		for i := range c.Points {
			c.Points[i].Y *= factor
		}
		for i, r := range c.Band {
			c.Band[i] = Range{r.X, factor * r.Low, factor * r.High}
		}
		for i := range c.Labels {
			c.Labels[i].Y *= factor
		}
		scaleY(c.Parts, factor)
	}
}

var magenta = color.NRGBA{R: 0xFE, B: 0xFD, A: 0xFF}

var edits = []edit{
	{name: "rename y", apply: func(_ *Figure, c *Chart) { c.Y.Label = "quux" }, inSVG: ">quux", inCSV: ",quux,"},
	{name: "rename x", apply: func(_ *Figure, c *Chart) { c.X.Label = "corge" }, inSVG: ">corge", inCSV: ",corge,"},
	{name: "heading", apply: func(_ *Figure, c *Chart) { c.Heading = "grault" }, inSVG: ">grault<", inCSV: "\ngrault,"},
	{name: "key", apply: func(_ *Figure, c *Chart) { c.Key = "garply" }, inSVG: "garply"},
	{name: "note", apply: func(_ *Figure, c *Chart) { c.Notes = append(c.Notes, "Waldo.") }, inSVG: "Waldo."},
	{name: "clear text", apply: func(f *Figure, _ *Chart) { f.Title, f.Finding, f.Caption = "", "", "" }},
	{
		name: "toggle log", apply: func(_ *Figure, c *Chart) { c.Y.Log = !c.Y.Log },
		rejection: func(c Chart) string {
			if len(c.Y.Names) > 0 {
				return "an axis with Names has no scale"
			}
			return ifBars("a bar chart cannot show a logarithmic axis")(c)
		},
	},
	{
		name: "limit y", appliesTo: hasNumericY, inSVG: "outside the axis",
		apply: func(_ *Figure, c *Chart) { c.Y.Max = 0.9 * middleOf(*c).Y },
	},
	{
		name: "cover", appliesTo: func(c Chart) bool { return hasNumericY(c) && !c.Y.hasMax() },
		apply: func(_ *Figure, c *Chart) { c.Y.Cover = append(c.Y.Cover, 1e6) },
	},
	{name: "convert", appliesTo: hasPoints, apply: func(_ *Figure, c *Chart) { scaleY(c.Curves, 1e-3) }},
	{
		name: "rename curve", appliesTo: hasPoints, inSVG: "Fred", inCSV: ",Fred,",
		apply: func(_ *Figure, c *Chart) { c.Curves[0].Name = "Fred" },
	},
	{
		name: "recolour", appliesTo: hasPoints, inSVG: "#FE00FD",
		apply: func(_ *Figure, c *Chart) { c.Curves[0].Colour = magenta },
		rejection: func(c Chart) string {
			if len(c.Curves[0].Parts) > 1 {
				return "set the Colour of the Parts instead"
			}
			return ""
		},
	},
	{
		name: "recolour component", appliesTo: Chart.isStacked, inSVG: "#FE00FD",
		apply: func(_ *Figure, c *Chart) { c.Curves[0].Parts[0].Colour = magenta },
	},
	{
		name: "drop curve", appliesTo: func(c Chart) bool { return hasPoints(c) && len(c.Curves) > 1 && !c.Curves[1].isEmpty() },
		apply: func(_ *Figure, c *Chart) { c.Curves = c.Curves[1:] },
	},
	{
		name: "drop point", appliesTo: func(c Chart) bool { return hasPoints(c) && len(c.Curves[0].Labels) == 0 },
		apply: func(_ *Figure, c *Chart) { c.Curves[0].Points = c.Curves[0].Points[1:] },
	},
	{
		name: "add high curve", appliesTo: hasPoints, inSVG: "Plugh", inCSV: ",7654321,",
		apply: func(_ *Figure, c *Chart) {
			c.Curves = append(c.Curves, Curve{Name: "Plugh", Style: c.Curves[0].Style, Points: []Point{{middleOf(*c).X, 7654321}}})
		},
	},
	{
		name: "add prediction", appliesTo: hasPoints, inSVG: "theory", inCSV: ",theory,", rejection: ifBars(`the curve "theory", whose Style is not Bars`),
		apply: func(_ *Figure, c *Chart) {
			c.Curves = append(c.Curves, Curve{Name: "theory", Style: Dotted, Points: slices.Clone(c.Curves[0].Points)})
		},
	},
	{
		name: "add label", appliesTo: hasPoints, inSVG: "xyzzy<",
		apply: func(_ *Figure, c *Chart) {
			c.Curves[0].Labels = append(c.Curves[0].Labels, Label{middleOf(*c), "xyzzy"})
		},
	},
	{
		name: "mark unstable", appliesTo: hasPoints,
		apply: func(_ *Figure, c *Chart) { c.Curves[0].Unstable = []float64{middleOf(*c).X} },
		inSVG: unstableText, inCSV: ",false,true,,",
	},
	{
		name: "add layer", inSVG: ">objective<", rejection: ifBars("a bar chart cannot show Layers"),
		apply: func(_ *Figure, c *Chart) {
			y := middleOf(*c).Y
			c.Layers = append(c.Layers, nil, plotter.NewGrid(), Named("objective", plotter.NewFunction(func(float64) float64 { return y })))
		},
	},
	{
		name: "add fault", inSVG: ">thud<", rejection: ifBars("a bar chart cannot show Faults"),
		apply: func(_ *Figure, c *Chart) {
			start := time.Duration(middleOf(*c).X * float64(time.Second))
			c.Faults = []Band{{Start: start, End: 2 * start, Label: "thud"}}
		},
	},
	{
		name: "append chart", inSVG: ">appended<", inCSV: "\nappended,",
		apply: func(f *Figure, _ *Chart) {
			other := chartKinds()["log"]
			other.Heading, other.Notes = "appended", []string{"Beware."}
			f.Charts = append(f.Charts, other)
		},
	},
	{
		name: "reverse bars", appliesTo: Chart.hasBars,
		apply: func(_ *Figure, c *Chart) { slices.Reverse(c.Curves[0].Points) },
	},
}

// editableKinds returns every kind of figure that has charts, each with a warning on all its data.
func editableKinds() map[string]*Figure {
	kinds := allKinds()
	maps.DeleteFunc(kinds, func(_ string, f *Figure) bool { return len(f.Charts) == 0 })
	for _, f := range kinds {
		for i := range f.Charts {
			f.Charts[i].note("Beware.")
		}
	}
	return kinds
}

var editedSizes = []size{{}, millimetres(85, 0), millimetres(170, 0), millimetres(254, 254)}

// TestEditTakesEffectOrIsRejected combines every figure with every edit. The size, the binary format and the
// use of Pages vary at random, except in the exhaustive tier.
func TestEditTakesEffectOrIsRejected(t *testing.T) {
	kinds, random := editableKinds(), rand.New(rand.NewPCG(1, 1))
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		for _, e := range edits {
			isSampled := random.IntN(testflags.Amount(25, 1)) == 0
			if !isSampled || (e.appliesTo != nil && !e.appliesTo(kinds[kind].Charts[0])) {
				continue
			}
			f := kinds[kind].clone()
			if s := editedSizes[random.IntN(len(editedSizes))]; s.isChosen {
				f.size = s
			}
			if random.IntN(2) == 0 {
				f = f.Pages()[0]
			}
			binary := []func(*Figure) ([]byte, error){(*Figure).pdf, (*Figure).pdf, (*Figure).pdf, (*Figure).png}[random.IntN(4)]
			t.Run(fmt.Sprintf("%s/%s/%v", kind, e.name, f.size.width), func(t *testing.T) { checkEdit(t, f, e, binary) })
		}
	}
}

func checkEdit(t *testing.T, f *Figure, e edit, binary func(*Figure) ([]byte, error)) {
	before, rejection := svgText(t, f), ""
	if e.rejection != nil {
		rejection = e.rejection(f.Charts[0])
	}
	hadPoints := hasPoints(f.Charts[0])
	exceedsLimit := e.name == "limit y" || (e.name == "add high curve" && f.Charts[0].Y.hasMax())
	hidesBaseOfLayer := e.name == "toggle log" && slices.ContainsFunc(f.Charts[0].layerCorners(), func(p Point) bool { return p.Y == 0 })
	e.apply(f, &f.Charts[0])
	if rejection != "" {
		for _, encode := range []func(*Figure) ([]byte, error){(*Figure).svg, (*Figure).csv, (*Figure).Inset, binary} {
			_, err := encode(f)
			assert.ErrorContains(t, err, rejection)
		}
		require.Len(t, f.Pages(), 1)
		return
	}
	after := svgText(t, f)
	assert.True(t, after != before, "the edit was ignored")
	assert.True(t, strings.Contains(after, e.inSVG) || strings.Contains(flowedText(t, f), e.inSVG), "%q is missing", e.inSVG)
	assert.Contains(t, flowedText(t, f), "Beware.")
	assert.Equal(t, exceedsLimit || hidesBaseOfLayer, strings.Contains(flowedText(t, f), "outside the axis"), "only a limit may hide data")
	legible.Check(t, t.Name(), []byte(after))
	_, err := binary(f)
	assert.NoError(t, err)
	if hadPoints {
		data, err := f.csv()
		require.NoError(t, err)
		assert.True(t, bytes.Contains(data, []byte(e.inCSV)), "%q is missing from the CSV file", e.inCSV)
		checkCSVMatchesCurves(t, f)
		checkPagesContainEveryPoint(t, f)
	}
}

// flowedText returns a figure's text without its line breaks.
func flowedText(t *testing.T, f *Figure) string { return strings.ReplaceAll(texts(t, f), "\n", " ") }

func checkCSVMatchesCurves(t *testing.T, f *Figure) {
	values := make(map[string]bool)
	for _, row := range csvRows(t, f) {
		values[row["curve"]+" "+row["y"]] = true
	}
	for _, c := range f.Charts {
		for _, curve := range c.Curves {
			for _, p := range curve.Points {
				require.True(t, !isFinite(p.Y) || values[curve.Name+" "+formatNumber(p.Y)], "the CSV file lacks %v of %q", p, curve.Name)
			}
		}
	}
}

func checkPagesContainEveryPoint(t *testing.T, f *Figure) {
	count := func(figures ...*Figure) map[string]int {
		counts := make(map[string]int)
		for _, figure := range figures {
			if slices.ContainsFunc(figure.Charts, func(c Chart) bool { return len(c.Curves) > 0 }) {
				for _, row := range csvRows(t, figure) {
					counts[fmt.Sprint(row)]++
				}
			}
		}
		return counts
	}
	assert.True(t, maps.Equal(count(f), count(f.Slides()...)), "the slides must contain each point once")
}

// TestEditsCombine applies random sequences of edits, whose result must be an explained error or a legible
// figure with its warning.
func TestEditsCombine(t *testing.T) {
	kinds := editableKinds()
	names := slices.Sorted(maps.Keys(kinds))
	for seed := range uint64(testflags.Amount(6, 150)) {
		random := rand.New(rand.NewPCG(seed, 2))
		name := names[random.IntN(len(names))]
		f := kinds[name].clone()
		f.size = editedSizes[random.IntN(3)]
		for _, i := range random.Perm(len(edits))[:4] {
			c := &f.Charts[random.IntN(len(f.Charts))]
			hasData := hasPoints(*c) || len(c.layerCorners()) > 0
			if e := edits[i]; hasData && (e.appliesTo == nil || e.appliesTo(*c)) {
				name += ", " + e.name
				e.apply(f, c)
			}
		}
		svg, err := f.SVG()
		if err != nil {
			assert.Regexp(t, `Charts\[\d+\]: .*; |the layer .* draws nothing`, err.Error(), name)
			continue
		}
		legible.Check(t, name, svg)
		assert.Contains(t, flowedText(t, f), "Beware.", name)
		for _, page := range f.Pages() {
			assert.Contains(t, flowedText(t, page), "Beware.", name)
		}
	}
}
