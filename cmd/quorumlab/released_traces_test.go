package main

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/play"
	"quorumlab/trace"
)

// TestReleasedTraces opens saved traces as the player does. Together they cover every command, every
// draft= protocol, warnings, violations and each verdict of find.
func TestReleasedTraces(t *testing.T) {
	changed, skipped := 0, 0
	for _, p := range []trace.Protocol{trace.Raft, trace.Paxos, trace.Synod} {
		inDirectories, err := filepath.Glob(filepath.Join(released, "0.*", "traces", p.Name, "*"))
		require.NoError(t, err)
		for _, path := range slices.Concat(releasedFiles(t, p.Name+"*.trace", released, release05+"/traces"), inDirectories) {
			t.Run(strings.TrimPrefix(path, released+"/"), func(t *testing.T) {
				text := textOf(t, path)
				saved, err := trace.Parse(text)
				require.NoError(t, err)
				steps, err := play.StepThrough(p, text, -1, "")
				require.NoError(t, err)
				now, err := trace.Parse(steps.Trace)
				require.NoError(t, err)

				require.Len(t, steps.Commands, len(saved.Steps))
				firstChange := 0
				for i, step := range saved.Steps {
					assert.Equal(t, step.Text(), steps.Commands[i].Do)
					if firstChange == 0 && step.Results != "" && step.Results != now.Steps[i].Results {
						firstChange = step.Line
						changed++
					}
					if steps.Commands[i].Skipped {
						assert.Contains(t, now.Steps[i].Results, "SKIPPED")
						skipped++
					}
				}
				assert.Equal(t, firstChange, steps.Differs)
			})
		}
	}
	assert.Positive(t, changed, "the samples must include a trace whose results have changed")
	assert.Positive(t, skipped, "the samples must include a command that is no longer possible")
}
