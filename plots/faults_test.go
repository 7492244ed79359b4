package plots

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/recorder"
	"pgregory.net/rapid"
)

// tenSeconds returns a plot with a ten-second time axis, and a canvas with a scale of one point
// per 10 ms.
func tenSeconds() (*draw.Canvas, *plot.Plot) {
	p := plot.New()
	p.X.Min, p.X.Max = 0, 10
	return &draw.Canvas{Rectangle: vg.Rectangle{Max: vg.Point{X: 1000, Y: 100}}}, p
}

func TestArrangeAssignsFaultsToLanes(t *testing.T) {
	band := func(start, end int, label string) Band {
		return Band{Start: time.Duration(start) * time.Second, End: time.Duration(end) * time.Second, Label: label}
	}
	tests := []struct {
		name   string
		faults []Band
		lanes  []int    // lane of each bar, in order of start time
		labels []string // label of each bar, in order of start time
	}{
		{"none", nil, nil, nil},
		{"one after another", []Band{band(4, 6, "b"), band(1, 3, "a")}, []int{0, 0}, []string{"a", "b"}},
		{"overlapping", []Band{band(1, 4, "a"), band(2, 6, "b"), band(5, 7, "c")}, []int{0, 1, 0}, []string{"a", "b", "c"}},
		{"a label runs into the next bar", []Band{band(1, 2, "the leader is cut off from all"), band(2, 3, "b")}, []int{0, 1}, []string{"the leader is cut off from all", "b"}},
		{"a label is shifted away from the right edge", []Band{band(7, 8, "a"), band(9, 10, "partition n1 n2 n3 n4 n5 n6 | n7 n8 n9 n10 n11")}, []int{0, 1}, []string{"a", "partition n1 n2 n3 n4 n5 n6 | n7 n8 n9 n10 n11"}},
		{"same name, no space for both labels", []Band{band(1, 2, "flapping link n1-n2"), band(2, 3, "flapping link n1-n2")}, []int{0, 0}, []string{"flapping link n1-n2", ""}},
		{"same name, space for both labels", []Band{band(1, 2, "flap"), band(3, 4, "flap")}, []int{0, 0}, []string{"flap", "flap"}},
		{"same name, overlapping", []Band{band(1, 4, "loss"), band(2, 5, "loss")}, []int{0, 1}, []string{"loss", "loss"}},
	}
	canvas, p := tenSeconds()
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			bars, _, unlabelled := arrange(test.faults, canvas, p, maxLanes)
			require.Zero(t, unlabelled)
			var lanes []int
			var labels []string
			for _, bar := range bars {
				lanes, labels = append(lanes, bar.lane), append(labels, bar.label)
			}
			require.Equal(t, test.lanes, lanes)
			require.Equal(t, test.labels, labels)
		})
	}
}

func TestFaultLabelsDoNotOverlap(t *testing.T) {
	canvas, p := tenSeconds()
	type stretch struct{ left, right vg.Length }
	overlap := func(a, b stretch) bool { return a.left < b.right && b.left < a.right }
	rapid.Check(t, func(t *rapid.T) {
		faults := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Band {
			start := rapid.IntRange(0, 10_000).Draw(t, "start")
			end := start + rapid.IntRange(-100, 5000).Draw(t, "length")
			return Band{
				Start: time.Duration(start) * time.Millisecond,
				End:   time.Duration(end) * time.Millisecond,
				Label: rapid.SampledFrom([]string{"a", "crash leader", "partition n1 n2 | n3 n4 n5", "flap"}).Draw(t, "label"),
			}
		}), 0, 30).Draw(t, "faults")
		bars, lanes, unlabelled := arrange(faults, canvas, p, maxLanes)
		require.Equal(t, len(faults), len(bars)+unlabelled)
		require.LessOrEqual(t, lanes, maxLanes)
		require.True(t, unlabelled == 0 || lanes == maxLanes)
		_, _, omittedIfReserved := fillLanes(groupByName(faults, canvas, p), maxLanes, areDistinct)

		names := make([]string, len(bars)) // an unlabelled bar takes the name of the previous bar in its lane
		inLane := make(map[int]string)
		for i, bar := range bars {
			require.Less(t, bar.lane, lanes)
			if bar.label != "" {
				inLane[bar.lane] = bar.label
			}
			names[i] = inLane[bar.lane]
			require.NotEmpty(t, names[i])
		}
		text := func(b bar) stretch { return stretch{b.text.left, b.text.right} }
		for i, a := range bars {
			if a.label != "" {
				require.GreaterOrEqual(t, text(a).left, canvas.Min.X)
				require.LessOrEqual(t, text(a).right, canvas.Max.X)
				require.InDelta(t, float64(laneText.Width(a.label)), float64(a.text.right-a.text.left), 1e-6)
				require.True(t, a.text.left <= a.right && a.left <= a.text.right+1e-6, "a label must touch its bar")
			}
			for j, b := range bars {
				if i == j || a.lane != b.lane {
					continue
				}
				require.False(t, overlap(stretch{a.left, a.right}, stretch{b.left, b.right}), "bars must not overlap")
				if a.label == "" && names[i] != names[j] {
					require.Positive(t, omittedIfReserved, "an unlabelled bar may share another fault's lane only if lanes are scarce")
					require.False(t, a.withLabel().isNear(b.withLabel()), "an unlabelled bar must not be close to another fault")
				}
				if a.label == "" {
					continue
				}
				require.False(t, b.label != "" && overlap(text(a), text(b)), "labels must not overlap")
				require.False(t, names[i] != names[j] && overlap(text(a), stretch{b.left, b.right}), "a label must not overlap another fault's bar")
			}
		}
	})
}

func TestRepeatedFaultsAreGroupedUnderOneLabel(t *testing.T) {
	canvas, p := tenSeconds()
	var faults []Band
	for i := range 2 * (maxSlideLanes + 1) {
		start := time.Duration(500+i/2*2000+i%2*200) * time.Millisecond
		faults = append(faults, Band{Start: start, End: start + 100*time.Millisecond, Label: fmt.Sprint("crash S", i/2+1)})
	}
	bars, _ := arrangeOrCount(faults, canvas, p, maxSlideLanes)
	var labels []string
	for _, b := range bars {
		labels = append(labels, b.label)
	}
	require.Equal(t, []string{"crash S1", "", "crash S2", "", "crash S3", "", "crash S4", ""}, labels)
}

func TestFaultsBeyondLaneLimitAreCounted(t *testing.T) {
	run := Run{Length: time.Second}
	for i := range maxLanes + 3 {
		run.Faults = append(run.Faults, Band{End: time.Second, Label: fmt.Sprintf("fault %d", i)})
	}
	written := texts(t, LatencyOverTime(run))
	require.Contains(t, written, "fault 4\n")
	require.NotContains(t, written, "fault 5\n")
	require.Contains(t, written, "and 4 more faults\n")
}

func TestLabelIsInsideOrAboveItsBar(t *testing.T) {
	for length, wantInside := range map[time.Duration]bool{0: false, time.Second: false, 3 * time.Second: true} {
		canvas, p := tenSeconds()
		var recorded recorder.Canvas
		canvas.Canvas = &recorded
		fault := Band{Start: time.Second, End: time.Second + length, Label: "2 random followers down"}
		lanesBlock(arrangeOrCount([]Band{fault}, canvas, p, maxSlideLanes)).draw(*canvas)
		var barTop, baseline vg.Length
		for _, action := range recorded.Actions {
			switch action := action.(type) {
			case *recorder.Fill:
				barTop = action.Path[2].Pos.Y
			case *recorder.FillString:
				baseline = action.Point.Y
			}
		}
		require.Equal(t, wantInside, baseline < barTop, length)
	}
}

func TestShortLegendNeedsNoExtraVerticalSpace(t *testing.T) {
	run := Run{Name: "Raft", Length: time.Second, LeaderChanges: []time.Duration{0}}
	run.Operations = []Operation{{Latency: time.Millisecond, Outcome: OK}}
	run.Faults = []Band{{End: time.Second, Label: "S1 down"}}
	f := LatencyOfRuns(run, run)
	s := f.content()
	s.width = figureWidth - 2*margin
	grid, _ := s.divideWidth()
	require.Zero(t, s.legend(grid).height)
	require.Contains(t, texts(t, f), "new leader\n")
	require.NotContains(t, texts(t, f), "fault\n")
}
