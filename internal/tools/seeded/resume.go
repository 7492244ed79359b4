package seeded

import (
	"context"
	"time"
)

// runID identifies a run within a shard.
type runID struct {
	Test int    `json:"test"` // index into Report.Tests
	Seed uint64 `json:"seed"`
}

// savedRun is the summary of a test run that is stored in a results file. It omits the output of
// failures, which can be megabytes long, and which the report regenerates anyway by rerunning one
// seed for each kind of failure.
type savedRun struct {
	runID
	Verdict     string        `json:"verdict"`
	Fingerprint string        `json:"fingerprint,omitempty"`
	Virtual     time.Duration `json:"virtual,omitempty"`
	Switches    int           `json:"switches,omitempty"`
	BusyAt      string        `json:"busyAt,omitempty"`
	Differs     string        `json:"differs,omitempty"` // how a second run of the same seed differed
	Output      string        `json:"output,omitempty"`  // saved only for the first seed, and only if the report shows it

	// These fields are set only for a failure.
	Place   string `json:"place,omitempty"`
	Message string `json:"message,omitempty"`
	Command string `json:"command,omitempty"`
}

// runLine is the line that stores a run in a shard's results file.
type runLine struct {
	Run *savedRun `json:"run"`
}

// resume performs the runs that are not yet in the results file, and returns a report that covers
// all runs.
func (s *sweep) resume(ctx context.Context) (*Report, error) {
	var tests []*Result
	for _, t := range s.tallies {
		tests = append(tests, t.emptyResult())
	}
	if err := s.Results.begin(tests); err != nil {
		return nil, err
	}
	if report := s.Results.finalReport(); report != nil {
		report.allOutput = s.AllOutput
		return report, nil
	}
	s.saved = s.Results.earlier.runs
	s.saved.addTo(s.tallies)
	for _, t := range s.tallies {
		s.failed += t.count(VerdictViolation)
	}
	report, err := s.runAndReport(ctx)
	if err != nil {
		return nil, err
	}
	return report, s.Results.append(report)
}

// save appends a run to the results file, if there is one. A run without a verdict is not saved, so
// that the next attempt retries it, because a job scheduler may have killed its process.
func (s *sweep) save(id runID, run *outcome, differs string) error {
	if s.Results == nil || run.cause.verdict == VerdictUnknown {
		return nil
	}
	saved := &savedRun{
		runID:       id,
		Verdict:     VerdictOK,
		Fingerprint: run.fingerprint,
		Virtual:     run.virtual,
		Switches:    run.switchCount,
		BusyAt:      run.busyAt,
		Differs:     differs,
	}
	switch {
	case run.skipped:
		saved.Verdict = VerdictSkipped
	case run.cause.verdict == VerdictViolation:
		saved.Verdict = VerdictViolation
		saved.Place = run.cause.location
		saved.Message = run.cause.message
		saved.Command = s.tallies[id.Test].repeat(id.Seed, s.Switches)
	}
	if s.AllOutput && id.Seed == s.firstSeed() {
		saved.Output = run.text
	}
	return s.Results.append(runLine{saved})
}

func (r *savedRun) outcome() *outcome {
	run := &outcome{
		seed:     r.Seed,
		output:   output{text: r.Output, fingerprint: r.Fingerprint, virtual: r.Virtual, switchCount: r.Switches, busyAt: r.BusyAt},
		skipped:  r.Verdict == VerdictSkipped,
		restored: true,
	}
	if r.Verdict == VerdictViolation {
		run.cause = cause{verdict: r.Verdict, location: r.Place, message: r.Message}
	}
	return run
}

// savedRuns contains the runs that were read from a shard's results file.
type savedRuns map[runID]*savedRun

// add adds a run. On a file system without locking, two processes may have saved the same run, in
// which case a failure takes precedence over a pass.
func (s savedRuns) add(run *savedRun) {
	if s[run.runID] == nil || run.Verdict == VerdictViolation {
		s[run.runID] = run
	}
}

func (s savedRuns) addTo(tallies []*tally) {
	for id, run := range s {
		tallies[id.Test].add(run.outcome())
		tallies[id.Test].noteDifference(id.Seed, run.Differs)
	}
}

// report builds a report for an unfinished shard. Its failures have no output and are not shrunk.
func (s savedRuns) report(tests []*Result) *Report {
	var tallies []*tally
	for _, t := range tests {
		tallies = append(tallies, &tally{test: &test{name: t.Test, binary: &binary{name: t.Package, hash: t.Source}}})
	}
	s.addTo(tallies)
	r := &Report{Interrupted: true}
	for i, t := range tallies {
		result := t.emptyResult()
		t.sortGroups()
		for _, g := range t.groups {
			c := g.describe()
			c.Command = s[runID{i, c.Seed}].Command
			result.Causes = append(result.Causes, c)
		}
		t.conclude(result)
		r.Tests = append(r.Tests, result)
	}
	r.Verdict = r.verdict()
	return r
}
