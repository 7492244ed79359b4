package study

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
)

// Each protocol is slower at one of the points, and the protocols are equivalent at the third.
func TestHighlightsCoverBothDirections(t *testing.T) {
	raftAndPaxos := map[int][2]float64{3: {10, 90}, 4: {10, 50}, 5: {30, 20}, 7: {10, 10}}
	cost := MeasureFunc("cost", "ms", func(r *lab.Result) float64 {
		values := raftAndPaxos[r.Scenario.Servers]
		if r.Protocol.Family == lab.Raft.Family {
			return values[0]
		}
		return values[1]
	})
	s := mustShorten(t, "steady clients=1 duration=600ms")
	highlights := measured(t, Study{Scenario: s, Vary: Vary("servers", 3, 4, 5, 7), Measure: []Measure{cost}, Seeds: 3}).Highlights()
	require.Len(t, highlights, 3)
	assert.Equal(t, []Verdict{Different, Different, Alike}, collect(highlights, func(h Highlight) Verdict { return h.Verdict }))
	assert.Equal(t, []int{0, 1, -1}, collect(highlights, func(h Highlight) int { return h.Better }))
	assert.Equal(t, []Bar{{0, 10, "10 ms"}, {1, 90, "90 ms"}}, highlights[0].Bars)
	assert.Equal(t, "With 5 servers, the mean of “cost” is 30 ms for Raft vs. 20 ms for Paxos, in these implementations.", highlights[1].Sentence)
}

// Paxos changes leader more often, but Raft is unavailable for longer.
func TestSentenceMentionsOppositeResult(t *testing.T) {
	s := mustShorten(t, "steady servers=3 leader=S1 additions=off rate=20 duration=4s faults=partition,start=1s,end=4s,side=S1,other=S3")
	table := measured(t, Study{Scenario: s, Measure: []Measure{Elections, Availability}, Seeds: 20, Why: true})
	assert.Regexp(t, `^The number of new leaders is \d+ for Paxos .*, but Paxos's availability is better\.$`, table.Sentence())
	assert.Contains(t, table.Slide().Subtitle, "but Paxos's availability is better")

	highlights := table.Highlights()
	require.NotNil(t, highlights[0].Cause)
	assert.Equal(t, "Raft's election restriction", highlights[0].Cause.Name)
	assert.False(t, highlights[0].Cause.Replicated)
	assert.Regexp(t, `^With only up-to-date leaders in Paxos too, .*: [\d.]+ and [\d.]+\.$`, highlights[0].Cause.Proof)
	const cause = "because Raft elects only an up-to-date server (measured in these implementations)"
	assert.Contains(t, highlights[0].Sentence, cause)
	assert.Contains(t, table.Sentence(), cause, "the highlight and the study must state the same cause")
}
