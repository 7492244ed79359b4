package lab

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/system/shard"
	"quorumlab/internal/text/shell"
)

// Merged combines the results of one scenario, protocol and program from multiple results files.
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

// MergeResults exists for Quorumlab's commands. It reads the given results files, which may come
// from different machines, and returns one summary for each combination of scenario, protocol and
// program.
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

// Merger exists for Quorumlab's commands. It merges results files incrementally. The zero value is
// ready to use.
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
		if into != nil && into != next {
			mixed = true
		}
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
		sameNames := w.Scenario == h.Scenario && w.Protocol == h.Protocol
		return sameNames && shell.SameWords(w.Flags, h.Flags) && w.Program == h.Program && w.schedule == h.Schedule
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

// AllowNoEvidence waives the requirement for evidence, as if the runs had set
// [Scenario.AllowNoEvidence].
func (m *Merged) AllowNoEvidence() {
	m.Evidence.Waived = true
	m.finish()
}

// evidenceForScenario returns the evidence of every merged sweep that ran the same scenario as the
// given sweep, with any protocol.
func (m *Merger) evidenceForScenario(sweep *Merged) (all []evidence.Evidence) {
	for _, other := range m.all {
		if other.Scenario == sweep.Scenario && shell.SameWords(other.Flags, sweep.Flags) && other.schedule == sweep.schedule {
			all = append(all, other.Evidence)
		}
	}
	return all
}

// batchPlan is stored in the header of a results file. It records the seeds that all shards of the
// sweep should run, and which shard wrote the file.
type batchPlan struct {
	First  uint64        `json:"firstSeed"`
	Count  int           `json:"seeds"`
	For    time.Duration `json:"forNanoseconds,omitempty"`
	Shard  int           `json:"shard"`
	Shards int           `json:"shards"`
	// Ended is set in a final header that is appended when the For duration expires. The seeds
	// alone cannot distinguish a time-limited shard that finished from one that was killed.
	Ended bool `json:"ended,omitempty"`
}

func (b Batch) plan() batchPlan {
	return batchPlan{First: b.First, Count: b.Count, For: b.For, Shard: max(b.Shard, 1), Shards: max(b.Shards, 1)}
}

func (p batchPlan) validate() error {
	if p.Count < 1 || p.Count > maxSeeds || !(shard.Shard{Number: p.Shard, Count: p.Shards}).Valid() {
		return errors.New("plan: the seed count or shard number is out of range")
	}
	return nil
}

// sameJob reports whether two plans split the same seeds into the same number of shards. Their time
// limits may differ, because a resumed shard needs only its remaining time.
func (p batchPlan) sameJob(other batchPlan) bool {
	return p.First == other.First && p.Count == other.Count && p.Shards == other.Shards && (p.For > 0) == (other.For > 0)
}

// MissingPart describes a shard that has not run all its seeds, or was stopped before its time
// limit.
type MissingPart struct {
	Shard   string `json:"shard"`   // shard number and total, such as "3/8"
	Seeds   int    `json:"seeds"`   // number of seeds that have no result
	Command string `json:"command"` // command line that runs the missing seeds
	// Timed reports whether the shard has a time limit, in which case it is not expected to run all
	// its seeds.
	Timed bool `json:"timed,omitempty"`
}

// plannedFile is a plan together with the path of the file that contains it.
type plannedFile struct {
	batchPlan
	path string
}

// addPlan records the plan from a file header. Resuming a sweep with a different number of seeds
// appends a second header to the file, which supersedes the first.
func (m *Merged) addPlan(plan batchPlan, path string) {
	if plan == (batchPlan{}) {
		m.Unplanned = true
		return
	}
	m.plans = slices.DeleteFunc(m.plans, func(earlier plannedFile) bool {
		return earlier.path == path && earlier.First == plan.First && earlier.Shard == plan.Shard
	})
	m.plans = append(m.plans, plannedFile{plan, path})
}

// missingParts compares the plans with the results and returns the incomplete shards. The suggested
// command reuses a shard's file only if that file is resumable.
func (m *Merged) missingParts(files shard.Files, resumable map[string]bool) []MissingPart {
	var jobs [][]plannedFile
	for _, plan := range m.plans {
		i := slices.IndexFunc(jobs, func(job []plannedFile) bool { return job[0].sameJob(plan.batchPlan) })
		if i < 0 {
			jobs = append(jobs, []plannedFile{plan})
		} else {
			jobs[i] = append(jobs[i], plan)
		}
	}
	missing := []MissingPart{}
	for _, job := range jobs {
		missing = append(missing, m.missingPartsOf(job, files.ForAnotherJob(), resumable)...)
	}
	return missing
}

func (m *Merged) missingPartsOf(job []plannedFile, files shard.Files, resumable map[string]bool) (missing []MissingPart) {
	part := Batch{First: job[0].First, Count: job[0].Count, Shards: job[0].Shards}
	ended := map[int]bool{}
	for _, plan := range job {
		part.For = max(part.For, plan.For)
		ended[plan.Shard] = ended[plan.Shard] || plan.Ended
		if resumable[plan.path] {
			files.Set(plan.Shard, plan.path)
		}
	}
	for part.Shard = 1; part.Shard <= part.Shards; part.Shard++ {
		count := m.countMissing(part)
		endedEarly := ended[part.Shard] && count < part.Size()
		if count == 0 || endedEarly {
			continue
		}
		name := shard.Shard{Number: part.Shard, Count: part.Shards}
		command := m.command(part, name, files.Choose(part.Shard))
		missing = append(missing, MissingPart{Shard: name.String(), Seeds: count, Command: command, Timed: part.For > 0})
	}
	return missing
}

// countMissing returns how many seeds of a shard have no result.
func (m *Merged) countMissing(part Batch) (count int) {
	for seed := range part.seeds {
		if !m.Has(seed) {
			count++
		}
	}
	return count
}

// command returns the command line that runs a shard.
func (m *Merged) command(part Batch, name shard.Shard, path string) string {
	line := shell.Quorumlab("run", m.Scenario, "--protocol", m.Protocol) + m.Flags
	arguments := []string{"--seed", strconv.FormatUint(part.First, 10)}
	if part.For == 0 || part.Count != maxSeeds { // --for without --seeds implies maxSeeds
		arguments = append(arguments, "--seeds", strconv.Itoa(part.Count))
	}
	if part.For > 0 {
		arguments = append(arguments, "--for", part.For.String())
	}
	if name.Count > 1 {
		arguments = append(arguments, "--shard", name.String())
	}
	return line + " " + shell.Line(append(arguments, "--results", path)...)
}
