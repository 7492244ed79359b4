package lab

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/measure/stats"
	"quorumlab/internal/system/outfile"
	"quorumlab/internal/system/parallel"
	"quorumlab/lab/internal/guard"
	"quorumlab/linearizability"
)

// Sweep summarises the runs of one scenario and protocol with many seeds.
type Sweep struct {
	Scenario    string   `json:"scenario"`
	Protocol    string   `json:"protocol"`
	FirstSeed   uint64   `json:"firstSeed"`
	LastSeed    uint64   `json:"lastSeed"`
	Seeds       int      `json:"seeds"` // number of runs; a shard skips seeds between FirstSeed and LastSeed
	OK          int      `json:"ok"`
	Violations  int      `json:"violations"`
	Unknown     int      `json:"unknown"`
	FailedSeeds []uint64 `json:"failedSeeds"` // seeds with a violation or no verdict, in ascending order
	// Failures contains the summaries of up to ten failing runs, those with the lowest seeds.
	Failures []Summary `json:"failures"`
	// Marks counts how often each coverage point was reached; see sim.World.Marks.
	Marks map[string]int `json:"marks"`

	// The following fields are totals over all runs of the [Summary] fields with the same names.
	VirtualSeconds    float64         `json:"virtualSeconds"`
	Operations        OperationCounts `json:"operations"`
	LeaderChanges     int             `json:"leaderChanges"`
	Messages          MessageCounts   `json:"messages"`
	Crashes           int             `json:"crashes"`
	Exits             int             `json:"exits"`
	Retried           int             `json:"retried"`
	TooSlow           int             `json:"tooSlow,omitempty"` // number of runs; see Result.TooSlow
	Queue             *QueueCounts    `json:"queue,omitempty"`
	UnsyncedBytesLost int             `json:"unsyncedBytesLost"`
	// GapMs is the longest response gap in any run; see [Summary.GapMs]. GapAtLeast reports whether
	// some run ended during a gap, in which case GapMs is a lower bound.
	GapMs      *float64 `json:"gapMs,omitempty"`
	GapAtLeast bool     `json:"gapAtLeast,omitempty"`
	// WrittenBy is set if the results file was written in the format of an earlier release, and
	// describes that release. Such a file is summarised, but no more seeds are run.
	WrittenBy string `json:"writtenBy,omitempty"`
	// Artifacts lists the paths of the files that were written for the sweep.
	Artifacts []string `json:"artifacts"`

	// Evidence is the combined evidence of all runs; see [Result.Evidence].
	Evidence evidence.Evidence `json:"evidence"`
	// Judgement reports whether Evidence is sufficient for a pass. If it isn't, all seeds are
	// counted as Unknown. Judgement is nil if any seed failed.
	Judgement *evidence.Judgement `json:"judgement,omitempty"`
	// Idle is the number of seeds that did not fail, but had no completed operation or no
	// acknowledged write.
	Idle int `json:"idle"`

	promised  []string            // the user's coverage goals for this protocol
	unproven  int                 // number of seeds counted as Unknown for lack of evidence
	others    []evidence.Evidence // evidence from other protocols that ran the same scenario
	requested Batch               // the seeds that a command must request to repeat the sweep
	kinds     failureKinds
	scatter   scatter
}

// maxFailures is the maximum number of failures that a sweep describes individually.
const maxFailures = 10

// RunSeeds runs a scenario with count consecutive seeds, starting at first, and returns a summary.
// It uses all cores, but the summary does not depend on the number of cores. If progress is not
// nil, it is called after each run, never concurrently. If ctx is cancelled, RunSeeds returns the
// results so far.
func RunSeeds(ctx context.Context, s Scenario, p Protocol, first uint64, count int, progress func(*Sweep)) *Sweep {
	b := Batch{First: first, Count: count}
	sweep := newSweep(s, p, b)
	// Without a results file, run cannot fail.
	_ = sweep.run(ctx, s, p, b.seeds, nil, progress)
	return sweep
}

func newSweep(s Scenario, p Protocol, requested Batch) *Sweep {
	return &Sweep{
		Scenario: s.Name, Protocol: p.Name, FirstSeed: requested.First + uint64(max(requested.Shard-1, 0)), requested: requested,
		FailedSeeds: []uint64{}, Failures: []Summary{}, Marks: map[string]int{}, Artifacts: []string{},
		Evidence: evidence.Evidence{Waived: s.AllowNoEvidence},
		promised: s.userPromises()[p.Name],
	}
}

// run runs the scenario with the given seeds and adds the results to the sweep. If keep is not nil,
// it is called to save each result before the result is added.
func (s *Sweep) run(
	ctx context.Context, scenario Scenario, p Protocol, seeds iter.Seq[uint64], keep func(Summary) error, progress func(*Sweep),
) error {
	var lock sync.Mutex // guards the sweep, the results file and err
	var err error
	scenario.effects = new(effectLog)
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	untilStopped := func(yield func(uint64) bool) {
		seeds(func(seed uint64) bool { return ctx.Err() == nil && yield(seed) })
	}
	parallel.Each(0, untilStopped, func(seed uint64) {
		summary := checkedForBites(runInBatch(scenario, p, seed), scenario).Summary()
		lock.Lock()
		defer lock.Unlock()
		if keep != nil && err == nil {
			err = keep(summary)
		}
		if err != nil {
			stop()
			return
		}
		s.add(summary)
		if progress != nil {
			progress(s)
		}
	})
	s.scatter.sort()
	s.judge()
	return err
}

// add adds a run to the sweep. The totals must not depend on the order in which runs are added.
func (s *Sweep) add(summary Summary) {
	s.Seeds++
	s.LastSeed = max(s.LastSeed, summary.Seed)
	switch summary.Verdict {
	case linearizability.VerdictOK.String():
		s.OK++
	case linearizability.VerdictViolation.String():
		s.Violations++
	default:
		s.Unknown++
	}
	if summary.failed() {
		s.kinds.add(summary)
		s.FailedSeeds = insertSorted(s.FailedSeeds, summary.Seed)
		s.Failures = append(s.Failures, summary)
		slices.SortFunc(s.Failures, func(a, b Summary) int { return cmp.Compare(a.Seed, b.Seed) })
		s.Failures = s.Failures[:min(len(s.Failures), maxFailures)]
	}
	shown := summary.evidence()
	s.Evidence.Add(shown)
	s.Idle += oneIf(!summary.failed() && shown.Idle())
	s.scatter.add(summary)
	for mark, n := range summary.Marks {
		s.Marks[mark] += n
	}
	// Round the sum so that floating-point error doesn't make it depend on the order of the runs.
	s.VirtualSeconds = math.Round((s.VirtualSeconds+summary.VirtualSeconds)*1e9) / 1e9
	s.Operations.OK += summary.Operations.OK
	s.Operations.Failed += summary.Operations.Failed
	s.Operations.Unknown += summary.Operations.Unknown
	s.LeaderChanges += summary.LeaderChanges
	s.Messages.Sent += summary.Messages.Sent
	s.Messages.Delivered += summary.Messages.Delivered
	s.Messages.Dropped += summary.Messages.Dropped
	s.Messages.Duplicated += summary.Messages.Duplicated
	s.Crashes += summary.Crashes
	s.Exits += summary.Exits
	s.Retried += summary.Retried
	if summary.TooSlow != "" {
		s.TooSlow++
	}
	s.Queue = s.Queue.plus(summary.Queue)
	s.UnsyncedBytesLost += summary.UnsyncedBytesLost
	if summary.GapMs != nil && (s.GapMs == nil || *summary.GapMs > *s.GapMs) {
		s.GapMs = new(*summary.GapMs)
	}
	s.GapAtLeast = s.GapAtLeast || summary.GapAtLeast
}

func (s Summary) failed() bool { return s.Verdict != linearizability.VerdictOK.String() }

// insertSorted inserts a seed into a sorted list.
func insertSorted(seeds []uint64, seed uint64) []uint64 {
	i, _ := slices.BinarySearch(seeds, seed)
	return slices.Insert(seeds, i, seed)
}

// Verdict returns the worst verdict of any run in the sweep. The verdict is unknown if the runs
// pass but provide too little evidence.
func (s *Sweep) Verdict() linearizability.Verdict {
	switch {
	case s.Violations > 0:
		return linearizability.VerdictViolation
	case s.Unknown > 0:
		return linearizability.VerdictUnknown
	}
	return linearizability.VerdictOK
}

// FailureKind summarises the failing runs in a sweep that have the same verdict and class.
type FailureKind struct {
	Verdict string `json:"verdict"`
	Class
	Rate
	// Seeds lists up to ten of the failing seeds, starting with the lowest.
	Seeds []uint64 `json:"seeds"`
	// Smallest is the failing run with the fewest faults.
	Smallest Summary `json:"smallest"`
}

func (k FailureKind) String() string {
	if k.Judge == "" {
		return k.Verdict
	}
	return k.Class.String()
}

// failureKinds groups failures by kind. It is sorted by verdict and then by class.
type failureKinds []FailureKind

// add adds a failing run to the entry for its kind, creating the entry if necessary.
func (k *failureKinds) add(s Summary) {
	kind := FailureKind{Verdict: s.Verdict, Class: Class{Judge: Judge(s.Judge), Invariant: s.Invariant}, Smallest: s}
	i, known := slices.BinarySearchFunc(*k, kind, func(a, b FailureKind) int {
		return cmp.Or(cmp.Compare(a.Verdict, b.Verdict), cmp.Compare(a.Judge, b.Judge), cmp.Compare(a.Invariant, b.Invariant))
	})
	if !known {
		*k = slices.Insert(*k, i, kind)
	}
	entry := &(*k)[i]
	entry.Times++
	entry.Seeds = insertSorted(entry.Seeds, s.Seed)
	entry.Seeds = entry.Seeds[:min(len(entry.Seeds), maxFailures)]
	order := cmp.Or(
		cmp.Compare(len(s.Faults), len(entry.Smallest.Faults)),
		cmp.Compare(s.VirtualSeconds, entry.Smallest.VirtualSeconds),
		cmp.Compare(s.Seed, entry.Smallest.Seed),
	)
	if order < 0 {
		entry.Smallest = s
	}
}

// runInBatch is like Run, but for a seed in a sweep. It validates the seed's schedule, because a
// sweep may have too many seeds to validate in advance. All seeds share one guard, so a run that
// hits the memory limit is repeated in isolation.
func runInBatch(s Scenario, p Protocol, seed uint64) *Result {
	if err := s.Check(seed); err != nil {
		planned, _ := resolve(s, p, seed)
		return planned.invalidResult(err)
	}
	if s.guard == nil {
		return Run(s, p, seed)
	}
	var r *Result
	s.guard.RetryAlone(func() bool {
		r = Run(s, p, seed)
		return r.Failure.Invariant == guard.MemoryIsBounded
	})
	return r
}

// evidence returns the record of what the run exercised and checked.
func (s Summary) evidence() evidence.Evidence {
	if s.Evidence == nil {
		return evidence.Evidence{}
	}
	return *s.Evidence
}

// checkedForBites changes the verdict of a passing run to unknown if the user's Bites function
// returns an error.
func checkedForBites(r *Result, s Scenario) *Result {
	if r.Verdict != linearizability.VerdictOK || s.userBites() == nil {
		return r
	}
	if err := r.bites(); err != nil {
		r.Verdict = linearizability.VerdictUnknown
		r.Err = fmt.Errorf("the run did not exercise the scenario's intended behaviour: %w", err)
	}
	return r
}

// judgePromises adds the coverage goals that no seed reached to j. They fail the test if required
// is set. Otherwise, they are only notes, because a small subset of the seeds may legitimately miss
// them.
func judgePromises(j *evidence.Judgement, promised []string, marks map[string]int, required bool) {
	for _, mark := range promised {
		missed := fmt.Sprintf("No seed reached the coverage goal %q, which is listed in Promises.", mark)
		switch {
		case marks[mark] > 0:
		case required:
			j.Missing = append(j.Missing, missed+" Run more seeds, change the faults, or remove the goal.")
		default:
			j.Notes = append(j.Notes, missed)
		}
	}
}

// judge decides whether the sweep provides enough evidence to pass. If it doesn't, all seeds are
// counted as unknown. It is safe to call judge again after adding more runs.
func (s *Sweep) judge() {
	s.OK += s.unproven
	s.Unknown -= s.unproven
	s.unproven = 0
	s.Judgement = nil
	if s.Seeds == 0 || s.OK < s.Seeds {
		return
	}
	s.Judgement = new(evidence.Judge(s.Evidence, evidence.Options{Waiver: evidence.InCommand, Others: s.others}))
	judgePromises(s.Judgement, s.promised, s.Marks, s.Seeds >= EnoughRuns)
	if !s.Judgement.Passes() {
		s.unproven = s.OK
		s.Unknown = s.OK
		s.OK = 0
	}
}

// FailureRate returns the fraction of seeds that failed. Seeds that exercised nothing are excluded.
func (s *Sweep) FailureRate() Rate { return RateOf(len(s.FailedSeeds), s.tested()) }

// tested returns the number of seeds that count as real tests, excluding those in which, for
// example, no operation completed.
func (s *Sweep) tested() int { return s.Seeds - max(s.Idle, s.unproven) }

// Rate records that an event occurred in Times out of Runs runs, and estimates its true rate over
// all seeds.
type Rate struct {
	Times int `json:"times"`
	Runs  int `json:"runs"`
	// Low and High are the bounds of the 95% confidence interval for the true rate.
	Low  float64 `json:"low"`
	High float64 `json:"high"`
}

// RateOf estimates a rate with the exact two-sided Clopper-Pearson interval, as studies do. The
// interval remains valid if the event occurred in none or all of the runs.
func RateOf(times, runs int) Rate {
	const tail = 0.025 // on each side of a 95% interval
	if runs == 0 {
		return Rate{High: 1}
	}
	return Rate{Times: times, Runs: runs, Low: stats.LowestShare(times, runs, tail), High: stats.HighestShare(times, runs, tail)}
}

// String returns the confidence interval as percentages.
func (r Rate) String() string {
	if r.Low == 0 {
		return fmt.Sprintf("below %s %%", percent(r.High))
	}
	return fmt.Sprintf("%s to %s %%", percent(r.Low), percent(r.High))
}

// percent formats a rate as a percentage with at least two significant digits.
func percent(rate float64) string {
	value := rate * 100
	if value == 0 {
		return "0"
	}
	digits := max(0, 1-int(math.Floor(math.Log10(value))))
	return fmt.Sprintf("%.*f", digits, value)
}

// cleanFor returns the number of seeds in which a failure with this rate would recur with the given
// probability. The calculation assumes a uniform prior for the rate.
func (r Rate) cleanFor(confidence float64) int {
	return sort.Search(math.MaxInt32, func(n int) bool { return r.surprise(n) >= confidence })
}

// surprise returns the probability that a failure with this rate would occur at least once in n
// seeds.
func (r Rate) surprise(n int) float64 {
	// The chance of n clean runs after Times failures in Runs is B(Times+1, Runs-Times+1+n) /
	// B(Times+1, Runs-Times+1), where B is the beta function.
	ok := float64(r.Runs - r.Times)
	return 1 - math.Exp(lgamma(ok+1+float64(n))-lgamma(ok+1)+lgamma(float64(r.Runs)+2)-lgamma(float64(r.Runs+n)+2))
}

func lgamma(x float64) float64 {
	value, _ := math.Lgamma(x) // the sign is always positive for positive x
	return value
}

// scatter holds each run's latency and timing metrics in milliseconds, with one slice per metric
// named in scattered.
type scatter [6][]float64

// scattered lists the names of the metrics that a sweep collects from each run.
var scattered = []string{"p50", "p95", "p99", "slowest operation", "longest gap", "first leader"}

func (s *scatter) add(summary Summary) {
	if summary.Operations.OK > 0 || summary.GapAtLeast {
		s[4] = append(s[4], summary.gapMs())
	}
	if summary.Operations.OK == 0 {
		return // no completed operations, so no latencies
	}
	l, counts := summary.LatencyMs, summary.latencyCounts()
	values := []float64{l.P50, l.P95, l.P99, l.Max}
	for i, percent := range []int{50, 95, 99, 100} {
		if counts.Enough(percent) {
			s[i] = append(s[i], values[i])
		}
	}
	if summary.FirstLeaderMs != nil {
		s[5] = append(s[5], *summary.FirstLeaderMs)
	}
}

// sort makes the values independent of the order in which runs were added.
func (s *scatter) sort() {
	for _, values := range s {
		slices.Sort(values)
	}
}

// Spreads returns the distribution across runs of the latency percentiles, the maximum latency, the
// longest response gap and the time to elect the first leader. Each percentile excludes runs that
// have too few operations to estimate it.
func (s *Sweep) Spreads() []Spread {
	s.scatter.sort()
	all := make([]Spread, len(scattered))
	for i, name := range scattered {
		all[i] = Spread{name, s.scatter[i]}
	}
	return all
}

// WritePictures writes the sweep's figures to the existing directory dir in PNG, SVG and PDF
// formats, and returns their paths. If a different command has already written figures with the
// same names, a suffix is added. WritePictures returns an error unless the program has import _
// "quorumlab/report".
func (s *Sweep) WritePictures(dir string, scenario Scenario, p Protocol) (written []string, err error) {
	if renderer == nil {
		return nil, errNoDrawing
	}
	b := s.requested
	flags := []string{"--seed", strconv.FormatUint(b.First, 10), "--seeds", strconv.Itoa(b.Count)}
	if b.Shards > 1 {
		flags = append(flags, "--shard", fmt.Sprintf("%d/%d", b.Shard, b.Shards))
	}
	command := runCommand(scenario, p, flags...)
	name, mark := fmt.Sprintf("%s-%s-%d-", scenario.Name, p.Name, b.Count), commandMark(command)
	pictures := renderer.Sweep(scenario, p, s.Spreads(), s.FirstSeed, s.Seeds, command)
	for _, a := range pictures {
		if old, err := os.ReadFile(filepath.Join(dir, name+a.Name)); err == nil && isSVG(a) && !bytes.Contains(old, []byte(mark)) {
			name += mark + "-"
			break
		}
	}
	for _, a := range pictures {
		path := filepath.Join(dir, name+a.Name)
		err := outfile.Save(path, func(path string) error {
			if err := a.Write(path); err != nil || !isSVG(a) {
				return err
			}
			return appendText(path, "<!-- command "+mark+" -->\n")
		})
		if err != nil {
			return written, err
		}
		written = append(written, path)
	}
	return written, nil
}

func isSVG(a Artifact) bool { return strings.HasSuffix(a.Name, ".svg") }

func appendText(path, text string) error {
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}
