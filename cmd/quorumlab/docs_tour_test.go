package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// The output of the README's first command fits on a screen, and each test in it ends by
// printing the path of the results page.
func TestTourFitsOnScreen(t *testing.T) {
	testflags.OnlySlow(t)
	testflags.NeverCache()
	tour := exec.Command("go", "test", "./scenarios/tour", "-v", "-artifacts", "-count=1", "-vet=off", "-outputdir="+t.TempDir())
	tour.Dir = root(t)
	printed, err := tour.CombinedOutput()
	require.NoError(t, err, "%s", printed)
	assert.LessOrEqual(t, strings.Count(string(printed), "\n"), 90, "%s", printed)
	pages := regexp.MustCompile(`Results: (\S+index\.html)\n--- PASS`).FindAllStringSubmatch(string(printed), -1)
	require.Len(t, pages, 5, "%s", printed)
	page, err := os.ReadFile(pages[0][1])
	require.NoError(t, err)
	sections := strings.Split(string(page), "<section")[1:]
	require.Len(t, sections, 5)
	for _, section := range sections {
		assert.Contains(t, section, "<img")
	}
}
