package report

import (
	"encoding/json"
	"html"
	"strings"
	"testing"

	"quorumlab/internal/simulation/runrecord"
	"quorumlab/lab"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"quorumlab/internal/testing/testflags"
)

// played returns the HTML and the recordings in the playback section for a pair of runs.
func played(t *testing.T, runs ...*lab.Result) (part string, both recorded) {
	t.Helper()
	p := Pair{Scenario: runs[0].Scenario, Results: runs}
	var overviews []*runrecord.Overview
	for _, r := range runs {
		overviews = append(overviews, r.Overview())
	}
	playback, err := p.record(overviews)
	require.NoError(t, err)
	part = string(unpacked(t, string(playback), packedClass))
	_, data, found := strings.Cut(part, `class="recording">`)
	require.True(t, found)
	data, _, _ = strings.Cut(data, "</script>")
	require.NoError(t, json.Unmarshal([]byte(data), &both))
	return part, both
}

func TestPairedPlaybackCoversSamePeriod(t *testing.T) {
	testflags.OnlySlow(t)
	raft, paxos := lab.Run(builtInScenario(t, "leader-crash"), lab.Raft, 7), lab.Run(builtInScenario(t, "leader-crash"), lab.Paxos, 7)
	part, both := played(t, raft, paxos)
	require.Len(t, both.Runs, 2)
	_, one := eventsOf(t, both.Runs[0])
	_, two := eventsOf(t, both.Runs[1])
	assert.InDelta(t, one[0].At, two[0].At, 5e6)
	assert.InDelta(t, one[len(one)-1].At, two[len(two)-1].At, 5e6)
	for i, r := range []*lab.Result{raft, paxos} {
		run := both.Runs[i].Recording
		_, events := eventsOf(t, both.Runs[i])
		assert.Equal(t, r.Protocol.Family, run.Family)
		assert.InDelta(t, maxPairEvents, len(events), maxPairEvents/2)
		assert.Equal(t, both.Runs[0].Recording.Position.At, run.Position.At)
		assert.Less(t, events[0].At, run.Position.At)
		assert.Contains(t, part, html.EscapeString(r.Command()))
	}
	assert.Contains(t, part, "The player shows events ")
}

func TestPairedPlaybackShowsViolation(t *testing.T) {
	testflags.OnlySlow(t)
	broken := brokenRun(t)
	sound := lab.Run(broken.Scenario, lab.Raft, 1)
	part, both := played(t, sound, broken)
	assert.Equal(t, broken.FailedAt(), both.Runs[0].Recording.Position.At)
	assert.Equal(t, 1, strings.Count(part, "<h3>A smaller run with the same failure"))
	assert.Contains(t, part, `class="blamed"`)
	assert.Contains(t, part, "Conflicting operations")
}
