package figure

import (
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/study"
	"quorumlab/lab"
)

// The consumer can process 20 messages per second, so the backlog grows only at the higher rate.
func TestUnstablePercentileIsFlaggedAndHasNoErrorBar(t *testing.T) {
	s, err := lab.ByName("queue-simple")
	require.NoError(t, err)
	s, err = s.With("duration=10s", "consumers=1", "work-time=50ms", "prefetch=10")
	require.NoError(t, err)
	table, err := study.Run(t.Context(), study.Study{
		Scenario: s, Protocols: []lab.Protocol{lab.Raft}, Vary: study.Vary("publish-rate", 4, 19), Measure: []study.Measure{study.Percentile(50)},
	}, 0, nil)
	require.NoError(t, err)

	lines := strings.Split(string(table.CSV()), "\n")
	assert.Equal(t, "publish-rate,protocol,measure,unit,value,low,high,at least,seeds,verdict,overloaded,missing,unstable,no upper bound", lines[0])
	assert.Regexp(t, `^4,.*,false,,false,false$`, lines[1])
	assert.Regexp(t, `^19,Raft,p50,ms,[\d.]+,[\d.]+,[\d.]+,false,20,,false,,true,false$`, lines[2])
	text, err := table.MarshalJSON()
	require.NoError(t, err)
	assert.Regexp(t, `"unstable":false.*"unstable":true`, string(text))

	band := measured(table.Slide().Panels[0].Curves[0]).Band
	assert.Less(t, band[0].Low, band[0].High)
	assert.True(t, math.IsNaN(band[1].Low) && math.IsNaN(band[1].High), band[1])
}

func TestMissingBarShowsTheTablesReason(t *testing.T) {
	s, err := lab.ByName("steady")
	require.NoError(t, err)
	s, err = s.With("servers=3", "clients=1", "duration=1500ms")
	require.NoError(t, err)
	table, err := study.Run(t.Context(), study.Study{
		Scenario: s, Vary: study.Vary("faults", "none", "crash,start=600ms,end=800ms,target=follower"), Measure: []study.Measure{study.CatchUp}, Seeds: 3,
	}, 0, nil)
	require.NoError(t, err)
	svg, err := Draw(table, "").SVG()
	require.NoError(t, err)
	assert.Contains(t, string(svg), ">no server returned<")
	assert.NotContains(t, string(svg), "no valid result")
}

func TestQuotedMetricMovesToFirstPageInOrder(t *testing.T) {
	var s study.Slide
	for _, metric := range []string{"a", "b", "c", "d"} {
		for _, servers := range []string{"3", "5", "7"} {
			s.Panels = append(s.Panels, study.Panel{Heading: servers, Y: study.Axis{Label: metric}, HasFinding: metric+servers == "d7"})
		}
	}
	var order []string
	for _, chart := range draw(s, "", mainCharts).Charts[:6] {
		order = append(order, chart.Y.Label+chart.Heading)
	}
	assert.Equal(t, []string{"d3", "d5", "d7", "a3", "a5", "a7"}, order)
}
