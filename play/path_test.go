package play

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/recording"
	"quorumlab/internal/study"
	"quorumlab/sim"
)

// pathOfLink requests a link's critical path from the engine.
func pathOfLink(t *testing.T, engine *Engine, link string) *recording.Path {
	t.Helper()
	input, err := json.Marshal(map[string]string{"link": link})
	require.NoError(t, err)
	answer, err := engine.handleRun("path", input)
	require.NoError(t, err)
	return answer.(*recording.Path)
}

func TestStudyPointLinksToCriticalPath(t *testing.T) {
	var engine Engine
	s, err := engine.study(study.Request{
		Scenario: "steady", Vary: []string{"faults=crash,start=600ms,target=leader"}, Set: []string{"duration=1500ms", "clients=2"},
		Measure: []string{"gap", "p50", "throughput"}, Protocol: []string{"paxos"}, Seeds: 3, Why: true,
	})
	require.NoError(t, err)
	for s.complete == nil {
		_, err := s.update(0)
		require.NoError(t, err)
	}

	for point, part := range []string{"noticing the failure", "disk"} {
		text, err := s.link(studyArguments{Point: point, Part: part})
		require.NoError(t, err)
		link, err := recording.ParseLink(text)
		require.NoError(t, err)
		path := pathOfLink(t, new(Engine), text)
		require.NotNil(t, path, text)
		assert.True(t, slices.ContainsFunc(path.Parts, func(p recording.PathPart) bool { return p.Name == study.PartLabel(part) }))

		at, err := time.ParseDuration(link.At)
		require.NoError(t, err)
		assert.Less(t, at, path.Start)
		assert.Greater(t, at, path.Start-(path.End-path.Start)/20)
	}

	text, err := s.link(studyArguments{Point: 2})
	require.NoError(t, err)
	assert.Contains(t, text, "at=599.999ms")
	assert.NotContains(t, text, "path=")
}

func TestCriticalPathFollowsRecordedMessages(t *testing.T) {
	link, err := recording.ParseLink("steady/raft/3?v=8&set=duration=1s")
	require.NoError(t, err)
	run, err := link.Record()
	require.NoError(t, err)
	path := run.CriticalPath(recording.SlowestPath)
	require.NotNil(t, path)

	var total time.Duration
	for _, part := range path.Parts {
		total += part.Time
	}
	assert.Equal(t, path.End-path.Start, total)

	flights := slices.DeleteFunc(slices.Clone(path.Steps), func(s recording.PathStep) bool { return s.From == s.To })
	require.GreaterOrEqual(t, len(flights), 4, "expected a request, replication, an acknowledgement and a response")
	for _, step := range flights {
		i := slices.IndexFunc(run.CloseUp.Events, func(e sim.Event) bool { return e.Kind == sim.Delivered && e.MessageID == step.Message })
		arrival := run.CloseUp.Events[i]
		assert.Equal(t, arrival.At, step.End)
		assert.Equal(t, sim.Name(arrival.Peer), slices.Concat(run.Servers, run.Clients)[step.From])
		assert.Equal(t, sim.Name(arrival.Machine), slices.Concat(run.Servers, run.Clients)[step.To])
	}
}

func TestCriticalPathInModifiedRun(t *testing.T) {
	const link = "steady/raft/1?v=8&set=duration=1s;clients=1&path="
	var engine Engine
	slowest := pathOfLink(t, &engine, link+recording.SlowestPath)
	name := fmt.Sprintf("operation:C1:%d:%d", slowest.Start, slowest.End-slowest.Start)
	crashAt := func(at time.Duration) string {
		return fmt.Sprintf("%s%s&faults=crash,start=%v,target=leader", link, name, at)
	}

	assert.Equal(t, slowest.Steps, pathOfLink(t, &engine, crashAt(slowest.End+time.Millisecond)).Steps)
	assert.Nil(t, pathOfLink(t, &engine, crashAt(slowest.Start)))
}

func TestLinkWithCriticalPath(t *testing.T) {
	const text = "steady/raft/1?v=8&at=1s&set=servers=3&path=outage:12"
	link, err := recording.ParseLink(text)
	require.NoError(t, err)
	assert.Equal(t, text, link.String())

	for _, wrong := range []string{"fastest", "outage:", "<b>:1", "outage:" + strings.Repeat("1", 30)} {
		_, err := recording.ParseLink("steady/raft/1?v=8&path=" + wrong)
		assert.ErrorContains(t, err, "invalid path name", wrong)
	}
}
