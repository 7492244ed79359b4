package study

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/sim"
)

// warnedCurves returns the panel heading and name of each curve that has a warning with the given text.
func warnedCurves(s Slide, text string) (curves []string) {
	for _, p := range s.Panels {
		for _, c := range p.Curves {
			if strings.Contains(fmt.Sprint(s.Warnings, c.Warnings), text) {
				curves = append(curves, strings.TrimSpace(p.Heading+" "+c.Name))
			}
		}
	}
	return curves
}

func TestWarningsBelongToTheCurvesThatCauseThem(t *testing.T) {
	s := raftThroughput(t, "duration=1s", "rate=20")
	s.Vary, s.By = Vary("servers", 3, 5), Vary("reads", "log", "local")
	assert.Equal(t, []string{"local reads"}, warnedCurves(measured(t, s).Slide(), "may be stale"))

	s.By = Vary("faults", "crash,start=500ms,target=follower", "filter,start=600ms,end=700ms,types=vote,drop=1")
	assert.Equal(t, []string{"vote messages dropped"}, warnedCurves(measured(t, s).Slide(), "never took effect"))

	s.By, s.Protocols = Variable{}, []lab.Protocol{lab.Raft, lab.Alone}
	s.Vary = Vary("rate", 20, 40)
	assert.Equal(t, []string{lab.Alone.Family}, warnedCurves(measured(t, s).Slide(), "has no replicas"))
}

func TestTimelineCurvesKeepTheirIntervalsAndWarnings(t *testing.T) {
	s := lab.Queues{"jobs": {Lease: time.Second}}.Scenario(
		lab.Producer{Queue: "jobs", Rate: 30}, lab.Consumer{Queue: "jobs", Prefetch: 10, Work: 10 * ms, ConstantWork: true})
	s.Duration, s.Schedule = 5*time.Second, sim.Schedule{sim.Pause{Span: sim.Between(time.Second, 2*time.Second), Target: "C2"}}
	table, view := timelineOf(t, Study{Scenario: s, Vary: Vary("publish-rate", 20, 30, 90), Measure: []Measure{Backlog}, Seeds: 3})
	slide := table.SlideOf(view)
	assert.Equal(t, []string{"With 90 messages per second, 3 of 3 runs do not recover."}, slide.Text().Notes)
	assert.Equal(t, []string{"90"}, warnedCurves(slide, "recover"))
	for _, c := range slide.Panels[0].Curves {
		lacksInterval := func(p Point) bool { return p.Y > 0 && math.IsNaN(float64(p.Low)) }
		assert.False(t, slices.ContainsFunc(c.Points, lacksInterval), c.Name)
	}
}
