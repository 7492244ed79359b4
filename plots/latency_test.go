package plots

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestFailuresOnSlideHaveFixedMarksThatAreNotGreen(t *testing.T) {
	const green = "#009E73"
	failures := map[CurveStyle]Operation{
		failedMarks:  {Outcome: Failed},
		unknownMarks: {Outcome: Unknown},
		lostMarks:    {Outcome: Failed, Lost: true},
	}
	for style, failure := range failures {
		for _, count := range []int{1, 100} {
			run := Run{Name: "Raft", Messages: []Operation{{Latency: time.Millisecond, Outcome: OK}}}
			for i := range count {
				failure.Call, failure.Latency = time.Duration(i)*time.Second, 5*time.Millisecond
				run.Messages = append(run.Messages, failure)
			}
			f := LatencyOfRuns(run)
			assert.Equal(t, style, f.content().panels[0].Curves[1].Style)
			assert.NotContains(t, strings.ToUpper(svgText(t, f)), green, "%d of %+v", count, failure)
		}
	}
}
