package lab

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestWithoutPackageReport: everything that would draw names the missing import.
func TestWithoutPackageReport(t *testing.T) {
	run, sweep := draw, drawSweep
	draw, drawSweep = nil, nil
	t.Cleanup(func() { draw, drawSweep = run, sweep })
	const advice = `import _ "quorumlab/report"`
	dir, r := t.TempDir(), Run(Scenario{Name: "quiet", Clients: []Load{{Rate: 5}}}, Alone, 1)

	assert.ErrorContains(t, r.WriteReport(filepath.Join(dir, "page.html"), Window{}), advice)
	_, err := new(Sweep).WritePictures(dir, r.Scenario, r.Protocol)
	assert.ErrorContains(t, err, advice)
	_, err = r.WriteArtifacts(dir)
	require.NoError(t, err)
	note, err := os.ReadFile(filepath.Join(dir, "quiet-alone-1-no-report.txt"))
	require.NoError(t, err)
	assert.Contains(t, string(note), advice)
}
