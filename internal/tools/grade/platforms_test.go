package grade

import (
	"archive/zip"
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
)

func zipped(t testing.TB, files map[string]string) string {
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for name, text := range files {
		w, err := archive.Create(name)
		require.NoError(t, err)
		_, err = w.Write([]byte(text))
		require.NoError(t, err)
	}
	require.NoError(t, archive.Close())
	return b.String()
}

// graded summarises each student's submission: its exercises, the marker comment in each file, and any notes.
func graded(t *testing.T, dir string) map[string]string {
	all, err := readSubmissions(dir)
	require.NoError(t, err)
	got := make(map[string]string)
	for _, s := range all {
		words := []string{s.problem}
		for _, w := range s.work {
			words = append(words, w.exercise)
			for _, name := range slices.Sorted(maps.Keys(w.files)) {
				_, mark, _ := strings.Cut(string(w.files[name]), "//")
				words = append(words, mark)
			}
			words = append(words, w.notes...)
		}
		got[s.student] = strings.TrimSpace(strings.Join(words, " "))
	}
	return got
}

func TestCoursePlatformExports(t *testing.T) {
	raft := func(function, mark string) string { return "package raft\nfunc " + function + "() {} //" + mark }
	export := map[string]string{
		"Élève Größe_101_assignsubmission_file/raft.go":               raft("New", "a"),
		"Élève Größe_101_assignsubmission_onlinetext/onlinetext.html": "",
		"Élève Größe_111_assignsubmission_file_raft.go":               raft("New", "namesake"),
		"Zip Inside_102_assignsubmission_file_/lab.zip":               zipped(t, map[string]string{`lab\raft.go`: raft("New", "b"), "__MACOSX/lab/._raft.go": "\x00\x05"}),
		"zipalone_103_9001_lab.zip":                                   zipped(t, map[string]string{"../../r\x82ft/raft.go": raft("New", "c")}),
		"zipalone_103_9005_lab-1.zip":                                 zipped(t, map[string]string{"../../r\x82ft/raft.go": raft("New", "later")}),
		"twofiles_LATE_106_9002_raft.go":                              raft("New", "d"),
		"twofiles_LATE_106_9003_commit.go":                            raft("commit", "e"),
		"again/raft.go":                                               raft("New", "old"),
		"again/raft (1).go":                                           raft("New", "older"),
		"again/raft (2).go":                                           raft("New", "newest"),
		"parts/raft-1.go":                                             raft("New", "f"),
		"parts/raft-2.go":                                             raft("commit", "g"),
		"both/raft/raft.go":                                           raft("New", "h"),
		"both/raft.zip":                                               zipped(t, map[string]string{"raft.go": raft("New", "h")}),
		"report/raft.go":                                              raft("New", "i"),
		"report/report.zip":                                           "broken",
		"broken.zip":                                                  "broken",
		"Thumbs.db":                                                   "",
		"rar/lab.rar":                                                 "Rar!",
	}
	want := map[string]string{
		"Élève Größe_101": "raft a", "Élève Größe_111": "raft namesake", "Zip Inside_102": "raft b",
		"zipalone_103": "raft later graded lab-1.zip/réft instead of lab.zip/réft", "twofiles_106": "raft e d",
		"again":  "raft newest graded raft (2).go instead of raft (1).go graded raft (2).go instead of raft.go",
		"report": "raft i skipped: report.zip: zip: not a valid zip file", "broken": "broken.zip: zip: not a valid zip file",
		"parts": "raft f g", "both": "raft h", "rar": "lab.rar is not a zip file; extract it first",
	}
	assert.Equal(t, want, graded(t, writeFiles(t, export)))
	wrapped := make(map[string]string)
	for name, text := range export {
		wrapped["lab-3-submissions/"+name] = text
	}
	assert.Equal(t, want, graded(t, filepath.Join(writeFiles(t, map[string]string{"export.zip": zipped(t, wrapped)}), "export.zip")))
}

func TestOnlyModifiedExercisesInFullCloneAreGraded(t *testing.T) {
	dir := t.TempDir()
	for _, student := range []string{"lab-anna", "lab-ben"} {
		require.NoError(t, os.CopyFS(filepath.Join(dir, student), quorumlab.Exercises))
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "lab-anna/docs/exercises/raft/raft.go"), []byte("package raft //mine"), 0o644))
	assert.Equal(t, map[string]string{"lab-anna": "raft mine", "lab-ben": "the submission contains multiple exercises, but all are unmodified"}, graded(t, dir))
}

func TestArchiveSizeAndNestingLimits(t *testing.T) {
	nested := "package raft"
	for _, name := range []string{"raft.go", "a.zip", "b.zip", "c.zip"} {
		nested = zipped(t, map[string]string{name: nested})
	}
	got := graded(t, writeFiles(t, map[string]string{"deep.zip": nested, "large.zip": zipped(t, map[string]string{"raft.go": strings.Repeat("\n", maxFileBytes+1)})}))
	assert.Contains(t, got["deep"], "nested inside 3 other zip files")
	assert.Contains(t, got["large"], "large.zip: raft.go: ")
}

func TestReferenceSolutionImportsAreRejected(t *testing.T) {
	check := func(exercise, text string) error {
		return solution{exercise: exercise, files: map[string][]byte{"x.go": []byte("package " + exercise + "\n" + text)}}.checkImports()
	}
	assert.ErrorContains(t, check("raft", "import s `quorumlab/docs/exercises/grading/raft/solution`"), "x.go imports quorumlab/docs/exercises/grading/raft/solution; ")
	assert.Error(t, check("raft", `import "quorumlab/raft"`))
	assert.Error(t, check("paxos", `import "quorumlab/lab"`))
	assert.ErrorContains(t, check("acceptor", "import s \"quorumlab/paxos/synod\"\nvar New = s.NewAcceptor"), "which is the reference solution")
	assert.ErrorContains(t, check("lease", "import \"quorumlab/mq\"\nvar ours = mq.New()"), "only the errors from quorumlab/mq")
	assert.Error(t, check("lease", `import . "quorumlab/mq"`))
	assert.NoError(t, check("lease", "import \"quorumlab/mq\"\nfunc late() error { return mq.ErrLeaseExpired }"), "the exercise requires these errors")
	assert.NoError(t, check("lease", "import \"quorumlab/mq\"\nfunc (mq *Queue) size() int { return len(mq.messages) }"))
	for _, exercise := range exercises {
		text, err := quorumlab.Exercises.ReadFile("docs/exercises/" + exercise + "/" + exercise + ".go")
		require.NoError(t, err)
		assert.NoError(t, solution{exercise: exercise, files: map[string][]byte{"x.go": text}}.checkImports())
	}
}

func TestTotalRow(t *testing.T) {
	s := submission{student: "anna", work: []solution{{notes: []string{"a note"}}, {}}}
	total := totalRow(s, []gradedSolution{{"raft", []tableRow{{points: 20, of: 20}, {of: 30}}}, {"lease", []tableRow{{result: "does not compile"}}}})
	assert.Equal(t, tableRow{student: "anna", exercise: "total", points: 20, of: 200, why: "a note"}, total)
}

func FuzzArchive(f *testing.F) {
	f.Add([]byte(zipped(f, map[string]string{"a/raft.go": "package raft", "a/raft (1).go": "package raft\nfunc f(", "b.zip": zipped(f, map[string]string{"c.go": "x"})})))
	f.Fuzz(func(t *testing.T, content []byte) {
		if archive, err := openZip(bytes.NewReader(content), int64(len(content))); err == nil {
			if all, err := readSolutions(archive, []upload{{".", "."}}); err == nil {
				assert.NotEmpty(t, all)
			}
		}
	})
}
