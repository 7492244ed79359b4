package report

import (
	"strings"
	"testing"

	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/plots"
)

// builtInScenario returns the built-in scenario with the given name.
func builtInScenario(t *testing.T, name string) lab.Scenario {
	s, err := lab.ByName(name)
	require.NoError(t, err)
	return s
}

func TestSpaceTimeDiagram(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range lab.Protocols() {
		t.Run(p.Name, func(t *testing.T) {
			r := lab.Run(builtInScenario(t, "leader-crash"), p, 7)
			d := runRenderer{r}.spaceTime(lab.Window{}, r.Overview())
			assert.Equal(t, d.SVG(900), runRenderer{r}.spaceTime(lab.Window{}, r.Overview()).SVG(900), "identical runs must produce identical figures")
			parts, lost := make(map[plots.Part]bool), 0
			for _, l := range d.Lifelines {
				for _, s := range l.Stretches {
					parts[s.Part] = true
				}
			}
			for _, a := range d.Arrows {
				require.LessOrEqual(t, a.Sent, a.Arrived)
				if a.Fate == plots.Lost {
					lost++
				}
			}
			for _, part := range []plots.Part{plots.Following, plots.Standing, plots.Leading, plots.Down} {
				assert.True(t, parts[part], "part %d", part)
			}
			assert.Positive(t, lost, "messages to the crashed leader must be shown as lost")
			assert.Contains(t, strings.Join(d.Notes, " "), "covers 350 of the run's")
		})
	}
}

// The election animation shows the leader's crash and its successor.
func TestElectionAnimation(t *testing.T) {
	testflags.OnlySlow(t)
	for _, p := range lab.Protocols() {
		r := lab.Run(builtInScenario(t, "leader-crash"), p, 7)
		a, ok := runRenderer{r}.election(r.Overview())
		require.True(t, ok, p.Name)
		assert.Len(t, a.Lifelines, 5, "the animation must omit the clients")
		svg := string(a.SVG())
		for _, want := range []string{" is the leader<", " crashes<", " requests votes<", " is the new leader<"} {
			assert.Contains(t, svg, want, p.Name)
		}
		assert.Less(t, len(svg), 50_000, "the animation must be small enough for a documentation page")

		r = lab.Run(builtInScenario(t, "steady"), p, 7)
		_, ok = runRenderer{r}.election(r.Overview())
		assert.False(t, ok, "a run without a leader crash must have no animation")
	}
}
