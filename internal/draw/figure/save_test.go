package figure

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/study"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
)

func TestRequestedFigureComesFirst(t *testing.T) {
	testflags.OnlySlow(t)
	for want, s := range map[string]study.Study{
		"s-gap.svg": {}, "s-gap-timeline.svg": {Timeline: true}, "s-gap-distribution.svg": {Distribution: true},
	} {
		s.Scenario = lab.Scenario{Name: "s", Set: map[string]string{"duration": "2s", "faults": "crash,start=1s,target=leader"}}
		s.Measure, s.Seeds = []study.Measure{study.LongestGap}, 3
		table, err := study.Run(t.Context(), s, 0, nil)
		require.NoError(t, err)
		saved, err := Save(table, "", t.TempDir())
		require.NoError(t, err)
		assert.Equal(t, want, filepath.Base(saved.RequestedFirst()[0]))
		assert.Equal(t, "s-gap.svg", filepath.Base(saved.Paths[0]))
		assert.ElementsMatch(t, saved.Paths, saved.RequestedFirst())
		report, err := os.ReadFile(saved.details)
		require.NoError(t, err)
		assert.Contains(t, string(report), "Client retry timeout")
	}
}
