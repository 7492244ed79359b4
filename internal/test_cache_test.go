package internal_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The go command does not see the files that a second go command reads, so it would repeat such a
// test's pass after those files have changed.
func TestTestsThatStartGoAreNeverCached(t *testing.T) {
	startsGo := regexp.MustCompile(`exec\.Command(Context)?\(([^,"]+, )?"go"`)
	found := 0
	for _, dir := range packages(t) {
		names, err := filepath.Glob(filepath.Join(root, dir, "*_test.go"))
		require.NoError(t, err)
		for _, name := range names {
			source, err := os.ReadFile(name)
			require.NoError(t, err)
			for function := range strings.SplitSeq(string(source), "\nfunc ") {
				if startsGo.MatchString(function) {
					found++
					signature, _, _ := strings.Cut(function, "(")
					assert.True(t, strings.Contains(function, "testflags.NeverCache()"), "%s: %s starts go, so it must call testflags.NeverCache", name, signature)
				}
			}
		}
	}
	assert.Positive(t, found)
}
