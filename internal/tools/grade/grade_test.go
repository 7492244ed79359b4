package grade

import (
	"encoding/csv"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// writeFiles writes the files, keyed by relative path, to a temporary directory and returns it.
func writeFiles(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for path, text := range files {
		path = filepath.Join(dir, path)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	return dir
}

func TestSubmissions(t *testing.T) {
	dir := writeFiles(t, map[string]string{
		"anna/raft.go": "package raft", "anna/storage.go": "package raft", "anna/notes.txt": "", "anna/raft_test.go": "package raft",
		"ben.GO":                                 "\ufeff// by Ben\npackage lease\n",
		"carl.zip":                               "PK",
		"dora/empty.go":                          "",
		"emil/one/x.go":                          "package commit",
		"emil/two/x.go":                          "package commit // another",
		"flora/src/docs/exercises/raft/raft.go":  "package raft",
		"flora/src/raft/server.go":               "package raft",
		"flora/src/docs/exercises/lease/more.go": "package lease",
		".git/config":                            "",
		"grades.csv":                             "",
	})
	all, err := readSubmissions(dir, filepath.Join(dir, "grades.csv"))
	require.NoError(t, err)
	var got []string
	for _, s := range all {
		text := s.student + ":"
		for _, w := range s.work {
			text += " " + w.exercise + strings.Repeat("+", len(w.files))
		}
		got = append(got, text+s.problem)
	}
	require.Len(t, got, 6)
	assert.Equal(t, []string{"anna: raft++", "ben: lease+", "carl:carl.zip: zip: not a valid zip file"}, got[:3])
	assert.Contains(t, got[3], "dora:empty.go has no package clause; want a Go file in package")
	assert.Contains(t, got[4], "emil:multiple directories contain package commit")
	assert.Equal(t, "flora: lease+ raft+", got[5])
}

func TestGradingRequiresGoCommand(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	_, err := Folder(t.Context(), writeFiles(t, map[string]string{"anna.go": "package raft"}), Options{Out: filepath.Join(t.TempDir(), "grades.csv")})
	assert.ErrorContains(t, err, "grading requires the go command")
}

// Files from other packages must be skipped, and reported as a problem if there are no other files.
func TestFilesFromOtherPackagesAreSkipped(t *testing.T) {
	w := newSolution("commit", map[string][]byte{"a.go": []byte("package commit"), "main.go": []byte("package main"), "broken.go": []byte("pakage")})
	assert.Len(t, w.files, 2)
	assert.Equal(t, []string{"main.go (package main)"}, w.others)
	all, err := readSubmissions(writeFiles(t, map[string]string{"anna/commit.go": "package Commit"}))
	require.NoError(t, err)
	assert.Contains(t, all[0].problem, "commit.go is in package Commit; want a Go file in package acceptor, ")
}

// Compiler errors must refer to the student's files, never to the grader's.
func TestCompileErrors(t *testing.T) {
	const path = "docs/exercises/commit/"
	alone := solution{exercise: "commit", files: map[string][]byte{"commit.go": nil}, name: "anna.go"}
	dir := solution{exercise: "commit", files: map[string][]byte{"commit.go": nil, "more.go": nil}, others: []string{"main.go (package main)"}}
	for _, c := range []struct {
		work         solution
		output, want string
	}{
		{alone, "# quorumlab/docs/exercises/commit\n" + path + "commit.go:7:2: undefined: retrun\n", "anna.go:7:2: undefined: retrun"},
		{alone, path + "grade_test.go:12:3: undefined: Index\n", "your code does not match what the grader expects: undefined: Index; do not change the exercise's names or types"},
		{alone, path + "commit.go:5:8: no required module provides package a.org/b; to add it:\n\tgo get a.org/b\n", "anna.go:5:8: use only the standard library and quorumlab, not a.org/b"},
		{dir, path + "more.go:1:2: x\n" + path + "grade_test.go:1:2: y\n", "more.go:1:2: x\nThese files were ignored because they are not in package commit: main.go (package main)"},
		{dir, `docs\exercises\commit\commit.go:1:2: x`, "commit.go:1:2: x\nThese files were ignored because they are not in package commit: main.go (package main)"},
		{alone, "go: something else", "go: something else"},
	} {
		assert.Equal(t, c.want, c.work.compileErrors(c.output))
	}
}

// A spreadsheet must not interpret a student's name or an explanation as a formula.
func TestGradeTable(t *testing.T) {
	text := formatTable([]tableRow{
		{student: "=1+1", exercise: "raft", stage: "election", result: "failed", of: 20, why: "@x\nsecond line", page: "/a/p/=1+1/x.html"},
		{student: "Zoë, \"the\" Łukasz", result: "nothing to grade"},
	}, "/a")
	rows, err := csv.NewReader(strings.NewReader(strings.TrimPrefix(string(text), "\ufeff"))).ReadAll()
	require.NoError(t, err)
	assert.Equal(t, []string{"'=1+1", "raft", "election", "failed", "0", "20", "'@x", "p/=1+1/x.html"}, rows[1])
	assert.Equal(t, "Zoë, \"the\" Łukasz", rows[2][0])
}

func TestSummaryLine(t *testing.T) {
	for why, want := range map[string]string{
		"one\ntwo":                      "one",
		"# a/package\nx.go:1: a typo\n": "x.go:1: a typo",
		"with Term=3,\nIndex returned 0; want 1\nmore": "with Term=3, Index returned 0; want 1",
	} {
		assert.Equal(t, want, summaryLine(why))
	}
}

func TestOutputIsLimited(t *testing.T) {
	capture := func(text string) string {
		var out limitedText
		// Write through io.Copy, as os/exec does, because a ReadFrom method could bypass the limit in Write.
		_, err := io.Copy(&out, struct{ io.Reader }{strings.NewReader(text)})
		require.NoError(t, err)
		return out.String()
	}
	fits := strings.Repeat("ab", maxOutput)
	assert.Equal(t, fits, capture(fits))

	kept := capture("first\n" + strings.Repeat("noise\n", maxOutput) + "0 points: last")
	assert.Equal(t, 2*maxOutput+len("\n…\n"), len(kept))
	assert.True(t, strings.HasPrefix(kept, "first\n"))
	assert.True(t, strings.HasSuffix(kept, "0 points: last"))
}
