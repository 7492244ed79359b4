package study

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
)

func slideStudy(t *testing.T, settings ...string) Study {
	s, err := lab.Scenario{Duration: 2 * time.Second, Clients: []lab.Load{{Rate: 50}}}.With(append([]string{"sync=1ms"}, settings...)...)
	require.NoError(t, err)
	return Study{Scenario: s, Measure: []Measure{Percentile(50)}, Seeds: 8}
}

// A write takes four messages and a sync.
func TestHeadlines(t *testing.T) {
	s := slideStudy(t, "latency=1ms")
	assert.Regexp(t, `^Raft and Paxos are alike in the median latency: 5(\.\d)? ms and 5(\.\d)? ms$`, measured(t, s).Slide().Finding)

	s = slideStudy(t)
	s.Vary = Vary("latency", "10ms", "1ms", "5ms")
	s.Why = true
	slide := measured(t, s).Slide()
	assert.Regexp(t, `^Raft's median latency rises from 5(\.\d)? ms with 1 ms of latency to 41 ms with 10 ms; Paxos is alike$`, slide.Finding)
	assert.Equal(t, "3 servers, no faults, 50 requests a second, syncs of 1 ms. 8 seeds, 95 % intervals.", slide.Setup)
	assert.Equal(t, []float64{1, 5, 10}, slide.Panels[0].X.Ticks, "a number keeps its curve")
	assert.Equal(t, []string{"1 ms", "5 ms", "10 ms"}, slide.Cause.X.Names)
}

func TestSlidesOfViews(t *testing.T) {
	s := slideStudy(t, "faults=crash,start=1s,target=leader")
	s.Vary = Vary("servers", 3, 5)
	s.Distribution = true
	s.Timeline = true
	table := measured(t, s)
	views := table.Views()

	distributions := table.SlideOf(views[0]).Panels
	require.Len(t, distributions, 2)
	assert.Equal(t, "Paxos", distributions[1].Heading)
	assert.Equal(t, "5 servers", distributions[1].Curves[1].Name)

	for _, panel := range table.SlideOf(views[1]).Panels {
		points := panel.Curves[0].Points
		require.NotEmpty(t, points)
		for i := 1; i < len(points); i++ {
			isLevel := points[i].Y.text() == points[i-1].Y.text()
			assert.True(t, isLevel || points[i].X == points[i-1].X, "a line slopes at %v s", points[i].X)
			assert.False(t, points[i-1].X < 0 && points[i].X > 0, "a bin reaches across the start of the fault")
		}
	}
}

func TestPhrases(t *testing.T) {
	for name := range phrases {
		_, known := settingNamed(name)
		assert.True(t, known, name)
	}
	for want, v := range map[string]Variable{
		"1 client":                  Vary("clients", 1),
		"5 % of the messages lost":  Vary("loss", "5%"),
		"syncs of 100 µs":           Vary("sync", "100us"),
		"batching off":              Vary("batching", "off"),
		"no fault":                  Vary("faults", "none", "crash,start=1s,target=leader"),
		"leader down":               Vary("faults", "crash,start=1s,target=leader", "crash,start=1s,target=follower"),
		"handler “acknowledge now”": VaryFunc("handler", func(*lab.Scenario, string) {}, "acknowledge now"),
	} {
		assert.Equal(t, want, v.phrase(v.values[0]))
	}
}
