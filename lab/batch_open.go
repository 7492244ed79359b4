package lab

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/google/renameio/v2/maybe"

	"quorumlab/internal/text/shell"
	"quorumlab/linearizability"
)

// OpenFailure is a kind of failure that may not be fixed yet. A file has one on each line, as JSON.
// Fields are added over time and never renamed.
type OpenFailure struct {
	Test     string `json:"test,omitempty"` // that called Test; empty for the command
	Scenario string `json:"scenario"`
	Protocol string `json:"protocol"`
	Flags    string `json:"flags,omitempty"`
	Verdict  string `json:"verdict"`
	Class
	// Rate is how often it happened in the last sweep that showed it.
	Rate
	Seed   uint64 `json:"seed"`             // the smallest run of that sweep
	Commit string `json:"commit,omitempty"` // of the program that showed it
	// Clean is the number of seeds that have passed since the last sweep in which any seed failed.
	Clean int `json:"clean"`

	// Counted has the seeds that merge has counted as clean, in a compressed form.
	Counted string `json:"counted,omitempty"`

	// Program is a hash of the program that showed it, and Highest the highest seed that has counted. The
	// file of merge has no Highest.
	Program string `json:"program,omitempty"`
	Highest uint64 `json:"highest,omitempty"`
}

// Kind names the kind of failure.
func (o OpenFailure) Kind() string { return FailureKind{Verdict: o.Verdict, Class: o.Class}.String() }

// IsFixed reports whether enough seeds have passed that the failure must be fixed, with 95 % confidence.
func (o OpenFailure) IsFixed() bool {
	_, more := o.Fixed(o.Clean)
	return more == 0
}

// sameRuns reports whether two entries are about the same runs, and sameKind whether they are about the same
// kind of failure too.
func (o OpenFailure) sameRuns(other OpenFailure) bool {
	return o.Test == other.Test && o.Scenario == other.Scenario && o.Protocol == other.Protocol && shell.SameWords(o.Flags, other.Flags)
}

func (o OpenFailure) sameKind(other OpenFailure) bool {
	return o.sameRuns(other) && o.Verdict == other.Verdict && o.Class == other.Class
}

// isOf reports whether a program is the one that showed the failure.
func (o OpenFailure) isOf(program string) bool { return program != "" && o.Program == program }

// sweepOutcome is what a sweep says about open failures.
type sweepOutcome struct {
	runs        OpenFailure // the fields that describe the runs
	kinds       []FailureKind
	first, last uint64 // seeds; if both are zero, the caller counts the clean ones
	count       int    // of seeds
}

// beyond is the number of seeds above one that has counted.
func (s sweepOutcome) beyond(highest uint64) int {
	switch {
	case s.first > highest:
		return s.count
	case s.last <= highest:
		return 0
	}
	return int(float64(s.count) * float64(s.last-highest) / float64(s.last-s.first+1)) // a shard has only some of them
}

// isKnownViolation reports whether an earlier sweep has found this violation in the same program.
func (s sweepOutcome) isKnownViolation(o OpenFailure) bool {
	return o.sameRuns(s.runs) && o.isOf(s.runs.Program) && o.Verdict == linearizability.VerdictViolation.String()
}

// update brings the open failures up to date.
func (s sweepOutcome) update(open []OpenFailure) []OpenFailure {
	seen := make([]OpenFailure, len(s.kinds))
	for i, k := range s.kinds {
		seen[i] = s.runs
		seen[i].Verdict = k.Verdict
		seen[i].Class = k.Class
		seen[i].Rate = RateOf(k.Times, s.count)
		seen[i].Seed = k.Smallest.Seed
		seen[i].Highest = s.last
	}
	stillFails := len(s.kinds) > 0 || slices.ContainsFunc(open, s.isKnownViolation)
	for i := range open {
		o := &open[i]
		unchanged := o.isOf(s.runs.Program)
		again := slices.IndexFunc(seen, o.sameKind)
		switch {
		case again >= 0:
			if !unchanged || o.Clean > 0 || seen[again].Runs >= o.Runs { // otherwise the file knows more
				*o = seen[again]
			}
			seen = slices.Delete(seen, again, again+1)
		case !o.sameRuns(s.runs):
		case unchanged && o.Clean == 0: // it is as frequent as before, so it is less frequent than it seemed
			o.Rate = RateOf(o.Times, o.Runs+s.beyond(o.Highest))
			o.Highest = max(o.Highest, s.last)
		case unchanged: // the user has gone back to the program that fails
		case stillFails:
			// Another kind of failure may hide this one, or be the same bug with a new message. Then
			// the seeds that pass are those that would have passed anyway.
			o.Clean = 0
			o.Counted = ""
		default:
			// A change may leave all runs as they were. So seeds that have passed before count again only
			// if the failing one passes too.
			if o.Clean == 0 && s.first <= o.Seed && o.Seed <= s.last {
				o.Highest = 0
			}
			o.Clean += s.beyond(o.Highest)
			o.Highest = max(o.Highest, s.last)
		}
	}
	return append(open, seen...)
}

// UpdateOpenFailures adds the failures of some sweeps to a file, and removes those that are fixed. It
// returns both.
func UpdateOpenFailures(path string, sweeps []*Merged) (open, fixed []OpenFailure, err error) {
	if open, err = readOpen(path); err != nil {
		return nil, nil, err
	}
	for _, m := range sweeps {
		for i := range open {
			if !open[i].sameRuns(m.runs()) || len(m.Differing) > 0 { // a result that didn't count may be this failure
				continue
			}
			if err := open[i].countClean(m); err != nil {
				return nil, nil, fmt.Errorf("%s: line %d: counted: %w; remove this field", path, i+1, err)
			}
		}
	}
	// Failures come last and reset the counts, because the files don't say which program is the newest.
	for _, m := range sweeps {
		open = sweepOutcome{runs: m.runs(), kinds: m.Kinds, count: m.tested()}.update(open)
	}
	return writeOpen(path, open, OpenFailure.IsFixed)
}

// runs returns the fields of an open failure that describe the runs.
func (m *Merged) runs() OpenFailure {
	return OpenFailure{Scenario: m.Scenario, Protocol: m.Protocol, Flags: m.Flags, Commit: m.Commit, Program: m.Program}
}

// countClean counts the seeds of a sweep that have not counted before.
func (o *OpenFailure) countClean(m *Merged) error {
	if m.tested() == 0 || len(m.Kinds) > 0 {
		return nil
	}
	if o.isOf(m.Program) && !m.Has(o.Seed) { // nothing was changed, and these seeds just miss the failure
		return nil
	}
	seeds, err := decodeSeeds(o.Counted)
	if err != nil {
		return err
	}
	before := len(seeds)
	seeds = append(seeds, m.testedSeeds...)
	slices.Sort(seeds)
	seeds = slices.Compact(seeds)
	o.Clean, o.Counted = o.Clean+len(seeds)-before, encodeSeeds(seeds)
	return nil
}

// writeOpen writes the failures that are not over, and returns both parts.
func writeOpen(path string, all []OpenFailure, over func(OpenFailure) bool) (open, ended []OpenFailure, err error) {
	var text bytes.Buffer
	lines := json.NewEncoder(&text)
	open = []OpenFailure{}
	for _, o := range all {
		if over(o) {
			ended = append(ended, o)
			continue
		}
		open = append(open, o)
		if err := lines.Encode(o); err != nil {
			return nil, nil, err
		}
	}
	return open, ended, maybe.WriteFile(path, text.Bytes(), 0o644)
}

// readOpen reads a file of open failures. There is none before the first sweep.
func readOpen(path string) (open []OpenFailure, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	number := 0
	for line := range bytes.Lines(text) {
		number++
		var o OpenFailure
		if err := json.Unmarshal(line, &o); err != nil {
			return nil, fmt.Errorf("%s: line %d: %w", path, number, err)
		}
		if o.Scenario == "" || o.Verdict == "" || o.Runs == 0 {
			return nil, fmt.Errorf("%s: line %d: not an open failure: the fields scenario, verdict and runs are needed", path, number)
		}
		open = append(open, o)
	}
	return open, err
}

// After a fix, users run the same seeds or the same test again, and want to know whether it worked. So a
// sweep that fails leaves a note in the user's cache folder, and the next ones continue it. There is a file
// for each folder in which programs run, so two copies of a project have their own failures.

// sinceLock guards the file. Tests run in parallel.
var sinceLock sync.Mutex

// since updates the file with a sweep. It returns the earlier failures of the same runs that did not happen
// again. Without a cache folder, there are none.
func (s sweepOutcome) since() ([]OpenFailure, error) {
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
		if o.sameRuns(s.runs) && o.Program != s.runs.Program {
			passed = append(passed, o)
		}
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	_, _, err = writeOpen(path, open, func(o OpenFailure) bool { return o.Clean >= o.CleanFor(resolvedConfidence) })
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

// resolvedConfidence is how sure one has to be of a fix to forget the failure.
const resolvedConfidence = 0.99

// Progress says how sure one can be that the failure is fixed, and how many more seeds are needed.
func (o OpenFailure) Progress() string {
	if o.Clean == 0 {
		return fmt.Sprintf("%s: %d of %d seeds failed before. To find out whether it is fixed, run many seeds that include seed %d. They count only if none of them fails",
			o.Kind(), o.Times, o.Runs, o.Seed)
	}
	confidence, more := o.Fixed(o.Clean)
	text := fmt.Sprintf("%s: %d of %d seeds failed before, and none of %d since. It is fixed with %s %% confidence", o.Kind(), o.Times, o.Runs, o.Clean, formatConfidence(confidence))
	switch remaining := o.CleanFor(resolvedConfidence) - o.Clean; {
	case more > 0:
		return fmt.Sprintf("%s. From seed %d on, %d more seeds give 95 %%, and %d give 99 %%", text, o.Highest+1, more, remaining)
	case remaining > 0:
		return fmt.Sprintf("%s. From seed %d on, %d more seeds give 99 %%", text, o.Highest+1, remaining)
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

// SinceFailures is [Sweep.SinceFailures] for runs outside the simulator. Runs has the fields that describe
// them, and their Program. Of the seeds from first to last, count have run.
func SinceFailures(runs OpenFailure, kinds []FailureKind, first, last uint64, count int) ([]OpenFailure, error) {
	return sweepOutcome{runs: runs, kinds: kinds, first: first, last: last, count: count}.since()
}

// SinceFailures returns the earlier failures of the same runs that did not happen again in this sweep. The
// program identifies the code, see [Batch].
func (s *Sweep) SinceFailures(scenario Scenario, program string) ([]OpenFailure, error) {
	if s.tested() == 0 {
		return nil, nil
	}
	return sweepOutcome{
		runs:  OpenFailure{Scenario: s.Scenario, Protocol: s.Protocol, Flags: scenario.Flags, Commit: commit(), Program: program},
		kinds: s.kinds, first: s.FirstSeed, last: s.last, count: s.tested(),
	}.since()
}
