package seeded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"

	"quorumlab/internal/system/parallel"
)

// Test builds the selected tests and runs each of them with every seed. If ctx is cancelled after
// the build, the report covers the runs that have completed. If the report cannot be saved, Test
// returns both the report and the error.
func Test(ctx context.Context, o Options) (*Report, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	if o.Progress == nil {
		o.Progress = func(string, int, int) {}
	}
	work, err := os.MkdirTemp("", "quorumlab-test-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	o.Progress("building; the first build takes about a minute", 0, 0)
	tallies, err := buildTests(ctx, o, work)
	if err != nil {
		return nil, err
	}
	s := &sweep{Options: o, tallies: tallies}
	s.allowed, _ = parseSwitches(o.Switches) // already validated
	run := s.runAndReport
	if o.Results != nil {
		run = s.resume
	}
	report, err := run(ctx)
	return report, withBackups(err, tallies)
}

func (s *sweep) runAndReport(ctx context.Context) (*Report, error) {
	if err := s.runSeeds(ctx); err != nil {
		return nil, err
	}
	return s.report(ctx)
}

// buildTests compiles the test binaries, and returns an empty result accumulator for each test that
// the options select.
func buildTests(ctx context.Context, o Options, work string) (all []*tally, err error) {
	// Both filters have already been validated.
	run, _ := parseFilter("run", o.Run)
	skip, _ := parseFilter("skip", o.Skip)
	b, err := newBuilder(ctx, o, work)
	if err != nil {
		return nil, err
	}
	patterns := o.Packages
	if len(patterns) == 0 {
		patterns = []string{"."}
	}
	for _, pattern := range patterns {
		binaries, err := b.buildAll(ctx, pattern, func(test string) bool { return run.only(test) != "" && (o.Skip == "" || !skip.covers(test)) })
		if err != nil {
			return nil, err
		}
		for _, built := range binaries {
			for _, name := range built.tests {
				all = append(all, &tally{test: &test{binary: built, options: o, name: name, pattern: run.only(name)}})
			}
		}
	}
	if len(all) == 0 && o.Run+o.Skip != "" {
		return nil, fmt.Errorf("--run, --skip: no test in %s matches; run \"go test -list .\" to see the test names", strings.Join(patterns, " "))
	} else if len(all) == 0 {
		return nil, fmt.Errorf("there are no tests in %s; pass the directory of a package that has tests", strings.Join(patterns, " "))
	}
	return all, nil
}

// sweep runs the seeds of all tests.
type sweep struct {
	Options
	tallies []*tally
	allowed []uint64
	saved   savedRuns // runs saved by earlier attempts

	mu           sync.Mutex
	done, failed int
	err          error
}

// tally accumulates the results of one test's runs.
type tally struct {
	*test
	passed, skipped int
	lowest, highest uint64 // lowest and highest seeds that have run
	first           *outcome
	groups          []*group
	differs         string // description of how two runs of the same seed differed
	differingSeed   uint64 // lowest seed whose runs differed
	keepErr         error  // error from saving the files of a failed run
}

// group contains the seeds of a test that failed, or had no verdict, for the same reason.
type group struct {
	seeds   []uint64
	example *outcome
}

// repeatEvery selects the seeds that run twice to check determinism: 1, 26, 51 and so on. If there
// is only one seed, it always runs twice.
const repeatEvery = 25

func (s *sweep) planOf(seed uint64) plan {
	p := planOf(seed)
	p.allowed = s.allowed
	return p
}

// remainingRuns iterates over the runs that are still to be done: the first seed of every test,
// then the second seed, and so on.
func (s *sweep) remainingRuns(ctx context.Context) iter.Seq[runID] {
	return func(yield func(runID) bool) {
		for seed := range s.seeds() {
			for i, t := range s.tallies {
				id := runID{Test: i, Seed: seed}
				if s.saved[id] != nil || s.givesUp(t) {
					continue
				}
				if ctx.Err() != nil || s.isOver() || !yield(id) {
					return
				}
			}
		}
	}
}

// runSeed performs a run and saves it. Some seeds run twice, in which case differs describes any
// difference between the two runs.
func (s *sweep) runSeed(ctx context.Context, id runID) (run *outcome, differs string, err error) {
	t := s.tallies[id.Test]
	p := s.planOf(id.Seed)
	p.keepsFiles = s.Seeds == 1
	run, err = t.run(ctx, p)
	if err != nil {
		return nil, "", err
	}
	if run.cause.verdict != VerdictUnknown && (id.Seed%repeatEvery == 1 || s.Seeds == 1) {
		again, err := t.run(ctx, s.planOf(id.Seed))
		if err != nil {
			return nil, "", err
		}
		differs = difference(run, again)
	}
	return run, differs, s.save(id, run, differs)
}

// runSeeds performs the remaining runs and adds them to the tallies.
func (s *sweep) runSeeds(ctx context.Context) error {
	all := len(s.tallies)*s.countSeeds() - len(s.saved)
	s.Progress(fmt.Sprintf("%d failed", s.failed), 0, all)
	parallel.Each(s.Workers, s.remainingRuns(ctx), func(id runID) {
		run, differs, err := s.runSeed(ctx, id)
		s.mu.Lock()
		defer s.mu.Unlock()
		if err != nil {
			s.err = cmp.Or(s.err, err)
			return
		}
		s.tallies[id.Test].add(run)
		s.tallies[id.Test].noteDifference(id.Seed, differs)
		s.done++
		if run.cause.verdict == VerdictViolation {
			s.failed++
		}
		s.Progress(fmt.Sprintf("%d failed", s.failed), s.done, all)
	})
	if ctx.Err() != nil {
		return nil
	}
	return s.err
}

// isOver reports whether the sweep should stop starting new runs.
func (s *sweep) isOver() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err != nil || s.FailFast && s.failed > 0
}

// givesUp reports whether more seeds of a test would be a waste of time, because the test is
// unsupported or its runs never reach a verdict.
func (s *sweep) givesUp(t *tally) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return t.unsupportedReason != "" || t.count(VerdictUnknown) >= 2 && t.passed+t.count(VerdictViolation) == 0
}

// add records a run. The resulting tally does not depend on the order of the calls.
func (t *tally) add(run *outcome) {
	if t.first == nil || run.seed < t.first.seed {
		t.first = run
	}
	t.lowest, t.highest = t.first.seed, max(t.highest, run.seed)
	switch {
	case run.skipped:
		t.skipped++
		return
	case run.cause == cause{}:
		t.passed++
		return
	}
	at := slices.IndexFunc(t.groups, func(g *group) bool { return g.example.cause.kind() == run.cause.kind() })
	if at < 0 {
		t.groups = append(t.groups, &group{seeds: []uint64{run.seed}, example: run})
		return
	}
	g := t.groups[at]
	g.seeds = append(g.seeds, run.seed)
	// As the example of this failure, prefer the run with fewer forced goroutine switches, which is
	// easier to shrink and to understand.
	if cmp.Or(cmp.Compare(run.switchCount, g.example.switchCount), cmp.Compare(run.seed, g.example.seed)) < 0 {
		g.example = run
	}
}

// count returns the number of runs with the given verdict, which must be VerdictViolation or
// VerdictUnknown.
func (t *tally) count(verdict string) (n int) {
	for _, g := range t.groups {
		if g.example.cause.verdict == verdict {
			n += len(g.seeds)
		}
	}
	return n
}

// noteDifference records how two runs of a seed differed, keeping the difference for the lowest
// seed. It ignores an empty text.
func (t *tally) noteDifference(seed uint64, text string) {
	if text != "" && (t.differs == "" || seed < t.differingSeed) {
		t.differs = text
		t.differingSeed = seed
	}
}

// difference describes how two runs of the same seed differ. It returns "" if they match, or if the
// second run has no verdict.
func difference(a, b *outcome) string {
	if b.cause.verdict == VerdictUnknown || a.fingerprint == b.fingerprint && a.cause == b.cause && a.text == b.text {
		return ""
	}
	text := fmt.Sprintf("two runs of seed %d differ", a.seed)
	lines, others := strings.Split(a.text, "\n"), strings.Split(b.text, "\n")
	for i := range min(len(lines), len(others)) {
		if lines[i] != others[i] {
			one, other := fromDifference(lines[i], others[i])
			text += fmt.Sprintf(": one printed %.100q, and the other printed %.100q", one, other)
			break
		}
	}
	return text + ". The test depends on something that the seed does not control, such as a file that it modifies, or a memory address that it or a library uses as a number"
}

// fromDifference trims the long common prefix of two lines, so that their first difference appears
// near the start.
func fromDifference(a, b string) (string, string) {
	const kept = 60
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	if same <= kept {
		return a, b
	}
	return "…" + a[same-kept:], "…" + b[same-kept:]
}

// repeat returns the command line that reproduces one seed of the test.
func (t *test) repeat(seed uint64, switches string) string {
	var flags []string
	if switches != "" {
		flags = []string{"--switches", switches}
	}
	run := t.pattern
	if run == "^"+t.name+"$" { // omit the ^, because one test name is rarely a suffix of another
		run = t.name + "$"
	}
	return t.options.Command(t.binary.name, run, seed, flags...)
}

// isInterrupt reports whether an error merely indicates that the user interrupted the command.
func isInterrupt(err error) bool { return errors.Is(err, context.Canceled) }
