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

// Apply applies the patch to the source in a folder. It returns the new content of each
// changed file, by path relative to the folder. The content of a removed file is nil.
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

// tree is the source with the changes of a patch so far.
type tree struct {
	source  fs.FS
	changed map[string][]byte
}

// read returns the lines of a file. A file that can't be read has none.
func (t tree) read(at string) []string {
	content, ok := t.changed[at]
	if !ok {
		content, _ = fs.ReadFile(t.source, at)
	}
	return slices.Collect(strings.Lines(string(content)))
}

func (t tree) write(at string, lines []string) { t.changed[at] = []byte(strings.Join(lines, "")) }

// applyFile applies the changes of one file, which may also exist under its old name.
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

// locate finds the file that a patch names. It also tries the name without its first
// folders, such as the a/ and b/ of git.
func (t tree) locate(full string, isNew bool) (string, error) {
	full = filepath.ToSlash(full)
	if !filepath.IsLocal(strings.TrimLeft(full, "/")) {
		return "", fmt.Errorf("%s is outside of the source", full)
	}
	for path := stdpath.Clean(strings.TrimLeft(full, "/")); ; {
		where := path
		if isNew {
			where, _, _ = strings.Cut(path, "/") // only the first of its folders has to exist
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
			return "", fmt.Errorf("there is no folder for the new file %s", full)
		}
		if !found {
			return "", fmt.Errorf("there is no file %s", full)
		}
		path = rest
	}
}

// maxFuzz is the number of context lines at each end of a fragment that may have changed,
// as with patch(1).
const maxFuzz = 2

// apply applies fragments in order. It may ignore fuzz lines of context at both ends of each.
func apply(lines []string, fragments []*gitdiff.TextFragment, fuzz int) ([]string, error) {
	shift := 0 // by how much lines have moved, as far as the fragments so far tell
	for i, f := range fragments {
		expected := int(f.OldPosition) - 1 + shift
		if f.OldLines == 0 {
			expected++ // the position is that of the line before
		}
		to, found := locateChange(lines, f.Lines, expected, fuzz)
		if !found {
			to, found = locateCode(lines, f.Lines, expected, fuzz)
		}
		if !found {
			return nil, fmt.Errorf("part %d, for line %d, does not match the source", i+1, f.OldPosition)
		}
		shift += to.moved + len(to.replacement) - to.length
		lines = slices.Replace(slices.Clone(lines), to.at, to.at+to.length, to.replacement...)
	}
	return lines, nil
}

// change says which lines of a file a fragment replaces, and with what.
type change struct {
	at, length  int
	replacement []string
	moved       int // by how much the lines have moved
}

// locateChange finds the lines that a fragment replaces.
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

// locateCode is like locateChange, but ignores lines that contain only a comment. The replaced
// lines lose theirs.
func locateCode(lines []string, patch []gitdiff.Line, expected, fuzz int) (c change, found bool) {
	var code []string
	var indexes []int // in lines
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

// isComment reports whether a line of Go contains only a comment, which is no directive.
func isComment(line string) bool {
	text := strings.TrimSpace(line)
	return strings.HasPrefix(text, "//") && !strings.HasPrefix(text, "//go:")
}

// sides returns the lines before and after a change.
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

// find returns the position of the given lines that is nearest to the expected one.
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

// sameLine compares two lines without their line ends, because the last line of a file
// may have none.
func sameLine(a, b string) bool {
	return strings.TrimRight(a, "\r\n") == strings.TrimRight(b, "\r\n")
}
