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

// Merged is what files of results say together about one scenario on one protocol, run by one program.
// Fields are added over time and never renamed.
type Merged struct {
	*Sweep
	// Flags are the flags of the command line that change the scenario.
	Flags string `json:"flags,omitempty"`
	// Program identifies the program that made the runs, see [Batch].
	Program string `json:"program,omitempty"`
	// Commit is what the program was built from, if it is known.
	Commit string `json:"commit,omitempty"`
	// Kinds are the kinds of failure, the most frequent first.
	Kinds []FailureKind `json:"kinds"`
	// Failing is how often a seed fails in any way.
	Failing Rate `json:"failing"`
	// NotReached are the situations that this scenario promises to reach, but never did.
	NotReached []string `json:"notReached"`
	// Repeated is the number of seeds that were in the files more than once. They count once.
	Repeated int `json:"repeated"`
	// Differing are the seeds that were run more than once with different results. The program is then not
	// deterministic.
	Differing []uint64 `json:"differing"`
	// Missing are the parts of the sweep that were planned, but have not run all their seeds. Only
	// MergeResults looks for them.
	Missing []MissingPart `json:"missing"`
	// Unplanned means that a file doesn't say which seeds were planned. Parts may then be missing unnoticed.
	Unplanned bool `json:"unplanned"`

	plans        []plannedFile
	schedule     string
	fingerprints map[uint64]string
	testedSeeds  []uint64 // those that are not idle
}

// MergeResults reads files of results, which may be of different machines, scenarios and programs.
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
	// If no part is missing, an empty file may be all that is left of another sweep.
	if len(empty) > 0 && !incomplete {
		return nil, fmt.Errorf("%s: not a file of results: it is empty; run its command again, or leave it out", empty[0])
	}
	return sweeps, nil
}

// isEmptyFile reports whether a file ends before or within its first line.
func isEmptyFile(path string) bool {
	const longestHead = 1 << 16
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > longestHead {
		return false
	}
	text, err := os.ReadFile(path)
	return err == nil && shard.IsEmpty(text, resultsFormat)
}

// Merger merges files of results one after the other.
type Merger struct{ all []*Merged }

// addFile also reports whether a sweep can continue in the file. It can't in a pipe, or beside another sweep.
func (m *Merger) addFile(path string) (resumable bool, err error) {
	file, err := os.Open(path)
	if err != nil {
		return false, errors.Unwrap(err) // the caller names the path
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return false, err
	}
	mixed, err := m.add(file, path)
	return info.Mode().IsRegular() && !mixed, err
}

// Add reads a file of results.
func (m *Merger) Add(r io.Reader) error {
	_, err := m.add(r, "")
	return err
}

// add also reports whether the file has more than one sweep.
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

// Sweeps returns what the files say so far.
func (m *Merger) Sweeps() []*Merged {
	for _, sweep := range m.all {
		sweep.others = m.evidenceForScenario(sweep)
		sweep.finish()
	}
	return m.all
}

// mergedFor finds the summary of runs with this description, or adds one.
func (m *Merger) mergedFor(h resultsHead) *Merged {
	i := slices.IndexFunc(m.all, func(w *Merged) bool {
		return w.Scenario == h.Scenario && w.Protocol == h.Protocol && shell.SameWords(w.Flags, h.Flags) && w.Program == h.Program && w.schedule == h.Schedule
	})
	if i >= 0 {
		return m.all[i]
	}
	added := &Merged{
		Sweep: newSweep(Scenario{Name: h.Scenario}, Protocol{Name: h.Protocol}, 0, 0),
		Flags: h.Flags, Commit: h.Commit, Kinds: []FailureKind{}, NotReached: []string{}, Differing: []uint64{}, Missing: []MissingPart{},
		Program: h.Program, schedule: h.Schedule, fingerprints: make(map[uint64]string),
	}
	m.all = append(m.all, added)
	return added
}

// Has reports whether the files had a result for a seed.
func (m *Merged) Has(seed uint64) bool {
	_, known := m.fingerprints[seed]
	return known
}

func (m *Merged) add(s Summary) {
	result := s.Fingerprint
	if s.failed() { // the same events can get another verdict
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

// finish computes what depends on all runs.
func (m *Merged) finish() {
	m.judge()
	m.Kinds = append([]FailureKind{}, m.kinds...)
	for i := range m.Kinds {
		m.Kinds[i].Rate = RateOf(m.Kinds[i].Times, m.tested())
	}
	slices.SortStableFunc(m.Kinds, func(a, b FailureKind) int {
		return cmp.Or(cmp.Compare(b.Times, a.Times), cmp.Compare(a.String(), b.String()))
	})
	m.Failing = m.FailureRate()
	slices.Sort(m.Differing)
	if s, err := ByName(m.Scenario); err == nil && m.Flags == "" && m.Seeds >= EnoughRuns {
		m.NotReached = append([]string{}, s.Missed(m.Protocol, m.Marks)...)
	}
}
