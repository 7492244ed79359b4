package internal_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab"
	"quorumlab/internal/testing/testflags"
)

// The quorumlab command rebuilds itself, the player's engine and the exercises from its embedded files.
func TestSourceIsEmbedded(t *testing.T) {
	testflags.OnlySlow(t)
	var dirs []string
	for _, dir := range packages(t) {
		if dir != "internal" && !isIn(dir, "examples", "programs") { // the command does not need these packages
			dirs = append(dirs, "./"+dir)
		}
	}
	// Include the ignored files, because other operating systems build them.
	needed := listFiles(t, root, "{{.GoFiles}} {{.IgnoredGoFiles}} {{.SFiles}} {{.EmbedFiles}}", dirs...)
	require.Contains(t, needed, "play/page/index.html")
	graders, err := fs.Glob(os.DirFS(root), "docs/exercises/*/*_test.go")
	require.NoError(t, err)
	for _, name := range slices.Concat(needed, graders, linkedPages(t)) {
		assert.True(t, isEmbedded(name), "%s is not embedded; run: go generate .", name)
	}
}

// linkedPages returns the pages in docs that other pages link to. A user's private notes are therefore excluded.
func linkedPages(t *testing.T) []string {
	var linked []string
	for _, p := range pages(t) {
		if p.Path != "README.md" && !isEmbedded(p.Path) {
			continue
		}
		for _, l := range p.Links() {
			target := path.Join(path.Dir(p.Path), l.Target)
			if isIn(target, "docs") && path.Ext(target) == ".md" {
				linked = append(linked, target)
			}
		}
	}
	require.Contains(t, linked, "docs/course/01-one-message.md")
	return linked
}

func TestStrayFilesDoNotBreakBuild(t *testing.T) {
	testflags.OnlySlow(t)
	dir := t.TempDir()
	require.NoError(t, quorumlab.Copy(dir))
	before := listFiles(t, dir, "{{.EmbedFiles}}", ".")
	require.NotEmpty(t, before)
	names := []string{
		"week 1's notes.md", "why?.md", "Screenshot at 9.41.00\u202fAM.png", "Ongaro's thesis.pdf",
		"paper.pdf:Zone.Identifier", "cpu.prof", "raft.test", "old.go~", "._doc.go",
	}
	for _, folder := range []string{"raft", "lab", "play/page", "docs", "docs/course", "docs/gallery", "docs/exercises/raft"} {
		for _, name := range names {
			require.NoError(t, os.WriteFile(filepath.Join(dir, folder, name), nil, 0o644))
		}
	}
	runGo(t, dir, "list", "-deps", "./cmd/play")
	assert.Equal(t, before, listFiles(t, dir, "{{.EmbedFiles}}", "."))
	id, err := quorumlab.Hash(os.DirFS(dir))
	require.NoError(t, err)
	assert.Equal(t, quorumlab.ID(), id, "a user's files must not change the source ID")

	runGo(t, dir, "generate", ".")
	assert.Equal(t, before, listFiles(t, dir, "{{.EmbedFiles}}", "."))
}

// After a page is renamed, the root package no longer compiles, but go generate must still work.
func TestGenerateWorksAfterPageIsRenamed(t *testing.T) {
	testflags.OnlySlow(t)
	dir := t.TempDir()
	require.NoError(t, quorumlab.Copy(dir))
	require.NoError(t, os.Rename(filepath.Join(dir, "docs/reference/faults.md"), filepath.Join(dir, "docs/renamed.md")))
	runGo(t, dir, "generate", ".")
	assert.Contains(t, listFiles(t, dir, "{{.EmbedFiles}}", "."), "docs/renamed.md")
}

// runGo runs the go command in a directory, and returns its output.
func runGo(t *testing.T, dir string, arguments ...string) string {
	testflags.NeverCache()
	command := exec.Command("go", arguments...)
	command.Dir = dir
	command.Stderr = os.Stderr
	out, err := command.Output()
	require.NoError(t, err)
	return string(out)
}

func isEmbedded(name string) bool {
	return slices.ContainsFunc([]fs.FS{quorumlab.Source, quorumlab.Exercises, quorumlab.Docs}, func(part fs.FS) bool {
		_, err := fs.Stat(part, name)
		return err == nil
	})
}

// listFiles returns the module-relative paths of the files that a go list template selects from the packages.
func listFiles(t *testing.T, dir, lists string, packages ...string) []string {
	arguments := []string{"list", "-e", "-find", "-f", "{{.ImportPath}} " + lists}
	out := runGo(t, dir, append(arguments, packages...)...)
	var names []string
	for line := range strings.Lines(out) {
		fields := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune("[] \n", r) })
		for _, file := range fields[1:] {
			names = append(names, strings.TrimPrefix(path.Join(fields[0], file), module+"/"))
		}
	}
	return names
}
