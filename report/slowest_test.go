package report

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/draw/figure"
	"quorumlab/internal/draw/recording"
	"quorumlab/internal/measure/critical"
	"quorumlab/internal/study"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/play"
	"quorumlab/raft"
	"quorumlab/rsm"
)

func shortCrash(t *testing.T) lab.Scenario {
	s, err := builtInScenario(t, "steady").With("servers=3", "duration=1500ms", "clients=2", "faults=crash,start=600ms,target=leader")
	require.NoError(t, err)
	return s
}

// withSlowest returns the recordings in a run's page, and the page's section on the slowest operation.
func withSlowest(t *testing.T, r *lab.Result, w lab.Window) (runs []recordedRun, shown *slowest) {
	t.Helper()
	o := r.Overview()
	recordings, shown, err := runRenderer{r}.recordWithSlowest(o, r.Stretch(w, o.Times, maxReportEvents))
	require.NoError(t, err)
	for _, recording := range recordings {
		var all recorded
		require.NoError(t, json.Unmarshal(recording.Data, &all))
		runs = append(runs, all.Runs...)
	}
	return runs, shown
}

func TestSlowestOperation(t *testing.T) {
	r := lab.Run(shortCrash(t), lab.Raft, 1)
	runs, shown := withSlowest(t, r, lab.Window{})
	require.Len(t, runs, 1)
	path := runs[0].Path
	assert.Equal(t, "#?path=slowest", shown.Address)
	assert.InDelta(t, 600*time.Millisecond, path.Start, float64(100*time.Millisecond), "the slowest operation must start when the leader crashes")
	assert.Len(t, shown.Steps, len(path.Steps))

	runs, shown = withSlowest(t, r, lab.Window{At: 1400 * time.Millisecond, Length: 10 * time.Millisecond})
	require.Len(t, runs, 2, "an operation outside the window needs a second recording")
	assert.Equal(t, "#slowest?path=slowest", shown.Address)
	assert.Equal(t, path, runs[1].Path)
	_, events := eventsOf(t, runs[1])
	assert.Less(t, events[0].At, path.Start)
	assert.Greater(t, events[len(events)-1].At, path.End)
}

func TestSlowestOperationInReplay(t *testing.T) {
	s := shortCrash(t)
	r := lab.Run(s, lab.Paxos, 1)
	_, want := withSlowest(t, r, lab.Window{})
	_, got := withSlowest(t, r.Freeze().Run(s, lab.Paxos), lab.Window{})
	require.NotNil(t, want)
	assert.Equal(t, want, got)
}

func TestSlowestOperationBeforeViolation(t *testing.T) {
	testflags.OnlySlow(t)
	r := brokenRun(t)
	runs, _ := withSlowest(t, r, lab.Window{})
	path := runs[len(runs)-1].Path
	require.NotNil(t, path)
	assert.Condition(t, func() bool {
		for _, o := range r.Operations {
			if o.Called == path.Start && o.Ended == path.End {
				return true
			}
		}
		return false
	})
}

func TestRunsWithoutCriticalPath(t *testing.T) {
	recordedProgram := lab.Run(shortCrash(t), lab.Raft, 1)
	recordedProgram.Protocol.Recorded = true

	starts := 0
	moody := lab.Protocol{Name: "moody", Server: func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			for range starts { // consume more random numbers at each start, so that the run is not reproducible
				env.Rand().Uint64()
			}
			starts++
			return raft.New(env, raft.DefaultConfig(servers), machine())
		}
	}}

	for name, r := range map[string]*lab.Result{
		"recorded":         recordedProgram,
		"nondeterministic": lab.Run(shortCrash(t), moody, 1),
		"no operation":     lab.Run(builtInScenario(t, "sandbox"), lab.Raft, 1),
	} {
		runs, shown := withSlowest(t, r, lab.Window{})
		assert.Nil(t, shown, name)
		assert.Len(t, runs, 1, name)
	}
}

// The player cannot import package plots, so it keeps a copy of the colours, which must stay in sync.
func TestComponentColoursMatchFigures(t *testing.T) {
	var choices struct {
		Parts []struct {
			Name string
			recording.Fill
		}
	}
	answer, err := new(play.Engine).Call("study-choices", nil)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(answer, &choices))
	require.Len(t, choices.Parts, len(critical.Parts()))
	for _, part := range choices.Parts {
		point := study.Point{Y: 1, Low: 1, High: 1, Parts: []study.TimePart{{Name: part.Name, Value: 1}}}
		panel := study.Panel{X: study.Axis{Names: []string{""}}, Y: study.Axis{Max: 1}, Curves: []study.Curve{{Points: []study.Point{point}}}}
		svg, err := figure.DrawBreakdown(study.Slide{Panels: []study.Panel{panel}}, "").SVG()
		require.NoError(t, err)
		assert.True(t, strings.Contains(string(svg), "fill:"+part.Colour), part.Name)
	}
}
