// Package shard says which part of a job a machine runs, and finds that out from a scheduler. It also has what
// the files of results of sweeps, studies and tests have in common.
package shard

import (
	"fmt"
	"strconv"
	"strings"
)

// Shard is part Number of Count, from 1 on. The zero value is the whole job.
type Shard struct {
	Number int
	Count  int
}

// maxShards is far above the size of any array of jobs.
const maxShards = 1_000_000

// Usage describes the flag --shard.
const Usage = "run only part `I/N`; with auto/N, take I from Slurm, Kubernetes or GitLab"

func (s Shard) String() string { return fmt.Sprintf("%d/%d", s.Number, s.Count) }

// Valid reports whether the shard is one of its count.
func (s Shard) Valid() bool { return 1 <= s.Number && s.Number <= s.Count && s.Count <= maxShards }

// Parse reads I/N, auto/N or auto. For the last two, it looks at the environment.
func Parse(text string, getenv func(name string) string) (Shard, error) {
	numberText, countText, hasCount := strings.Cut(text, "/")
	count, err := strconv.Atoi(countText)
	if hasCount && (err != nil || count < 1 || count > maxShards) {
		return Shard{}, fmt.Errorf("%q is not of the form i/n, with n from 1 to %d", text, maxShards)
	}
	if numberText == "auto" {
		return fromScheduler(count, getenv)
	}
	number, err := strconv.Atoi(numberText)
	s := Shard{Number: number, Count: count}
	if err != nil || !s.Valid() {
		return Shard{}, fmt.Errorf("%q is not of the form i/n, with i from 1 to n, or auto/n", text)
	}
	return s, nil
}
