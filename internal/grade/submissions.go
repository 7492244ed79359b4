package grade

import (
	"bytes"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"quorumlab/internal/userfile"
)

// exercises are the exercises that can be graded, by the name of their package.
var exercises = []string{"acceptor", "commit", "lease", "raft", "paxos"}

// seeded are the exercises that are graded with random runs, whose number can be set.
var seeded = []string{"raft", "paxos"}

// submission is what a student has handed in.
type submission struct {
	student string
	work    []solution
	problem string // why there is nothing to grade, or empty
}

// solution is the solution of an exercise.
type solution struct {
	exercise string
	files    map[string][]byte // the content of Go files, by name
	name     string            // of a single file, as the student called it
	others   []string          // files beside them that belong to other packages
}

// Limits of a submission. Solutions have a few hundred lines.
const (
	maxSubmittedBytes = 4 << 20
	maxSubmittedFiles = 5000
)

// readSubmissions reads a folder with a folder or file for each student. It leaves out what
// the command itself writes.
func readSubmissions(dir string, written ...string) ([]submission, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("FOLDER: %w", err)
	}
	var all []submission
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if strings.HasPrefix(e.Name(), ".") || slices.ContainsFunc(written, func(w string) bool { return sameFile(w, path) }) {
			continue
		}
		all = append(all, readSubmission(path))
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("FOLDER: %s is empty; want a folder or Go file for each student", dir)
	}
	return all, nil
}

func sameFile(a, b string) bool {
	one, err := os.Stat(a)
	other, failed := os.Stat(b)
	return err == nil && failed == nil && os.SameFile(one, other)
}

func readSubmission(path string) submission {
	s := submission{student: filepath.Base(path)}
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		if !isGo(path) {
			s.problem = "is neither a folder nor a Go file; unpack archives first"
			return s
		}
		s.student = s.student[:len(s.student)-len(".go")]
	}
	folders := make(map[string]map[string][]byte) // of Go files
	if err == nil {
		folders, err = goFiles(path)
	}
	if err != nil {
		s.problem = err.Error()
		return s
	}
	for _, exercise := range exercises {
		var found []string
		for _, folder := range slices.Sorted(maps.Keys(folders)) {
			if slices.Contains(packages(folders[folder]), exercise) {
				found = append(found, folder)
			}
		}
		// Some students hand in the whole project, which has other packages of the same name.
		if i := slices.IndexFunc(found, func(f string) bool {
			return strings.HasSuffix(filepath.ToSlash(f), "docs/exercises/"+exercise)
		}); i >= 0 {
			found = found[i : i+1]
		}
		switch len(found) {
		case 0:
		case 1:
			w := newSolution(exercise, folders[found[0]])
			if !info.IsDir() {
				w.name = filepath.Base(path)
				w.files = map[string][]byte{exercise + ".go": w.files[w.name]}
			}
			s.work = append(s.work, w)
		default:
			s.problem = fmt.Sprintf("several folders have package %s: %s", exercise, strings.Join(found, ", "))
			return s
		}
	}
	if len(s.work) == 0 {
		s.problem = unknownPackages(folders)
	}
	return s
}

func isGo(name string) bool { return strings.EqualFold(filepath.Ext(name), ".go") }

// goFiles reads the Go files in a folder and below it, without tests, by folder.
func goFiles(root string) (map[string]map[string][]byte, error) {
	folders := make(map[string]map[string][]byte)
	size, count := 0, 0
	if resolved, err := filepath.EvalSymlinks(root); err == nil {
		root = resolved
	}
	err := filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		name := e.Name()
		switch {
		case err != nil:
			return err
		case path != root && strings.ContainsAny(name[:1], "._"):
			if e.IsDir() {
				return fs.SkipDir
			}
			return nil
		case !e.Type().IsRegular() || !isGo(name) || strings.HasSuffix(strings.ToLower(name), "_test.go"):
			return nil
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		text, err := userfile.ReadAll(file, maxSubmittedBytes)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if size, count = size+len(text), count+1; size > 4*maxSubmittedBytes || count > maxSubmittedFiles {
			return errors.New("has too many Go files")
		}
		dir := filepath.Dir(path)
		if folders[dir] == nil {
			folders[dir] = make(map[string][]byte)
		}
		folders[dir][name] = bytes.TrimPrefix(text, []byte("\ufeff"))
		return nil
	})
	return folders, err
}

// newSolution returns the files that belong to an exercise, and those whose package can't be read: the
// compiler explains these better.
func newSolution(exercise string, files map[string][]byte) solution {
	w := solution{exercise: exercise, files: make(map[string][]byte)}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if p := packageOf(name, files[name]); p == exercise || p == "" {
			w.files[name] = files[name]
		} else {
			w.others = append(w.others, fmt.Sprintf("%s (package %s)", name, p))
		}
	}
	return w
}

// packageOf returns the name of a file's package, or an empty string.
func packageOf(name string, text []byte) string {
	f, err := parser.ParseFile(token.NewFileSet(), name, text, parser.PackageClauseOnly)
	if err != nil {
		return ""
	}
	return f.Name.Name
}

// packages returns the names of the packages of some files.
func packages(files map[string][]byte) (all []string) {
	for name, text := range files {
		all = append(all, packageOf(name, text))
	}
	return all
}

// unknownPackages says why Go files are no solution of any exercise.
func unknownPackages(folders map[string]map[string][]byte) string {
	want := "want a Go file that begins with package " + strings.Join(exercises[:len(exercises)-1], ", ") + " or " + exercises[len(exercises)-1]
	for _, folder := range slices.Sorted(maps.Keys(folders)) {
		names := slices.Sorted(maps.Keys(folders[folder]))
		if len(names) == 0 {
			continue
		}
		if p := packageOf(names[0], folders[folder][names[0]]); p != "" {
			return fmt.Sprintf("%s begins with package %s; %s", names[0], p, want)
		}
		return fmt.Sprintf("%s has no package; %s", names[0], want)
	}
	return "has no Go file; " + want
}
