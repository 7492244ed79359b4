package shard

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Files chooses the results file for each shard of a job that needs to be rerun.
type Files struct {
	known map[int]string  // file paths by shard number
	taken map[string]bool // paths that are already in use
}

// NewFiles returns an empty set of results files.
func NewFiles() Files { return Files{known: map[int]string{}, taken: map[string]bool{}} }

// ForAnotherJob returns an empty set of files for a different job. The two sets share the list of
// paths in use, so they never choose the same path.
func (f Files) ForAnotherJob() Files { return Files{known: map[int]string{}, taken: f.taken} }

// Take marks path as in use, so that Choose never picks it as a new file name.
func (f Files) Take(path string) { f.taken[filepath.Clean(path)] = true }

// Set records that the shard with the given number can resume in the file at path.
func (f Files) Set(number int, path string) {
	f.known[number] = path
	f.Take(path)
}

func (f Files) isTaken(path string) bool { return f.taken[filepath.Clean(path)] }

// Choose returns the results file for a shard. If the shard has no file yet, Choose reserves a new
// name similar to those of the other shards, so that a glob such as sweep-*.jsonl also matches it.
func (f Files) Choose(number int) string {
	if path, known := f.known[number]; known {
		return path
	}
	path := f.resembling(number)
	for f.isTaken(path) {
		path = withSuffix(path, "-new")
	}
	f.Take(path)
	return path
}

func (f Files) resembling(number int) string {
	if len(f.known) == 0 {
		return fmt.Sprintf("part-%d.jsonl", number)
	}
	// Use the lowest-numbered shard as the template. The last shard may be named differently,
	// because it is task 0 in a zero-based Slurm array.
	sibling := slices.Min(slices.Collect(maps.Keys(f.known)))
	if path, ok := renumbered(f.known[sibling], sibling, number); ok && !f.isTaken(path) {
		return path
	}
	return withSuffix(f.known[sibling], fmt.Sprint("-part-", number))
}

func withSuffix(path, suffix string) string {
	extension := filepath.Ext(path)
	return strings.TrimSuffix(path, extension) + suffix + extension
}

var lastNumber = regexp.MustCompile(`[0-9]+(\D*)$`)

// renumbered derives one shard's file name from another's by changing the last number in the name.
// It reports false unless that number is the shard number, counting from either 0 or 1.
func renumbered(path string, from, to int) (_ string, ok bool) {
	dir, name := filepath.Split(path)
	at := lastNumber.FindStringSubmatchIndex(name)
	if at == nil {
		return "", false
	}
	before, digits, after := name[:at[0]], name[at[0]:at[2]], name[at[2]:]
	n, err := strconv.Atoi(digits)
	if err != nil || n != from && n != from-1 {
		return "", false
	}
	width := 1
	if digits[0] == '0' {
		width = len(digits)
	}
	return fmt.Sprintf("%s%s%0*d%s", dir, before, width, n+to-from, after), true
}
