package plots

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
)

// A Factor must look like converting every number of the chart.
func TestFactorMatchesConvertedData(t *testing.T) {
	const factor = 1024 // so that no rounding occurs
	for name, build := range map[string]func(x, y float64) Chart{
		"line": func(x, y float64) Chart {
			line, err := plotter.NewLine(plotter.XYs{{X: 0, Y: y}, {X: 5 * x, Y: 9 * y}})
			require.NoError(t, err)
			return Chart{
				Y:             Axis{Cover: []float64{12 * y}},
				Faults:        []Band{{Start: time.Duration(2e9 * x), End: time.Duration(3e9 * x), Label: "crash"}},
				LeaderChanges: []time.Duration{time.Duration(1e9 * x)},
				Layers:        []plot.Plotter{line},
				Curves: []Curve{{
					Style: Marked, Points: []Point{{x, 2 * y}, {4 * x, 3 * y}}, AtLeast: []float64{4 * x},
					Band: []Range{{x, y, 3 * y}}, XBand: []Range{{x, x / 2, 2 * x}}, Labels: []Label{{Point{x, 2 * y}, "first"}},
				}},
			}
		},
		"logarithmic": func(x, y float64) Chart {
			return Chart{
				X: Axis{Ticks: []float64{x, 4 * x}}, Y: Axis{Log: true, Min: y, Max: 100 * y},
				Curves: []Curve{{Points: []Point{{x, 2 * y}, {4 * x, 300 * y}}}},
			}
		},
		"bars": func(_, y float64) Chart {
			points := []Point{{0, 2 * y}, {1, 3 * y}}
			return Chart{X: Axis{Names: []string{"a", "b"}}, Curves: []Curve{{Points: points, Parts: []Curve{{Name: "part", Points: points}}}}}
		},
	} {
		got, want := Slide("", build(1, 1)), Slide("", build(factor, factor))
		got.Charts[0].Y.Factor = factor
		if name != "bars" {
			got.Charts[0].X.Factor = factor
		}
		for range 2 {
			gotSVG, err := got.SVG()
			require.NoError(t, err, name)
			wantSVG, err := want.SVG()
			require.NoError(t, err, name)
			assert.Equal(t, string(wantSVG), string(gotSVG), name)
			assert.Equal(t, csvRows(t, want), csvRows(t, got), name)
			require.NoError(t, errors.Join(got.SetRange("x", 512, 2560), want.SetRange("x", 512, 2560)))
		}
		assert.Equal(t, build(1, 1).Curves, got.Charts[0].Curves, "the data keeps its unit")
	}
}

func TestInvalidFactorIsError(t *testing.T) {
	for _, axis := range []Axis{{Factor: -1}, {Factor: math.NaN()}, {Factor: math.Inf(1)}, {Factor: 2, Percentile: true}, {Factor: 2, Names: []string{"a"}}} {
		_, err := Slide("", Chart{X: axis}).SVG()
		assert.ErrorContains(t, err, "Factor")
	}
}
