package grade

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// copyMark matches what browsers, file managers and Canvas add to the name of another upload:
// "raft (1).go", "raft-2.go", "raft copy.go".
var copyMark = regexp.MustCompile(`(?i)(?: ?\((\d+)\)|[- ](\d+)| (?:- )?copy(?: (\d+))?)(\.go$|\.zip(?:/|$)|/|$)`)

// original returns a path without the marks of copies, and the number of the copy.
func original(name string) (plain string, number int) {
	for _, m := range copyMark.FindAllStringSubmatch(name, -1) {
		n, _ := strconv.Atoi(cmp.Or(m[1], m[2], m[3], "1"))
		number += n
	}
	return copyMark.ReplaceAllString(name, "$4"), number
}

// newestFirst sorts the names of copies.
func newestFirst(names []string) []string {
	return slices.SortedStableFunc(slices.Values(names), func(a, b string) int {
		_, x := original(a)
		_, y := original(b)
		return cmp.Compare(y, x)
	})
}

// dropOlderFiles removes the files that a later copy replaces. Files with similar names may also
// be parts of one solution, so a copy must declare something that the other declares too.
func (s *solution) dropOlderFiles() {
	var kept []string
	for _, name := range newestFirst(slices.Sorted(maps.Keys(s.files))) {
		plain, _ := original(name)
		i := slices.IndexFunc(kept, func(newer string) bool {
			other, _ := original(newer)
			return other == plain && overlap(s.files[name], s.files[newer])
		})
		if i < 0 {
			kept = append(kept, name)
			continue
		}
		delete(s.files, name)
		s.notes = append(s.notes, fmt.Sprintf("graded %s instead of %s", kept[i], name))
	}
}

// overlap reports whether two files declare a function of the same name.
func overlap(a, b []byte) bool {
	others := functions(b)
	return slices.ContainsFunc(functions(a), func(name string) bool { return name != "init" && slices.Contains(others, name) })
}

func functions(text []byte) (names []string) {
	file, _ := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution) // the part before an error will do
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok {
			names = append(names, f.Name.Name)
		}
	}
	return names
}

// chooseDir returns the folder with a student's solution, of those that have the package.
func chooseDir(exercise string, found []string, dirs map[string]map[string][]byte) (dir, note string, err error) {
	// Some students hand in the whole project, which has other packages of the same name.
	if own := slices.DeleteFunc(slices.Clone(found), func(f string) bool { return !strings.HasSuffix("/"+f, "/docs/exercises/"+exercise) }); len(own) > 0 {
		found = own
	}
	found = newestFirst(found)
	plain, _ := original(found[0])
	for _, other := range found[1:] {
		switch name, _ := original(other); {
		case maps.EqualFunc(dirs[other], dirs[found[0]], slices.Equal):
		case name == plain:
			note = fmt.Sprintf("graded %s instead of %s", found[0], other)
		default:
			return "", "", fmt.Errorf("several folders have package %s: %s; remove all but one", exercise, strings.Join(found, ", "))
		}
	}
	return found[0], note, nil
}
