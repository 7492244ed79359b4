package planted

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	stdpath "path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bluekeyes/go-gitdiff/gitdiff"
)

// Apply applies the patch, in memory, to the source tree at root. It returns the new contents of
// each changed file, keyed by its path relative to root. A deleted file has nil contents.
func (b Bug) Apply(root string) (map[string][]byte, error) {
	return b.applyTo(os.DirFS(cmp.Or(root, ".")))
}

func (b Bug) applyTo(source fs.FS) (map[string][]byte, error) {
	t := tree{source, make(map[string][]byte)}
	for _, f := range b.files {
		if err := t.applyFile(f, filepath.ToSlash(cmp.Or(b.oldName[name(f)], name(f)))); err != nil {
			return nil, fmt.Errorf("%s: %w", b.Name, err)
		}
	}
	return t.changed, nil
}

// tree is a source tree overlaid with the changes that a patch has made so far.
type tree struct {
	source  fs.FS
	changed map[string][]byte
}

// read returns the lines of a file, or nil if the file cannot be read.
func (t tree) read(at string) []string {
	content, ok := t.changed[at]
	if !ok {
		content, _ = fs.ReadFile(t.source, at)
	}
	return slices.Collect(strings.Lines(string(content)))
}

func (t tree) write(at string, lines []string) { t.changed[at] = []byte(strings.Join(lines, "")) }

// applyFile applies the diff for one file. If the file is not found under the name in the diff,
// applyFile tries oldName, and then looks for code that has moved.
func (t tree) applyFile(f *gitdiff.File, oldName string) error {
	at, err := t.locate(name(f), f.IsNew)
	if err != nil {
		if found, failed := t.locate(oldName, f.IsNew); failed == nil {
			at, err = found, nil
		}
	}
	inPlace := !f.IsNew && !f.IsDelete && !f.IsRename && !f.IsCopy
	if err != nil && !f.IsNew && !inPlace {
		if found, _, ok := t.uniqueMatch(t.similarNames(oldName), f.TextFragments); ok {
			at, err = found, nil
		}
	}
	var lines []string
	if err == nil && !f.IsDelete {
		if !f.IsNew {
			lines = t.read(at)
		}
		if lines, err = apply(lines, f.TextFragments, maxFuzz); err != nil {
			err = fmt.Errorf("does not apply to %s: %w", at, err)
		}
	}
	if err != nil {
		if inPlace && t.applyMoved(cmp.Or(at, oldName), at == "", f.TextFragments) {
			return nil
		}
		return err
	}
	if f.IsDelete || f.IsRename {
		t.changed[at] = nil
	}
	if f.IsRename || f.IsCopy {
		at, err = t.locate(f.NewName, true)
	}
	if err == nil && !f.IsDelete {
		t.write(at, lines)
	}
	return err
}

// locate resolves a path from a patch to a path in the tree. It strips leading directories, such as
// git's a/ and b/ prefixes, until it finds a match.
func (t tree) locate(full string, isNew bool) (string, error) {
	full = filepath.ToSlash(full)
	if !filepath.IsLocal(strings.TrimLeft(full, "/")) {
		return "", fmt.Errorf("%s is outside the source tree", full)
	}
	for path := stdpath.Clean(strings.TrimLeft(full, "/")); ; {
		where := path
		if isNew {
			where, _, _ = strings.Cut(path, "/") // for a new file, only the top-level directory must exist
		}
		_, err := fs.Stat(t.source, where)
		if err == nil {
			return path, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		_, rest, found := strings.Cut(path, "/")
		if !found && isNew {
			return "", fmt.Errorf("cannot create %s: its directory does not exist", full)
		}
		if !found {
			return "", fmt.Errorf("file %s does not exist", full)
		}
		path = rest
	}
}

// maxFuzz is the number of context lines at each end of a hunk that are allowed to differ, like the
// fuzz factor of patch(1).
const maxFuzz = 2

// apply applies the hunks to lines in order, ignoring up to fuzz lines of context at each end of a
// hunk.
func apply(lines []string, fragments []*gitdiff.TextFragment, fuzz int) ([]string, error) {
	shift := 0 // line offset accumulated from the previous hunks
	for i, f := range fragments {
		expected := int(f.OldPosition) - 1 + shift
		if f.OldLines == 0 {
			expected++ // a pure insertion is positioned at the preceding line
		}
		to, found := locateChange(lines, f.Lines, expected, fuzz)
		if !found {
			to, found = locateCode(lines, f.Lines, expected, fuzz)
		}
		if !found {
			return nil, fmt.Errorf("hunk %d (line %d) does not match the source", i+1, f.OldPosition)
		}
		shift += to.moved + len(to.replacement) - to.length
		lines = slices.Replace(slices.Clone(lines), to.at, to.at+to.length, to.replacement...)
	}
	return lines, nil
}

// change is the range of lines that a hunk replaces, together with the replacement.
type change struct {
	at, length  int
	replacement []string
	moved       int // offset from the expected position, in lines
}

// locateChange finds the lines that a hunk replaces, preferring the match closest to the expected
// position.
func locateChange(lines []string, patch []gitdiff.Line, expected, fuzz int) (c change, found bool) {
	isChange := func(line gitdiff.Line) bool { return line.Op != gitdiff.OpContext }
	first := max(slices.IndexFunc(patch, isChange), 0)
	last := len(patch)
	for last > first && !isChange(patch[last-1]) {
		last--
	}
	for skip := 0; skip <= fuzz; skip++ {
		from := min(skip, first)
		old, replacement := sides(patch[from:max(last, len(patch)-skip)])
		if at, found := find(lines, old, expected+from); found {
			return change{at, len(old), replacement, at - expected - from}, true
		}
	}
	return change{}, false
}

// locateCode finds the lines that a diff hunk replaces, as locateChange does, but ignores
// comment-only lines when matching. Any such lines within the replaced range are dropped.
func locateCode(lines []string, patch []gitdiff.Line, expected, fuzz int) (c change, found bool) {
	var code []string
	var indexes []int // index in lines of each element of code
	for i, line := range lines {
		if !isComment(line) {
			code, indexes = append(code, line), append(indexes, i)
		}
	}
	patch = slices.DeleteFunc(slices.Clone(patch), func(line gitdiff.Line) bool { return line.Old() && isComment(line.Line) })
	near, _ := slices.BinarySearch(indexes, expected)
	c, found = locateChange(code, patch, near, fuzz)
	if !found || c.length == 0 {
		return c, false
	}
	last := indexes[c.at+c.length-1]
	c.at = indexes[c.at]
	c.length = last + 1 - c.at
	return c, true
}

// isComment reports whether line contains only a Go comment. Compiler directives are not treated as
// comments.
func isComment(line string) bool {
	text := strings.TrimSpace(line)
	return strings.HasPrefix(text, "//") && !strings.HasPrefix(text, "//go:")
}

// sides splits a hunk into its old lines and its new lines.
func sides(patch []gitdiff.Line) (old, replacement []string) {
	for _, line := range patch {
		if line.Old() {
			old = append(old, line.Line)
		}
		if line.New() {
			replacement = append(replacement, line.Line)
		}
	}
	return old, replacement
}

// find returns the index of the occurrence of wanted in lines that is closest to expected.
func find(lines, wanted []string, expected int) (at int, found bool) {
	expected = min(max(expected, 0), len(lines))
	for distance := 0; distance <= len(lines); distance++ {
		for _, at := range []int{expected - distance, expected + distance} {
			if at >= 0 && at+len(wanted) <= len(lines) && slices.EqualFunc(lines[at:at+len(wanted)], wanted, sameLine) {
				return at, true
			}
		}
	}
	return 0, false
}

// sameLine reports whether two lines are equal, ignoring line endings, because the last line of a
// file may not end in a newline.
func sameLine(a, b string) bool {
	return strings.TrimRight(a, "\r\n") == strings.TrimRight(b, "\r\n")
}
