package plots

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestArrowsStayBelowFaultLabel(t *testing.T) {
	for _, y := range []float64{90, 97, 100} {
		chart := Chart{
			Y:      Axis{Label: "latency (ms)", Max: 100},
			Curves: []Curve{{Points: []Point{{0, 1}, {2, y}, {4, 1}}, AtLeast: []float64{2}}},
			Faults: []Band{{Start: time.Second, End: 3 * time.Second, Label: "leader down"}},
		}
		for kind, f := range map[string]*Figure{
			"slide": Slide("title", chart), "two rows": Slide("title", chart, chart), "charts": Charts("title", chart),
		} {
			points, page := shapesOf(t, f)
			drawn := drawnTexts(t, page)
			i := slices.IndexFunc(drawn, func(d drawnText) bool { return d.text == "leader down" })
			require.GreaterOrEqual(t, i, 0)
			label := drawn[i].box
			// The arrow's shaft is the only vertical line of its length.
			arrows := 0
			for j := 1; j < len(points); j++ {
				from, tip := points[j-1], points[j]
				if length := tip.Y - from.Y; from.X == tip.X && length > arrowLength-1e-6 && length < arrowLength+1e-6 {
					arrows++
					assert.Less(t, tip.Y, label.Min.Y, "%s, y=%v", kind, y)
				}
			}
			assert.NotZero(t, arrows, kind)
		}
	}
}
