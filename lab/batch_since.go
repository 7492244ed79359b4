package lab

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"sync"
)

// After a fix, users run the same seeds or the same test again, and want to know whether it worked. So a
// sweep that fails leaves a note in the user's cache folder, and the next ones continue it. There is a file
// for each folder in which programs run, so two copies of a project have their own failures.

// sinceLock guards the file. Tests run in parallel.
var sinceLock sync.Mutex

// since updates the file with a sweep. It returns the earlier failures of the same runs that did not happen
// again. Without a cache folder, there are none.
func (s swept) since() ([]OpenFailure, error) {
	path, err := sincePath()
	if err != nil {
		return nil, nil
	}
	sinceLock.Lock()
	defer sinceLock.Unlock()
	open, err := readOpen(path)
	if err != nil || len(open)+len(s.kinds) == 0 {
		return nil, err
	}
	if s.runs.Program == "" {
		if s.runs.Program, err = executable(); err != nil {
			return nil, err
		}
	}
	open = s.update(open)
	var passed []OpenFailure
	for _, o := range open {
		if o.Clean > 0 && o.sameRuns(s.runs) {
			passed = append(passed, o)
		}
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	_, _, err = writeOpen(path, open, func(o OpenFailure) bool { return o.Clean >= o.CleanFor(certain) })
	return passed, err
}

// sincePath is the file for the current folder.
func sincePath() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	here, err := os.Getwd()
	return filepath.Join(cache, "quorumlab", "failures", fmt.Sprintf("%x.jsonl", sha256.Sum256([]byte(here)))), err
}

// certain is how sure one has to be of a fix to forget the failure.
const certain = 0.99

// Progress says how sure one can be that the failure is fixed, and how many more seeds are needed.
func (o OpenFailure) Progress() string {
	confidence, more := o.Fixed(o.Clean)
	text := fmt.Sprintf("%s: %d of %d seeds failed before, and none of %d since. It is fixed with %s %% confidence", o.Kind(), o.Times, o.Runs, o.Clean, formatConfidence(confidence))
	switch most := o.CleanFor(certain) - o.Clean; {
	case more > 0:
		return fmt.Sprintf("%s. From seed %d on, %d more seeds give 95 %%, and %d give 99 %%", text, o.Highest+1, more, most)
	case most > 0:
		return fmt.Sprintf("%s. From seed %d on, %d more seeds give 99 %%", text, o.Highest+1, most)
	}
	return text
}

// formatConfidence rounds a confidence down, so that it is never too high.
func formatConfidence(confidence float64) string {
	if percent := int(100 * confidence); percent < 99 {
		return fmt.Sprint(percent)
	}
	return "99"
}

// SinceFailures returns the earlier failures of the same runs that did not happen again in this sweep. The
// program identifies the code, see [Batch].
func (w *Sweep) SinceFailures(s Scenario, program string) ([]OpenFailure, error) {
	return swept{
		runs:  OpenFailure{Scenario: w.Scenario, Protocol: w.Protocol, Flags: s.Flags, Commit: commit(), Program: program},
		kinds: w.kinds, first: w.FirstSeed, last: w.last, count: w.Seeds,
	}.since()
}
