package plots

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSlidesOfChartsAreSixteenByNine(t *testing.T) {
	for name, atLeast := range map[string][]float64{"no arrow": nil, "low arrow": {1}, "arrow at the top": {2}} {
		curve := Curve{Name: "Raft", Points: []Point{{1, 1}, {2, 10}}, AtLeast: atLeast}
		chart := Chart{Heading: "heading", X: Axis{Label: "x"}, Y: Axis{Label: "y", Max: 10}, Curves: []Curve{curve}}
		for _, charts := range [][]Chart{{chart}, {chart, chart}} {
			slide := Charts("title", charts...).Slides()[0]
			assert.InDelta(t, float64(slideHeight), float64(slide.height()), 0.1, "%s, %d charts", name, len(charts))
		}
	}
}
