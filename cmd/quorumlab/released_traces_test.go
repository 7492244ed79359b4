package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/links"
	"quorumlab/play"
	"quorumlab/trace"
)

// TestReleasedTraces opens saved traces as the player does. Together they cover every command, every
// draft= protocol, warnings, violations and each verdict of find.
func TestReleasedTraces(t *testing.T) {
	testflags.OnlySlow(t)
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

// TestReleasedStepLinks opens step mode links as the player does. A link keeps its commands and its
// step, and either produces the saved trace or has a note that it may not.
func TestReleasedStepLinks(t *testing.T) {
	var lines []string
	for _, path := range releasedFiles(t, "step-links.jsonl", release016, release017, release018) {
		lines = append(lines, linesOf(t, path)...)
	}
	for _, line := range lines {
		var saved struct {
			Link, Protocol, Trace string
			At                    int
		}
		require.NoError(t, json.Unmarshal([]byte(line), &saved))
		t.Run(saved.Protocol, func(t *testing.T) {
			fragment, err := urlFragment([]string{"https://example.org/play/#" + saved.Link}, "")
			require.NoError(t, err)
			assert.Equal(t, "#"+saved.Link, fragment)

			output, err := new(play.Engine).Call("step.link", []byte(line))
			require.NoError(t, err)
			var got struct {
				Protocol, Trace, Note string
				At                    int
				Commands              []play.Command
			}
			require.NoError(t, json.Unmarshal(output, &got))
			assert.Equal(t, saved.Protocol, got.Protocol)
			assert.Equal(t, saved.At, got.At)
			script, err := trace.Parse(saved.Trace)
			require.NoError(t, err)
			require.Len(t, got.Commands, len(script.Steps))
			for i, step := range script.Steps {
				assert.Equal(t, step.Text(), got.Commands[i].Do)
			}

			if strings.HasSuffix(saved.Link, fmt.Sprint("?v=", links.Version)) {
				assert.Empty(t, got.Note)
				assert.Equal(t, saved.Trace, got.Trace, "a changed trace needs a new link version")
			} else {
				assert.Contains(t, got.Note, "its run may have changed")
			}
		})
	}
}
