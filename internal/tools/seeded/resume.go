package seeded

import (
	"context"
	"time"
)

// runID identifies a run of a part.
type runID struct {
	Test int    `json:"test"` // an index into the tests of the report
	Seed uint64 `json:"seed"`
}

// savedRun is what a tally needs of a run. The output of a failure is left out, because it can have megabytes, and
// the report runs one seed of each cause again anyway.
type savedRun struct {
	runID
	Verdict     string        `json:"verdict"`
	Fingerprint string        `json:"fingerprint,omitempty"`
	Virtual     time.Duration `json:"virtual,omitempty"`
	Switches    int           `json:"switches,omitempty"`
	BusyAt      string        `json:"busyAt,omitempty"`
	Differs     string        `json:"differs,omitempty"` // from a second run of the seed
	Output      string        `json:"output,omitempty"`  // of the first seed, if the report shows it

	// These describe a failure.
	Place   string `json:"place,omitempty"`
	Message string `json:"message,omitempty"`
	Command string `json:"command,omitempty"`
}

// runLine is a run in the file of a part.
type runLine struct {
	Run *savedRun `json:"run"`
}

// resume makes the runs that the file of results doesn't have yet, and reports on all.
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

// save adds a run to the file of results, if there is one. A run without a verdict is left for the next attempt:
// a scheduler may have ended its process.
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

// savedRuns are the runs in the file of a part.
type savedRuns map[runID]*savedRun

// add adds a run. On a file system without locks, two processes may have made it. A pass then hides no failure.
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

// report describes the runs of a part that has not ended. Its failures have no output, and are not shrunk.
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
