package seeded

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/system/shard"
)

// Report contains the results of all tests. The --json flag prints its JSON encoding.
type Report struct {
	Verdict     string    `json:"verdict"`
	Interrupted bool      `json:"interrupted,omitempty"`
	Tests       []*Result `json:"tests"`
	Notes       []string  `json:"notes,omitempty"`
	// Missing lists the shards that are absent or incomplete in a merged report.
	Missing []shard.Missing `json:"missing,omitempty"`

	allOutput      bool
	whileShrinking bool // the interrupt came after the last seed had run
}

// Result summarises all the runs of one test.
type Result struct {
	Package string `json:"package"`
	Test    string `json:"test"`
	Source  string `json:"source"` // hash of the source code and the Go version
	Verdict string `json:"verdict"`
	// Number of seeds, in total and by outcome.
	Seeds   int `json:"seeds"`
	Failed  int `json:"failed"`
	Unknown int `json:"unknown"`
	Skipped int `json:"skipped"`

	Causes []*Cause `json:"causes"`
	// Problem describes an issue that prevents a verdict but is not tied to a Cause, such as
	// nondeterminism.
	Problem string `json:"problem,omitempty"`
	// Output is the output of the first seed, if that seed passed. It is set only if
	// Options.AllOutput is true.
	Output string `json:"output,omitempty"`
	// Earlier states, for each earlier failure that did not recur, how many seeds have passed since.
	Earlier []string `json:"fixed,omitempty"`
	// Changed compares a single run with the previous run of the same seed. It is set only if the
	// code has changed in between.
	Changed string   `json:"changed,omitempty"`
	Notes   []string `json:"notes,omitempty"`
}

// Cause describes a group of seeds that failed, or had no verdict, for the same reason.
type Cause struct {
	Verdict string   `json:"verdict"`
	Cause   string   `json:"cause"`
	Kind    string   `json:"kind"` // Cause with the values that vary between seeds masked
	Seeds   []uint64 `json:"seeds"`
	// The remaining fields describe one of these seeds, chosen as an example.
	Seed     uint64        `json:"seed"`
	Virtual  time.Duration `json:"virtual"`  // virtual duration of the run; zero after a fatal error
	Switches int           `json:"switches"` // number of forced switches; zero after a fatal error
	Output   string        `json:"output"`
	// Goroutines lists all goroutines after a deadlock or timeout, and otherwise only the stuck
	// goroutines.
	Goroutines []Goroutines `json:"goroutines,omitempty"`
	Files      string       `json:"files,omitempty"` // directory with the files that the test wrote
	Busy       bool         `json:"busy,omitempty"`  // computation took most of the virtual time
	Command    string       `json:"command"`
	Shrunk     *Shrunk      `json:"shrunk,omitempty"`
}

// maxShrunk limits the total effort spent on shrinking, as a multiple of the budget for one kind of
// failure. Once that many runs have been used, no more failures are shrunk. More kinds of failure
// than this usually indicate a more basic problem.
const maxShrunk = 5

// report builds the report for all tests and seeds, rerunning and shrinking one example of each
// kind of failure.
func (s *sweep) report(ctx context.Context) (*Report, error) {
	r := &Report{allOutput: s.AllOutput, Interrupted: ctx.Err() != nil}
	for _, t := range s.tallies {
		t.sortGroups()
	}
	if s.Shrink > 0 && !r.Interrupted {
		s.previewFailures()
	}
	runsLeft := maxShrunk * s.Shrink
	for _, t := range s.tallies {
		result := t.emptyResult()
		for _, g := range t.groups {
			c, err := s.explain(ctx, t, g, runsLeft > 0)
			if err != nil && !isInterrupt(err) {
				return nil, err
			}
			if c.Shrunk != nil {
				runsLeft -= c.Shrunk.Runs
			}
			result.Causes = append(result.Causes, c)
		}
		t.conclude(result)
		t.describeFirstRun(result)
		if result.Verdict == VerdictOK && t.first.switchCount < len(s.allowed) {
			result.Notes = append(result.Notes, "some of the listed switches did not occur, so this is not the run that failed. "+
				"Run many seeds without --switches")
		}
		if err := s.compareWithEarlier(t, result); err != nil { // not fatal, because the results do not depend on it
			result.Notes = append(result.Notes, fmt.Sprintf("cannot compare with earlier runs: %v", err))
		}
		r.Tests = append(r.Tests, result)
	}
	if len(s.tallies) > 0 && s.tallies[0].goNote != "" {
		r.Notes = append(r.Notes, s.tallies[0].goNote)
	}
	r.Verdict = r.verdict()
	if !r.Interrupted && ctx.Err() != nil && r.Verdict == VerdictViolation {
		r.Interrupted, r.whileShrinking = true, true
	}
	return r, nil
}

// previewFailures passes a summary of all failures to Options.Preview, because shrinking can delay
// the report by many minutes.
func (s *sweep) previewFailures() {
	var p printer
	for _, t := range s.tallies {
		for _, g := range t.groups {
			if run := g.example; run.cause.verdict == VerdictViolation {
				p.line(0, "Seed %d of %s failed: %v", run.seed, t.name, run.cause)
				p.line(1, "%s", t.repeat(run.seed, s.Switches))
			}
		}
	}
	if s.Preview != nil && p.text.Len() > 0 {
		p.line(0, "Shrinking; press Ctrl-C to skip to the full report.")
		p.line(0, "")
		s.Preview(p.text.String())
	}
}

func (t *test) emptyResult() *Result {
	return &Result{Package: t.binary.name, Test: t.name, Source: t.hash, Causes: []*Cause{}}
}

func (t *tally) sortGroups() {
	for _, g := range t.groups {
		slices.Sort(g.seeds)
	}
	slices.SortFunc(t.groups, func(a, b *group) int { return mostFrequentFirst(a.seeds, b.seeds) })
}

// describe summarises a group of seeds that failed for the same reason, using only the information
// that is available without rerunning the test.
func (g *group) describe() *Cause {
	run := g.example
	return &Cause{
		Verdict: run.cause.verdict, Cause: run.cause.String(), Kind: run.cause.kind().String(),
		Seeds: g.seeds, Seed: run.seed, Virtual: run.virtual, Switches: run.switchCount, Output: run.text,
	}
}

// mostFrequentFirst compares two kinds of failure, given the sorted lists of seeds on which each
// occurred. It orders them by descending number of seeds, and then by lowest seed.
func mostFrequentFirst(a, b []uint64) int {
	return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a[0], b[0]))
}

// explain describes a group of seeds that failed for the same reason. It reruns one of the seeds to
// confirm the failure and save the test's files, and optionally shrinks that run.
func (s *sweep) explain(ctx context.Context, t *tally, g *group, shrink bool) (*Cause, error) {
	run := g.example
	c := g.describe()
	c.Goroutines = t.goroutinesOf(run.output)
	c.Command = t.repeat(run.seed, s.Switches)
	if c.Verdict != VerdictViolation || ctx.Err() != nil {
		return c, nil
	}
	what := fmt.Sprintf("shrinking seed %d of %s", run.seed, t.name)
	s.Progress(what, 0, 0)
	keeping := s.planOf(run.seed)
	keeping.keepsFiles = true
	again, err := t.run(ctx, keeping)
	if err != nil {
		return c, err
	}
	if again.cause == (cause{}) {
		run.cause.verdict = VerdictUnknown
		c.Verdict = VerdictUnknown
		c.Cause += fmt.Sprintf(". However, seed %d passed when it was rerun, so the test depends on external state, such as a file that it modifies", run.seed)
		return c, nil
	}
	if run.restored {
		run.text = again.text
		c.Output = again.text
		c.Goroutines = t.goroutinesOf(again.output)
	}
	t.noteDifference(run.seed, difference(run, again))
	c.showFiles(again.kept)
	mayBeDeadline := len(again.leaked) == 0 && !strings.Contains(again.text, raceWarning)
	c.Busy = mayBeDeadline && 2*again.busy > again.virtual
	t.keepErr = cmp.Or(t.keepErr, again.keepErr)
	if shrink {
		progress := func(runs int) { s.Progress(what, runs, max(runs+1, s.Shrink)) }
		c.Shrunk, err = t.shrink(ctx, s.planOf(run.seed), run.cause.kind(), progress)
	}
	return c, err
}

// showFiles rewrites the temporary paths in the cause and output to point to the saved files in
// dir.
func (c *Cause) showFiles(dir string) {
	if dir != "" {
		c.Files = dir
		c.Cause = strings.ReplaceAll(c.Cause, "$TMPDIR", dir)
		c.Output = strings.ReplaceAll(c.Output, "$TMPDIR", dir)
	}
}

// conclude fills in a test's seed counts and verdict.
func (t *tally) conclude(r *Result) {
	r.Failed, r.Unknown = t.count(VerdictViolation), t.count(VerdictUnknown)
	r.Skipped = t.skipped
	r.Seeds = t.passed + r.Skipped + r.Failed + r.Unknown
	r.Problem = cmp.Or(t.unsupportedReason, t.differs)
	r.Verdict = r.verdict()
}

// describeFirstRun adds the output and notes of the test's lowest seed to the result.
func (t *tally) describeFirstRun(r *Result) {
	if t.backups.dir != "" { // report backups even if the first run was interrupted
		r.Notes = append(r.Notes, "the files left behind by this test's first run, and by any run that changed an existing file, are kept until you delete them. They are in "+t.backups.dir)
	}
	if t.backups.err != nil {
		r.Notes = append(r.Notes, fmt.Sprintf("some files that this test left behind could not be moved or deleted: %v", t.backups.err))
	}
	if t.first == nil {
		return
	}
	if t.options.AllOutput && t.first.cause == (cause{}) {
		r.Output = t.first.text
	}
	if t.first.kept != "" && t.first.cause.verdict != VerdictViolation {
		r.Notes = append(r.Notes, "the files that the test wrote are in "+t.first.kept)
	}
	if err := cmp.Or(t.keepErr, t.first.keepErr); err != nil {
		r.Notes = append(r.Notes, fmt.Sprintf("some of the test's files could not be saved: %v", err))
	}
	if t.sharesFiles.Load() {
		r.Notes = append(r.Notes, "the test writes files outside os.TempDir(), so its seeds run one at a time")
	}
	if t.first.busyAt != "" {
		r.Notes = append(r.Notes, fmt.Sprintf("a goroutine ran for a long time without sleeping, at %s. If that is a polling loop, adding a sleep will speed up the runs", t.shorten(t.first.busyAt)))
	}
}

func (r *Result) verdict() string {
	switch {
	case r.Failed > 0:
		return VerdictViolation
	case r.Unknown > 0 || r.Problem != "" || r.Seeds == 0:
		return VerdictUnknown
	case r.Skipped == r.Seeds:
		return VerdictSkipped
	}
	return VerdictOK
}

// verdict returns the overall verdict, which is "ok" only if at least one test passed and all other
// tests passed or were skipped.
func (r *Report) verdict() string {
	has := func(verdict string) bool {
		return slices.ContainsFunc(r.Tests, func(t *Result) bool { return t.Verdict == verdict })
	}
	switch {
	case has(VerdictViolation):
		return VerdictViolation
	case has(VerdictUnknown) || r.Interrupted || len(r.Missing) > 0 || !has(VerdictOK):
		return VerdictUnknown
	}
	return VerdictOK
}
