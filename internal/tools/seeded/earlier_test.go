package seeded

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Passing seeds are counted only if the failing seeds now pass, not if they fail differently or are skipped.
// The test changes only what those seeds do; the other seeds always pass.
func TestSeedsAreCountedOnlyWhenFailingSeedsPass(t *testing.T) {
	const source = `package raft
import ("math/rand"; "testing")
func TestSometimes(t *testing.T) {
	if rand.Intn(3) == 0 {
		%s
	}
}`
	o := options(t)
	dir := dirWith(t, map[string]string{"go.mod": "module raft\ngo 1.26\n"})
	o.Packages = []string{dir}
	o.Shrink = 0
	claims := func(statement string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "raft_test.go"), fmt.Appendf(nil, source, statement), 0o644))
		report, err := Test(t.Context(), o)
		require.NoError(t, err)
		return fmt.Sprint(report.Tests[0].Earlier)
	}
	for _, statement := range []string{`t.Fatal("lost")`, `t.Fatal("lost, n =", 1)`, `t.Skip()`} {
		assert.NotContains(t, claims(statement), "passed since", statement)
	}
	assert.Contains(t, claims(""), "20 have passed since.")
}
