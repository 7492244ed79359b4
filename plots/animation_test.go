package plots

import (
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// crashAndElection is a run of three servers in which S1 crashes and S2 becomes the leader.
func crashAndElection() Animation {
	const ms = time.Millisecond
	server := func(name string, stretches ...Stretch) Lifeline { return Lifeline{Name: name, Stretches: stretches} }
	return Animation{
		Title: "An <election>", Start: 10 * ms, End: 230 * ms,
		Lifelines: []Lifeline{
			server("S1", Stretch{End: 20 * ms, Part: Leading, Label: "leader, term 1"}, Stretch{Start: 20 * ms, End: 300 * ms, Part: Down, Label: "down"}),
			server("S2", Stretch{End: 200 * ms, Part: Following, Label: "follower, term 1"}, Stretch{Start: 200 * ms, End: 202 * ms, Part: Standing, Label: "pre-candidate, term 1"},
				Stretch{Start: 202 * ms, End: 204 * ms, Part: Standing, Label: "candidate, term 2"}, Stretch{Start: 204 * ms, End: 300 * ms, Part: Leading, Label: "leader, term 2"}),
			server("S3", Stretch{End: 300 * ms, Part: Following, Label: "follower, term 1"}),
		},
		Arrows: []Arrow{
			{From: 0, To: 1, Sent: 5 * ms, Arrived: 11 * ms, Type: "AppendEntries"}, // sent before the animation starts
			{From: 0, To: 1, Sent: 12 * ms, Arrived: 14 * ms, Type: "AppendEntries"},
			{From: 1, To: 2, Sent: 202 * ms, Arrived: 203 * ms, Type: "RequestVote"},
			{From: 2, To: 1, Sent: 203 * ms, Arrived: 204 * ms, Type: "RequestVoteReply"},
		},
	}
}

func TestAnimation(t *testing.T) {
	a := crashAndElection()
	svg := string(a.SVG())
	assert.Equal(t, svg, string(a.SVG()))
	wellFormed(t, []byte(svg))
	assert.Equal(t, 3, strings.Count(svg, "<animateMotion"), "one moving element per message")
	for _, want := range []string{"An &lt;election&gt;", ">S1 is the leader<", ">S1 crashes<", ">180 ms later, S2 requests votes<", ">184 ms later, S2 is the new leader<", ">RequestVote<"} {
		assert.Equal(t, 1, strings.Count(svg, want), want)
	}
	assert.NotContains(t, svg, ">RequestVoteReply<", "a reply shares its request's colour, so it needs no legend entry")

	// Browsers ignore an animation unless its key times start at 0 and increase to at most 1.
	for _, timeRanks := range regexp.MustCompile(`keyTimes="([^"]*)"`).FindAllStringSubmatch(svg, -1) {
		last := 0.0
		for i, text := range strings.Split(timeRanks[1], ";") {
			at, err := strconv.ParseFloat(text, 64)
			require.NoError(t, err)
			assert.True(t, at >= last && at <= 1 && (i > 0 || at == 0), timeRanks[1])
			last = at
		}
	}
	assert.Error(t, a.Save(filepath.Join(t.TempDir(), "election.png")))
}

func TestRejectionsAreMarked(t *testing.T) {
	a := crashAndElection()
	assert.NotContains(t, string(a.SVG())+string(Diagram(a).SVG(800)), "rejection")
	a.Arrows[3].Refusal = true
	for _, svg := range [][]byte{a.SVG(), Diagram(a).SVG(800)} {
		wellFormed(t, svg)
		assert.Equal(t, 2, strings.Count(string(svg), refusalSign), "the symbol must appear on the message and in the legend")
		assert.Contains(t, string(svg), ">rejection<")
	}
}

func TestAnimationHandlesLateStartAndNegativeTerm(t *testing.T) {
	for part := range Down + 1 {
		late := Lifeline{Name: "S1", Stretches: []Stretch{{Start: time.Second, End: 2 * time.Second, Part: part, Reign: -1}}}
		diagram := Diagram{End: 2 * time.Second, Lifelines: []Lifeline{late}}
		svg := string(Animation(diagram).SVG())
		assert.Equal(t, part == Standing, strings.Contains(svg, "S1 requests votes"))
		assert.Regexp(t, `attributeName="fill"[^>]* keyTimes="0;`, svg)
		assert.NoError(t, Roles(Run{}, late).Save(filepath.Join(t.TempDir(), "roles.svg")))
	}
}
