package lab

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"quorumlab/internal/system/shard"
	"quorumlab/internal/text/shell"
)

// Merged combines the results of one scenario, protocol and program from multiple results files.
// Future releases may add fields, but will not rename them.
type Merged struct {
	*Sweep
	// Flags contains the command-line flags that modified the scenario.
	Flags string `json:"flags,omitempty"`
	// Program identifies the program that performed the runs; see [Batch].
	Program string `json:"program,omitempty"`
	// Commit is the commit from which the program was built, if known.
	Commit string `json:"commit,omitempty"`
	// Kinds lists the kinds of failure, most frequent first.
	Kinds []FailureKind `json:"kinds"`
	// Failing is the fraction of seeds that failed for any reason.
	Failing Rate `json:"failing"`
	// NotReached lists the scenario's coverage goals that no run reached.
	NotReached []string `json:"notReached"`
	// Repeated is the number of duplicate results in the files. Each seed is counted only once in
	// the other fields.
	Repeated int `json:"repeated"`
	// Differing lists the seeds that were run more than once with different results, which means
	// that the program is not deterministic.
	Differing []uint64 `json:"differing"`
	// Missing lists the shards that were planned but have not run all their seeds. It is set only
	// by [MergeResults].
	Missing []MissingPart `json:"missing"`
	// Unplanned reports whether any file lacks a record of its planned seeds, in which case missing
	// shards may go undetected.
	Unplanned bool `json:"unplanned"`

	plans        []plannedFile
	schedule     string
	fingerprints map[uint64]string
	testedSeeds  []uint64 // seeds that exercised the system
}

// MergeResults reads the given results files, which may come from different machines, and returns
// one summary for each combination of scenario, protocol and program.
func MergeResults(paths ...string) ([]*Merged, error) {
	var m Merger
	var empty []string
	files := shard.NewFiles()
	resumable := map[string]bool{}
	for _, path := range paths {
		if isEmptyFile(path) {
			empty = append(empty, path)
			continue
		}
		canResume, err := m.addFile(path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		resumable[path] = canResume
		files.Take(path)
	}
	sweeps := m.Sweeps()
	incomplete := false
	for _, sweep := range sweeps {
		sweep.Missing = sweep.missingParts(files, resumable)
		incomplete = incomplete || len(sweep.Missing) > 0
	}
	// An empty file normally belongs to a shard that is reported as missing. If no shard is
	// missing, the file may be the only trace of a different sweep, so don't ignore it.
	if len(empty) > 0 && !incomplete {
		return nil, fmt.Errorf("%s: the results file is empty; rerun the command that wrote it, or omit the file", empty[0])
	}
	return sweeps, nil
}

// isEmptyFile reports whether a results file is empty or was truncated within its first line.
func isEmptyFile(path string) bool {
	const maxHeadBytes = 1 << 16
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxHeadBytes {
		return false
	}
	text, err := os.ReadFile(path)
	return err == nil && shard.IsEmpty(text, resultsFormat)
}

// Merger merges results files incrementally. The zero value is ready to use.
type Merger struct{ all []*Merged }

// addFile merges the results file at path, and reports whether a sweep can be resumed in that file.
// A pipe, or a file that contains multiple sweeps, cannot be resumed.
func (m *Merger) addFile(path string) (resumable bool, err error) {
	file, err := os.Open(path)
	if err != nil {
		return false, errors.Unwrap(err) // the caller adds the path
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return false, err
	}
	mixed, err := m.add(file, path)
	return info.Mode().IsRegular() && !mixed, err
}

// Add reads a results file from r and merges it with the files added earlier.
func (m *Merger) Add(r io.Reader) error {
	_, err := m.add(r, "")
	return err
}

// add merges a results file and reports whether it contains more than one sweep.
func (m *Merger) add(r io.Reader, path string) (mixed bool, err error) {
	var into *Merged
	read := resultsReader(func(h resultsHead) error {
		next := m.mergedFor(h)
		mixed = mixed || into != nil && into != next
		into = next
		into.addPlan(h.Plan, path)
		return nil
	}, func(s Summary) { into.add(s) })
	_, err = shard.ReadLines(r, read)
	if err == nil && into == nil {
		return false, errNoResults
	}
	return mixed, err
}

// Sweeps returns the merged results of all files added so far.
func (m *Merger) Sweeps() []*Merged {
	for _, sweep := range m.all {
		sweep.others = m.evidenceForScenario(sweep)
		sweep.finish()
	}
	return m.all
}

// mergedFor returns the summary for the sweep that header h describes, creating it if necessary.
func (m *Merger) mergedFor(h resultsHead) *Merged {
	i := slices.IndexFunc(m.all, func(w *Merged) bool {
		return w.Scenario == h.Scenario && w.Protocol == h.Protocol && shell.SameWords(w.Flags, h.Flags) && w.Program == h.Program && w.schedule == h.Schedule
	})
	if i >= 0 {
		return m.all[i]
	}
	added := &Merged{
		Sweep: newSweep(Scenario{Name: h.Scenario}, Protocol{Name: h.Protocol}, Batch{}),
		Flags: h.Flags, Commit: h.Commit, Kinds: []FailureKind{}, NotReached: []string{}, Differing: []uint64{}, Missing: []MissingPart{},
		Program: h.Program, schedule: h.Schedule, fingerprints: make(map[uint64]string),
	}
	m.all = append(m.all, added)
	return added
}

// Has reports whether the merged files contain a result for the seed.
func (m *Merged) Has(seed uint64) bool {
	_, known := m.fingerprints[seed]
	return known
}

func (m *Merged) add(s Summary) {
	result := s.Fingerprint
	if s.failed() { // runs with the same fingerprint can still differ in their verdict
		result += " " + s.Verdict
	}
	if earlier, known := m.fingerprints[s.Seed]; known {
		m.Repeated++
		if earlier != result && !slices.Contains(m.Differing, s.Seed) {
			m.Differing = append(m.Differing, s.Seed)
		}
		return
	}
	m.fingerprints[s.Seed] = result
	if m.Seeds == 0 || s.Seed < m.FirstSeed {
		m.FirstSeed = s.Seed
	}
	if s.failed() || !s.evidence().Idle() {
		m.testedSeeds = append(m.testedSeeds, s.Seed)
	}
	m.Sweep.add(s)
}

// finish computes the fields that depend on the complete set of runs.
func (m *Merged) finish() {
	m.judge()
	m.Kinds = append([]FailureKind{}, m.kinds...)
	for i := range m.Kinds {
		m.Kinds[i].Rate = RateOf(m.Kinds[i].Times, m.tested())
	}
	category := func(k FailureKind) string { return cmp.Or(string(k.Judge), k.Verdict) }
	slices.SortStableFunc(m.Kinds, func(a, b FailureKind) int {
		return cmp.Or(cmp.Compare(b.Times, a.Times), cmp.Compare(category(a), category(b)), cmp.Compare(a.Invariant, b.Invariant))
	})
	m.Failing = m.FailureRate()
	slices.Sort(m.Differing)
	if s, err := ByName(m.Scenario); err == nil && m.Flags == "" && m.Seeds >= EnoughRuns {
		m.NotReached = append([]string{}, s.Missed(m.Protocol, m.Marks)...)
	}
}
