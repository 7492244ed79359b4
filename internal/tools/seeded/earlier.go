package seeded

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"quorumlab/internal/system/atomicfile"
	"quorumlab/lab"
)

// compareWithEarlier compares the results with those that earlier invocations saved in the user's
// cache directory. A single seed reveals nothing about the failure rate, so it is compared only
// with the previous run of the same seed.
func (s *sweep) compareWithEarlier(t *tally, r *Result) (err error) {
	if t.first == nil {
		return nil
	}
	if s.Seeds == 1 {
		r.Changed, err = t.remember(t.first, s.Switches)
		return err
	}
	for _, g := range t.groups {
		if _, err := t.remember(g.example, s.Switches); err != nil {
			return err
		}
	}
	r.Earlier, err = t.earlierFailures()
	return err
}

// flags returns the options that determine a run, apart from the seed and the --switches flag.
func (t *test) flags() string {
	o := t.options
	flags := fmt.Sprintf("%q", []any{t.pattern, o.Skip, o.Tags, o.Arguments, fmt.Sprint(o.Short, o.Race, o.Parallel, o.Timeout)})
	if o.Leaks {
		flags += " leaks"
	}
	return flags
}

// lineNumber matches the line number in a source location, which any edit may change.
var lineNumber = regexp.MustCompile(`:\d+`)

// earlierFailures records a test's failures, and returns a line for each earlier failure that did
// not recur.
func (t *tally) earlierFailures() (lines []string, err error) {
	var kinds []lab.FailureKind
	for _, g := range t.groups {
		kind := g.example.cause.kind()
		if kind.verdict != VerdictViolation {
			continue
		}
		kind.location = lineNumber.ReplaceAllString(kind.location, "")
		class := lab.Class{Judge: lab.Judge(t.name), Invariant: kind.String()}
		if at := slices.IndexFunc(kinds, func(k lab.FailureKind) bool { return k.Class == class }); at >= 0 {
			kinds[at].Times += len(g.seeds)
			continue
		}
		found := lab.FailureKind{Verdict: kind.verdict, Class: class, Smallest: lab.Summary{Seed: g.example.seed}}
		found.Times = len(g.seeds)
		kinds = append(kinds, found)
	}
	count := t.passed + t.count(VerdictViolation)
	allPassed := t.passed > 0 && t.skipped == 0 && len(t.groups) == 0 && t.differs == ""
	if len(kinds) == 0 && !allPassed { // the seeds without a verdict may be exactly those that would fail
		return nil, nil
	}
	runs := lab.OpenFailure{Test: t.name, Scenario: t.dir, Protocol: "go test", Flags: t.flags() + t.options.Switches, Program: t.hash}
	earlier, err := lab.SinceFailures(runs, kinds, t.lowest, t.highest, count)
	for _, failure := range earlier {
		lines = append(lines, failure.Progress())
	}
	return lines, err
}

// remembered is the cached record of a run.
type remembered struct {
	Program     string `json:"program"`
	Fingerprint string `json:"fingerprint"`
}

// remember caches a run's fingerprint. If the same seed was previously run with different code, it
// returns a message that says whether the run has changed.
func (t *test) remember(run *outcome, switches string) (string, error) {
	if run.fingerprint == "" {
		return "", nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	key := sha256.Sum256(fmt.Appendln(nil, t.dir, t.flags(), run.seed, switches))
	path := filepath.Join(cache, "quorumlab", "runs", fmt.Sprintf("%x.json", key[:16]))
	var before remembered
	unread := readJSON(path, &before)
	now, _ := json.Marshal(remembered{t.hash, run.fingerprint}) // cannot fail: the value contains only strings
	err = errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), atomicfile.Write(path, now, 0o644))
	switch {
	case errors.Is(unread, fs.ErrNotExist) || before.Program == t.hash:
		return "", err
	case unread != nil:
		return "", unread
	case before.Fingerprint == run.fingerprint:
		return "Your code has changed, but this seed still produces the same run.", err
	}
	return "Your change has altered this run: its goroutines now synchronise in a different order or at different times. " +
		"The seed may now pass although the bug remains, so run many seeds. To add debug output without changing a run, avoid locks, channels and atomics.", err
}
