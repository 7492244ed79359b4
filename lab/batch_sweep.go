package lab

import (
	"cmp"
	"context"
	"iter"
	"math"
	"slices"
	"sync"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/system/parallel"
	"quorumlab/internal/system/watchdog"
	"quorumlab/linearizability"
)

// Sweep is the summary of a batch of runs of one scenario on one protocol. Fields are added over time
// and never renamed.
type Sweep struct {
	Scenario    string   `json:"scenario"`
	Protocol    string   `json:"protocol"`
	FirstSeed   uint64   `json:"firstSeed"`
	Seeds       int      `json:"seeds"` // number of runs, starting with FirstSeed
	OK          int      `json:"ok"`
	Violations  int      `json:"violations"`
	Unknown     int      `json:"unknown"`
	FailedSeeds []uint64 `json:"failedSeeds"` // of violations and unknowns, ascending
	// Failures has the summaries of the first failed seeds, at most ten.
	Failures []Summary `json:"failures"`
	// Marks counts how often each situation was reached, see sim.World.Marks.
	Marks map[string]int `json:"marks"`

	// These are sums over all runs, see the fields of the same names in Summary.
	VirtualSeconds    float64         `json:"virtualSeconds"`
	Operations        OperationCounts `json:"operations"`
	LeaderChanges     int             `json:"leaderChanges"`
	Messages          MessageCounts   `json:"messages"`
	Crashes           int             `json:"crashes"`
	Exits             int             `json:"exits"`
	Retried           int             `json:"retried"`
	TooSlow           int             `json:"tooSlow,omitempty"` // runs, see Result.TooSlow
	Queue             *QueueCounts    `json:"queue,omitempty"`
	UnsyncedBytesLost int             `json:"unsyncedBytesLost"`
	// GapMs is the maximum of [Summary.GapMs]. GapAtLeast means that a gap had not ended when its run did.
	GapMs      *float64 `json:"gapMs,omitempty"`
	GapAtLeast bool     `json:"gapAtLeast,omitempty"`
	// LongestGapMs is the longest time between two answers in any run, even if no client was waiting.
	LongestGapMs float64 `json:"longestGapMs"`
	// WrittenBy names the earlier release that wrote the file of results. Such a file is only
	// summarised: no further seeds are run.
	WrittenBy string `json:"writtenBy,omitempty"`
	// Artifacts are the paths of the files written.
	Artifacts []string `json:"artifacts"`

	// Evidence is the sum over all runs, see [Result.Evidence].
	Evidence evidence.Evidence `json:"evidence"`
	// Judgement says whether that is enough for a pass. If it isn't, all seeds count as Unknown. It is nil if
	// a seed has failed.
	Judgement *evidence.Judgement `json:"judgement,omitempty"`
	// Idle counts the seeds that have not failed, but had no answer or no confirmed write.
	Idle int `json:"idle"`

	promised  []string            // the marks in the user's Promises
	unproven  int                 // seeds that count as Unknown for lack of evidence
	others    []evidence.Evidence // of other protocols in the same scenario
	requested int                 // seeds
	last      uint64
	kinds     failureKinds
	scatter   scatter
}

// maxFailures limits the failures that a sweep describes.
const maxFailures = 10

// RunSeeds runs a scenario with count consecutive seeds on all cores and returns a summary. It calls
// progress after each run, from one goroutine at a time. If the context is done, it returns the
// results so far. The summary does not depend on the number of cores.
func RunSeeds(ctx context.Context, s Scenario, p Protocol, first uint64, count int, progress func(*Sweep)) *Sweep {
	sweep := newSweep(s, p, first, count)
	// Only a file of results can cause an error.
	_ = sweep.run(ctx, s, p, Batch{First: first, Count: count}.seeds, nil, progress)
	return sweep
}

func newSweep(s Scenario, p Protocol, first uint64, requested int) *Sweep {
	return &Sweep{
		Scenario: s.Name, Protocol: p.Name, FirstSeed: first, requested: requested,
		FailedSeeds: []uint64{}, Failures: []Summary{}, Marks: map[string]int{}, Artifacts: []string{},
		Evidence: evidence.Evidence{Waived: s.AllowNoEvidence},
		promised: s.userPromises()[p.Name],
	}
}

// run runs the scenario with some seeds and adds the results. It saves each result before adding it.
func (s *Sweep) run(ctx context.Context, scenario Scenario, p Protocol, seeds iter.Seq[uint64], keep func(Summary) error, progress func(*Sweep)) error {
	var lock sync.Mutex // of the sweep, the file and err
	var err error
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	untilStopped := func(yield func(uint64) bool) {
		seeds(func(seed uint64) bool { return ctx.Err() == nil && yield(seed) })
	}
	parallel.Each(0, untilStopped, func(seed uint64) {
		summary := runInBatch(scenario, p, seed).checkedForBites(scenario).Summary()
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

// add adds a run. The sweep must not depend on the order of runs.
func (s *Sweep) add(summary Summary) {
	s.Seeds++
	s.last = max(s.last, summary.Seed)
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
	s.VirtualSeconds = math.Round((s.VirtualSeconds+summary.VirtualSeconds)*1e9) / 1e9 // rounded, so that the order does not matter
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
	s.LongestGapMs = max(s.LongestGapMs, summary.LongestGapMs)
	if summary.GapMs != nil && (s.GapMs == nil || *summary.GapMs > *s.GapMs) {
		s.GapMs = new(*summary.GapMs)
	}
	s.GapAtLeast = s.GapAtLeast || summary.GapAtLeast
}

func (s Summary) failed() bool { return s.Verdict != linearizability.VerdictOK.String() }

// insertSorted adds a seed to an ascending list.
func insertSorted(seeds []uint64, seed uint64) []uint64 {
	i, _ := slices.BinarySearch(seeds, seed)
	return slices.Insert(seeds, i, seed)
}

// Verdict is the worst verdict of all runs. It is unknown if they lack evidence.
func (s *Sweep) Verdict() linearizability.Verdict {
	switch {
	case s.Violations > 0:
		return linearizability.VerdictViolation
	case s.Unknown > 0:
		return linearizability.VerdictUnknown
	}
	return linearizability.VerdictOK
}

// FailureKind has all failures of one kind.
type FailureKind struct {
	Verdict string `json:"verdict"`
	Class
	Rate
	// Seeds are the lowest ones, at most ten.
	Seeds []uint64 `json:"seeds"`
	// Smallest is the run with the fewest faults.
	Smallest Summary `json:"smallest"`
}

func (k FailureKind) String() string {
	if k.Judge == "" {
		return k.Verdict
	}
	return k.Class.String()
}

// failureKinds groups failures. It is sorted by name.
type failureKinds []FailureKind

// add adds a failed run to its kind.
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
	if cmp.Or(cmp.Compare(len(s.Faults), len(entry.Smallest.Faults)), cmp.Compare(s.VirtualSeconds, entry.Smallest.VirtualSeconds), cmp.Compare(s.Seed, entry.Smallest.Seed)) < 0 {
		entry.Smallest = s
	}
}

// runInBatch is Run for the seeds of a batch. They share one guard, and may be too many to check their
// schedules in advance.
func runInBatch(s Scenario, p Protocol, seed uint64) *Result {
	if err := s.Check(seed); err != nil {
		planned, _ := resolve(s, p, seed)
		return planned.invalidResult(err)
	}
	g := s.guard
	if g == nil {
		return Run(s, p, seed)
	}
	shared := func() *Result {
		g.batch.RLock()
		defer g.batch.RUnlock()
		return Run(s, p, seed)
	}
	if r := shared(); r.Failure.Invariant != memoryIsBounded {
		return r
	}
	g.batch.Lock()
	defer g.batch.Unlock()
	g.resume()
	defer g.resume()
	return Run(s, p, seed)
}

// resume lets runs go on if the memory is free again. No run may be under way.
func (g *guard) resume() {
	if g.full.Load() != nil && !watchdog.HeapExceeds(g.limits.memory) {
		g.full.Store(nil)
		g.ended.Store(false)
	}
}
