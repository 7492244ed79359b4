package skeleton

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlyChangedCodeCountsAsStarted(t *testing.T) {
	const skeleton = "// Package a is an exercise.\npackage a\n\nfunc f() int {\n\t// GAP 1\n\treturn 0\n}\n"
	edit := func(old, new string) string { return strings.ReplaceAll(skeleton, old, new) }
	for name, c := range map[string]struct {
		file, text string
		want       bool
	}{
		"Windows line endings":   {"a.go", edit("\n", "\r\n"), false},
		"a byte order mark":      {"a.go", "\ufeff" + skeleton, false},
		"a reworded comment":     {"a.go", edit("an exercise", "a task"), false},
		"a new test":             {"a_test.go", "package a", false},
		"an editor's file":       {".#a.go", "package a", false},
		"code beside the marker": {"a.go", edit("return 0", "return 1"), true},
		"no marker":              {"a.go", edit("\t// GAP 1\n", ""), true},
		"a new file":             {"b.go", "package a", true},
	} {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "a.go"), []byte(skeleton), 0o644))
		require.NoError(t, Record(dir))
		require.NoError(t, os.WriteFile(filepath.Join(dir, c.file), []byte(c.text), 0o644))
		got, err := Changed(dir)
		require.NoError(t, err)
		assert.Equal(t, c.want, got, name)

		require.NoError(t, os.Remove(filepath.Join(dir, sumFile)))
		got, err = Changed(dir)
		require.NoError(t, err)
		assert.False(t, got, "%s, without a checksum", name)
	}
}

func TestEveryExerciseHasASkeletonChecksum(t *testing.T) {
	graders, err := filepath.Glob("../../../docs/exercises/*/grade_test.go")
	require.NoError(t, err)
	require.NotEmpty(t, graders)
	for _, grader := range graders {
		assert.FileExists(t, filepath.Join(filepath.Dir(grader), sumFile))
	}
}
