// Package shard divides a job among multiple machines, optionally taking the shard number from a
// job scheduler. It also implements the results file format shared by sweeps, studies and tests.
package shard

import (
	"fmt"
	"strconv"
	"strings"
)

// Shard identifies one of Count shards. Number starts at 1. The zero value represents the whole
// job.
type Shard struct {
	Number int
	Count  int
}

// maxShards is far larger than any realistic job array.
const maxShards = 1_000_000

// Usage is the help text for the --shard flag.
const Usage = "run only shard `I/N`; auto/N takes I from Slurm, Kubernetes or GitLab"

func (s Shard) String() string { return fmt.Sprintf("%d/%d", s.Number, s.Count) }

// Valid reports whether Number is between 1 and Count, and Count is within the supported range.
func (s Shard) Valid() bool { return 1 <= s.Number && s.Number <= s.Count && s.Count <= maxShards }

// Parse parses a shard in the form "I/N", "auto/N" or "auto". For the auto forms, it reads the
// scheduler's environment variables through getenv.
func Parse(text string, getenv func(name string) string) (Shard, error) {
	numberText, countText, hasCount := strings.Cut(text, "/")
	count, err := strconv.Atoi(countText)
	if hasCount && (err != nil || count < 1 || count > maxShards) {
		return Shard{}, fmt.Errorf("invalid shard %q; want I/N, with N between 1 and %d", text, maxShards)
	}
	if numberText == "auto" {
		return fromScheduler(count, getenv)
	}
	number, err := strconv.Atoi(numberText)
	s := Shard{Number: number, Count: count}
	if err != nil || !s.Valid() {
		return Shard{}, fmt.Errorf("invalid shard %q; want I/N, with I between 1 and N, or auto/N", text)
	}
	return s, nil
}
