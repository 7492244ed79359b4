package slide

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/narrative/sequence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/sim"
)

// The tests in this file cover diagrams that could be accurate and still mislead a reader.

// staged returns a scenario with the given faults, in which S1 is the first leader.
func staged(faults ...sim.Fault) lab.Scenario {
	return lab.Scenario{
		Servers:    3,
		Clients:    []lab.Load{{Rate: 2}},
		Duration:   3 * time.Second,
		SafetyOnly: true,
		Schedule:   faults,
		Set:        map[string]string{"leader": "S1", "additions": "off", "latency": "5ms"},
	}
}

// onlySlide checks the diagram of both protocols, and returns its slide.
func onlySlide(t *testing.T, s lab.Scenario) *Slide {
	t.Helper()
	slides := checkDiagram(t, tally{}, runBoth(s, 1)...)
	require.Len(t, slides, 1)
	return slides[0]
}

func headingsOf(p *sequence.Panel) (headings []string) {
	for _, c := range p.Columns {
		if len(c.Top) > 0 {
			headings = append(headings, c.Top[0].Bold)
		}
	}
	return headings
}

func textsOf(s *Slide) (texts []string) {
	c := &recordingCanvas{}
	s.Draw(c)
	for _, drawn := range c.texts {
		texts = append(texts, drawn.text)
	}
	return texts
}

func TestEndOfFaultIsInBothPanelsOrNeither(t *testing.T) {
	testflags.OnlySlow(t)
	seen := make(map[bool]bool)
	for end := 840 * ms; end < 1200*ms; end += 30 * ms {
		s := onlySlide(t, staged(sim.Crash{Span: sim.Between(700*ms, end), Target: "S1"}))
		shown := slices.Contains(headingsOf(s.Panels[0]), "Restart")
		assert.Equal(t, shown, slices.Contains(headingsOf(s.Panels[1]), "Restart"), "restart at %v", end)
		seen[shown] = true
	}
	assert.Len(t, seen, 2, "the restart must fall both within and after the failover")
}

func TestLifelinesEndEarlyInShorterPanel(t *testing.T) {
	s := staged(sim.Crash{Span: outage, Target: "S1"})
	d := diagramOf(t, lab.Run(s, lab.Raft, 1))
	d.Runs = append(d.Runs, diagramOf(t, lab.Run(staged(), lab.Paxos, 1)).Runs...)
	slide := Layout(d)[0]
	short := slide.panel(1, pen{})
	for _, lane := range short.Lanes {
		stretches := short.stretches(lane)
		assert.Less(t, short.x(stretches[len(stretches)-1].end), slide.right-50)
	}
	assert.NotContains(t, textsOf(slide), "not shown")
}

func TestSlideNoteStatesNumberOfLeaderChanges(t *testing.T) {
	first := sim.Crash{Span: outage, Target: sim.Leader}
	second := sim.Crash{Span: sim.Between(2000*ms, 2800*ms), Target: sim.Leader}
	assert.Equal(t, "seed 1", onlySlide(t, staged(first)).Note)
	assert.Equal(t, "first of 2 leader changes, seed 1", onlySlide(t, staged(first, second)).Note)
}

func TestRemovedLeaderTransfersLeadership(t *testing.T) {
	s := staged(sim.Membership{Instant: sim.At(700 * ms), Members: "S2+S3+S4"})
	s.Spares = 1
	delete(s.Set, "additions")
	slides := checkDiagram(t, tally{}, runBoth(s, 1)...)
	assert.Equal(t, "Membership change", slides[0].Title)
	assert.Regexp(t, `members \[2 3 4\].*TimeoutNow`, labelsOf(panelsOf(slides, "Raft")...))
	assert.Regexp(t, `members \[2 3 4\].*HandOver`, labelsOf(panelsOf(slides, "Paxos")...))
}

func TestTitleDescribesBriefCrashOfAllServers(t *testing.T) {
	// No handler runs between the crashes and the restarts.
	s := staged(sim.Crash{Span: sim.Between(710*ms, 711*ms), Target: sim.All})
	assert.Equal(t, "Crash of all three servers", onlySlide(t, s).Title)
}

func TestOneWayPartitionLabelIdentifiesBlockedSender(t *testing.T) {
	s := onlySlide(t, staged(sim.Partition{Span: outage, Side: sim.Leader, Direction: sim.Outward}))
	assert.Contains(t, textsOf(s), "S1 cannot send")
}

func TestLastIndexIsShownIfLogEndsOutsideExcerpt(t *testing.T) {
	s := lab.Scenario{
		Servers:  5,
		Clients:  []lab.Load{{Rate: 10}},
		Duration: 4 * time.Second,
		Schedule: sim.Schedule{sim.Partition{Span: sim.Between(time.Second, 3*time.Second), Side: sim.LeaderMinority}},
	}
	long := checkDiagram(t, tally{}, lab.Run(s, lab.Raft, 3))[0]
	assert.Contains(t, textsOf(long), fmt.Sprint("…", slices.Max(slices.Collect(maps.Values(long.Panels[0].After.Last)))))

	s = staged(sim.Crash{Span: sim.Between(400*ms, 700*ms), Target: "S3"}, sim.Crash{Span: outage, Target: "S1"})
	s.Clients = []lab.Load{{Rate: 50}}
	lagging := onlySlide(t, s)
	assert.Contains(t, textsOf(lagging), fmt.Sprint("ends at ", lagging.Panels[0].Before.Last[3]))
}

func TestRetransmissionIsNotDrawnAsTimeout(t *testing.T) {
	s := onlySlide(t, staged(sim.Crash{Span: outage, Target: "S1"}, sim.Filter{Span: sim.Between(700*ms, 920*ms), Types: "vote", Drop: 1}))
	resent := 0
	for _, p := range s.Panels {
		for i, heading := range headingsOf(p) {
			if heading == "Resend" {
				resent++
				assert.Equal(t, sequence.NoMark, p.Columns[i+1].Requests[0].Sent.Mark)
			}
		}
	}
	assert.Positive(t, resent)
}

func TestFailedExpectationHasNoExactTime(t *testing.T) {
	c := failingCases()[0]
	slides := Layout(diagramOf(t, lab.Run(c.scenario, c.protocol, 1)))
	assert.Contains(t, textsOf(slides[len(slides)-1]), "by now")
}

// A prominent duration would make a single run look like a measurement.
func TestDiagramHasNoHeadlineDuration(t *testing.T) {
	s := onlySlide(t, staged(sim.Expiry{Instant: sim.At(740 * ms), Target: "S3", Timer: "0"}))
	assert.NotContains(t, textsOf(s), "to elect")
	assert.NotContains(t, textsOf(s), "later events")
}

func TestDiagramStartingMidOutageShowsOldLeaderRestart(t *testing.T) {
	testflags.OnlySlow(t)
	s := lab.Scenario{
		Duration:    4 * time.Second,
		DiagramFrom: 2 * time.Second,
		Schedule:    sim.Schedule{sim.Crash{Span: sim.Between(time.Second, 3*time.Second), Target: sim.Leader}},
	}
	for seed := uint64(1); seed <= 4; seed++ {
		slides := checkDiagram(t, tally{}, runBoth(s, seed)...)
		for _, name := range []string{"Raft", "Paxos"} {
			assert.Contains(t, labelsOf(panelsOf(slides, name)...), "Restart", "%s, seed %d", name, seed)
		}
	}
}
