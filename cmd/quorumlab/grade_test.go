package main

import (
	"encoding/csv"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// writeTempTree writes files, keyed by relative path, to a temporary directory and returns
// that directory.
func writeTempTree(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for path, text := range files {
		path = filepath.Join(dir, path)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	return dir
}

func TestGradeRejectsBadInput(t *testing.T) {
	for want, arguments := range map[string][]string{
		"takes one directory":       {"grade"},
		"submissions: open nothing": {"grade", "nothing"},
		"is empty":                  {"grade", t.TempDir()},
		"--out: ":                   {"grade", ".", "--out", t.TempDir()},
		"--gradescope: ":            {"grade", ".", "--gradescope", t.TempDir()},
		"--exercise: want accepto":  {"grade", ".", "--exercise", "queue"},
		"--timeout: want a posit":   {"grade", ".", "--timeout", "-1s"},
		"--seeds: want a positiv":   {"grade", ".", "--seeds", "-1"},
	} {
		code, _, complaint := call(arguments...)
		assert.Equal(t, exitUsage, code)
		assert.Contains(t, complaint, want)
	}
}

// TestGrade grades a solution that works only if its in-memory state survives a crash.
func TestGrade(t *testing.T) {
	testflags.OnlyExhaustive(t) // compiles an exercise, and recompiles the standard library with different flags
	source, err := os.ReadFile("../../docs/exercises/grading/orders/solution/orders.go")
	require.NoError(t, err)
	text := strings.Replace(string(source), "strconv.Itoa(delivery.Order.ID)", "keyOf(delivery.Order)", 1) + `
var keys = make(map[shop.Order]string)

func keyOf(o shop.Order) string {
	if keys[o] == "" {
		keys[o] = strconv.Itoa(len(keys))
	}
	return keys[o]
}
`
	assert.Equal(t, map[string]string{"ida": "passed passed passed failed not tried not tried 45 of 100"}, gradeClass(t, map[string]string{"ida/orders.go": text}))
}

// Every submission must receive a grade, even if it does not compile, exits, loops forever
// or panics.
func TestGradeHandlesGoodAndBadSubmissions(t *testing.T) {
	testflags.OnlyExhaustive(t) // links a program for each student
	commit := func(body string) string {
		source, err := os.ReadFile("../../docs/exercises/commit/commit.go")
		require.NoError(t, err)
		text := strings.Replace(string(source), "	// GAP\n	return l.Commit\n", body, 1)
		return strings.Replace(text, "package commit\n", "package commit\n\nimport \"os\"\n\nvar _ = os.Exit\n", 1)
	}
	solution := func(name string) string {
		source, err := os.ReadFile("../../docs/exercises/grading/raft/solution/" + name)
		require.NoError(t, err)
		return string(source)
	}
	results := gradeClass(t, map[string]string{
		"anna/raft.go":     solution("raft.go"),
		"=ben.go":          commit("	retrun 1\n"),
		"carl/commit.go":   commit("	os.Exit(0)\n	return 0\n"),
		"dora/commit.go":   commit("	for {\n		os.Stdout.WriteString(\"more and more and more\")\n	}\n"),
		"emil/commit.go":   commit("	panic(\"=1+1\")\n"),
		"flora/commit.go":  commit("	return l.Last\n"),
		"hanna/raft.go":    "package raft\n\nimport ours \"quorumlab/docs/exercises/grading/raft/solution\"\n\nvar New = ours.New\n",
		"gustav/commit.go": commit("	var f func(int) uint64\n	f = func(n int) uint64 { return f(n+1) + 1 }\n	return f(0)\n"),
	})
	assert.Equal(t, map[string]string{
		"anna": "passed passed passed passed passed 100 of 100", "'=ben": "does not compile 0 of 100", "carl": "failed not tried not tried not tried not tried 0 of 100", "dora": "failed not tried not tried not tried not tried 0 of 100",
		"emil": "failed not tried not tried not tried not tried 0 of 100", "flora": "passed passed failed failed not tried 35 of 100", "hanna": "refused 0 of 100",
		"gustav": "failed not tried not tried not tried not tried 0 of 100",
	}, results)
}

// gradeClass grades the files, which are keyed by path, and returns each student's results
// and points.
func gradeClass(t *testing.T, files map[string]string) map[string]string {
	dir := writeTempTree(t, files)
	t.Chdir(t.TempDir()) // run outside the repository, as an installed program would
	// A call that never returns is detected after five seconds of CPU time. The timeout is
	// generous because that can take much longer than five seconds on a busy machine.
	code, out, complaint := call("grade", dir, "--seeds", "20", "--timeout", "60s")
	require.Equal(t, exitOK, code, complaint)
	assert.Contains(t, out, "wrote grades.csv")
	text, err := os.ReadFile("grades.csv")
	require.NoError(t, err)
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(string(text), "\ufeff"))).ReadAll()
	require.NoError(t, err)
	results := make(map[string]string)
	for _, row := range rows[1:] {
		if row[1] == "total" {
			results[row[0]] += row[4] + " of " + row[5]
			continue
		}
		results[row[0]] += row[3] + " "
		if row[7] != "" {
			assert.FileExists(t, filepath.FromSlash(row[7]))
		}
	}
	return results
}
