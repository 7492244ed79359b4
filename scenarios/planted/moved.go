package planted

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/bluekeyes/go-gitdiff/gitdiff"

	"quorumlab/internal/tools/patched"
)

// applyMoved applies hunks whose code has moved to other files, and reports whether it succeeded.
// Each hunk must match exactly one file. If the original file is missing, files with a similar name
// are tried first. Otherwise, the search is limited to Go files in the same top-level directory, so
// that a Raft bug is never applied to Paxos.
func (t tree) applyMoved(name string, missing bool, fragments []*gitdiff.TextFragment) bool {
	if at, lines, ok := t.uniqueMatch(t.similarNames(name), fragments); ok && missing {
		t.write(at, lines)
		return true
	}
	dirs := strings.Split(path.Dir(name), "/")
	nearby := t.list(func(at string) bool {
		top, _, _ := strings.Cut(at, "/")
		return patched.IsSource(name) && patched.IsSource(at) && (slices.Contains(dirs, top) || missing && isSimilar(at, name)) && packageLine(t.read(at)) >= 0
	})
	var imports []gitdiff.Line
	var targets []string
	for _, f := range fragments {
		if changes := importChanges(f); changes != nil {
			imports = append(imports, changes...)
			continue
		}
		at, lines, ok := t.uniqueMatch(nearby, []*gitdiff.TextFragment{f})
		if !ok {
			return false
		}
		t.write(at, lines)
		targets = append(targets, at)
	}
	for _, at := range targets {
		t.write(at, fixImports(t.read(at), imports))
	}
	return len(targets) > 0
}

// uniqueMatch finds the one file in paths to which the hunks apply, using the lowest possible fuzz
// factor, and returns its path and patched lines. It returns false if no file matches or the match
// is ambiguous.
func (t tree) uniqueMatch(paths []string, fragments []*gitdiff.TextFragment) (at string, changed []string, ok bool) {
	for fuzz := 0; fuzz <= maxFuzz && !ok; fuzz++ {
		for _, candidate := range paths {
			if lines, err := apply(t.read(candidate), fragments, fuzz); err == nil {
				if ok {
					return "", nil, false
				}
				at = candidate
				changed = lines
				ok = true
			}
		}
	}
	return at, changed, ok
}

// similarNames returns the files that name might refer to, in case the file has moved or the diff
// was created from within a subdirectory.
func (t tree) similarNames(name string) []string {
	return t.list(func(at string) bool { return isSimilar(at, name) })
}

// isSimilar reports whether the path at ends with the base name of name. Underscores and slashes
// are treated as equivalent, so c.go matches b_c.go, and b_c.go matches b/c.go.
func isSimilar(at, name string) bool {
	return strings.HasSuffix(strings.ReplaceAll("/"+at, "/", "_"), "_"+path.Base(name))
}

// list returns the paths of the files for which wanted returns true, skipping testdata and hidden
// directories.
func (t tree) list(wanted func(at string) bool) (paths []string) {
	_ = fs.WalkDir(t.source, ".", func(at string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case entry.IsDir() && (entry.Name() == "testdata" || len(at) > 1 && strings.HasPrefix(entry.Name(), ".")):
			return fs.SkipDir
		case !entry.IsDir() && wanted(at):
			paths = append(paths, at)
		}
		return nil
	})
	return paths
}

// importLine matches an import line, capturing the quoted path and the package name.
var importLine = regexp.MustCompile(`^(?:import)?\s*("(?:[^"]*?/)??(\w+)(?:/v\d+)?")$`)

// importChanges returns the import lines that a hunk adds or removes, or nil if the hunk also
// changes other code.
func importChanges(f *gitdiff.TextFragment) (changes []gitdiff.Line) {
	for _, line := range f.Lines {
		switch text := strings.TrimSpace(line.Line); {
		case line.Op == gitdiff.OpContext, text == "", text == "import (", text == ")":
		case importLine.MatchString(text):
			changes = append(changes, line)
		default:
			return nil
		}
	}
	return changes
}

// fixImports adds or removes each of the given imports according to whether the file uses the
// package. The patch's own import changes may be wrong if files have since been merged or split.
func fixImports(lines []string, imports []gitdiff.Line) []string {
	code := strings.Join(slices.DeleteFunc(slices.Clone(lines), isComment), "")
	for _, change := range imports {
		m := importLine.FindStringSubmatch(strings.TrimSpace(change.Line))
		used := regexp.MustCompile(`([^.\w]|\.\.\.)` + m[2] + `\.[A-Z]`).MatchString(code)
		at := slices.IndexFunc(lines, func(line string) bool {
			return strings.TrimSpace(strings.TrimPrefix(line, "import")) == m[1]
		})
		switch {
		case at >= 0 && !used:
			lines = slices.Delete(lines, at, at+1)
		case at < 0 && used:
			lines = slices.Insert(lines, packageLine(lines)+1, "\n", "import "+m[1]+"\n")
		}
	}
	return lines
}

// packageLine returns the index of the line that contains the package clause, or -1 if there is
// none.
func packageLine(lines []string) int {
	return slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "package ") })
}
