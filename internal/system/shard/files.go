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

// Files chooses the file of results for each shard of a job that has to run again.
type Files struct {
	known map[int]string  // by the number of the shard
	taken map[string]bool // names that no other shard can use
}

// NewFiles returns the files of a job of which none are known yet.
func NewFiles() Files { return Files{known: map[int]string{}, taken: map[string]bool{}} }

// ForAnotherJob returns files that share only the taken names with these.
func (f Files) ForAnotherJob() Files { return Files{known: map[int]string{}, taken: f.taken} }

// Take notes a file that has results of any job.
func (f Files) Take(path string) { f.taken[filepath.Clean(path)] = true }

// Set notes the file in which a shard can continue.
func (f Files) Set(number int, path string) {
	f.known[number] = path
	f.Take(path)
}

func (f Files) isTaken(path string) bool { return f.taken[filepath.Clean(path)] }

// Choose returns the file of a shard. If it has none, Choose takes a new name that resembles the others, so that
// the user's pattern, such as sweep-*.jsonl, matches it too.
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
	// The name of the last shard may not fit the others: it is task 0 of a Slurm array.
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

// renumbered turns the file of one shard into that of another, if its name counts shards from 0 or from 1.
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
