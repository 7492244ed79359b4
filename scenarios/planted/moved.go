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

// applyMoved applies the fragments for a file whose code is no longer where the patch says. It reports
// false unless each fragment fits exactly one file. If the file is missing, files with a similar name
// come first. The others are Go files in the same top folder: Raft's bugs must not end up in Paxos.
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

// uniqueMatch returns the only file to which the fragments apply, and its new lines. It ignores as little
// context as possible.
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

// similarNames lists the files that a name may mean, if the diff was made in the file's own folder or
// the file has moved.
func (t tree) similarNames(name string) []string {
	return t.list(func(at string) bool { return isSimilar(at, name) })
}

// isSimilar reports whether a path ends with a file's name. A prefix counts as a folder, so c.go may
// be b_c.go, and b_c.go may be b/c.go.
func isSimilar(at, name string) bool {
	return strings.HasSuffix(strings.ReplaceAll("/"+at, "/", "_"), "_"+path.Base(name))
}

// list returns the paths of the wanted files, without test data and hidden folders.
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

// importLine matches a line that imports a package: the quoted path, and the package's name.
var importLine = regexp.MustCompile(`^(?:import)?\s*("(?:[^"]*?/)??(\w+)(?:/v\d+)?")$`)

// importChanges returns the imports that a fragment adds or removes, or nil if it also changes code.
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

// fixImports makes a file import each of the packages if and only if its code uses it. After files
// were merged or split, the patch is no longer right about that.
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

// packageLine returns the index of the package clause, or -1.
func packageLine(lines []string) int {
	return slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "package ") })
}
