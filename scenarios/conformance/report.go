package conformance

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/text/table"
	"quorumlab/lab"
	"quorumlab/linearizability"
)

// Mark is the result of grading one [Part].
type Mark struct {
	Part   Part
	Passed int    // number of runs that passed
	Seed   uint64 // first failing seed, or 0 if no run failed
	Wrong  string // reason for the failure; empty if the part passed

	hangs bool // a run did not terminate
}

// Points returns the part's full points if it passed, and zero otherwise.
func (m Mark) Points() int {
	if m.Wrong != "" {
		return 0
	}
	return m.Part.Points
}

// Report contains the grades of an implementation, with one [Mark] per part.
type Report struct {
	Protocol string
	Marks    []Mark

	hangs bool // a run did not terminate, so the remaining parts are skipped
}

// Points returns the number of points earned and the total number available.
func (r Report) Points() (earned, total int) {
	for _, m := range r.Marks {
		earned += m.Points()
		total += m.Part.Points
	}
	return earned, total
}

// String formats the report as a table with one row per part.
func (r Report) String() string {
	var b strings.Builder
	earned, total := r.Points()
	fmt.Fprintf(&b, "%s: %d of %d points\n\n", r.Protocol, earned, total)
	rows := table.New("PART", "POINTS", "RUNS OK", "REQUIREMENT AND FAILURE")
	for _, m := range r.Marks {
		rows.Add(m.Part.Name, fmt.Sprintf("%d of %d", m.Points(), m.Part.Points), fmt.Sprintf("%d of %d", m.Passed, m.Part.Seeds), m.Part.Asks)
		if m.Wrong != "" {
			what, _, _ := strings.Cut(m.Wrong, "\n")
			if m.Seed > 0 {
				what = fmt.Sprintf("seed %d: %s", m.Seed, what)
			}
			rows.Add("", "", "", "  "+what)
		}
	}
	return b.String() + rows.String()
}

// grade runs a part and appends its result to the report. Once a run has hung, the remaining parts
// are skipped, because the hung run still occupies a core and other runs would probably hang too.
func (r *Report) grade(part Part, p lab.Protocol) Mark {
	m := Mark{Part: part, Wrong: "skipped, because a run in an earlier part did not terminate"}
	if !r.hangs {
		m = part.Grade(p)
		r.hangs = m.hangs
	}
	r.Marks = append(r.Marks, m)
	return m
}

// withMessages returns p with its message types filled in, so that randomly generated faults can
// target specific types of message.
func withMessages(p lab.Protocol) lab.Protocol {
	if _, err := lab.ProtocolByName(p.Name); err == nil {
		return p // the message types of built-in protocols are already known
	}
	return p.WithMessages(lab.Scenario{Servers: 3})
}

// shortSeeds is the maximum number of seeds per part when the -short flag is set.
const shortSeeds = 2

// Test grades an implementation and logs the report. Each part runs as a subtest, which fails if
// any of its runs fails. The -short flag reduces the number of seeds.
//
// To debug a failure, pass -seed, -seeds or -schedule. Test then skips grading and runs the parts
// selected by -run with [lab.Test].
func Test(t *testing.T, p lab.Protocol) {
	t.Helper()
	p = withMessages(p)
	r := Report{Protocol: p.Name}
	for _, part := range Parts() {
		if testing.Short() {
			part.Seeds = min(part.Seeds, shortSeeds)
		}
		t.Run(part.Name, func(t *testing.T) {
			t.Helper()
			if isDebugging() && part.check == nil {
				lab.Test(t, part.scenarioFor(p))
				return
			}
			m := r.grade(part, p)
			switch {
			case m.Wrong != "" && m.Seed == 0:
				t.Error(m.Wrong)
			case m.Wrong != "":
				t.Errorf("%s\n%d of %d runs passed. Seed %d: %s\n%s", part.Asks, m.Passed, part.Seeds, m.Seed, m.Wrong, m.command(t.Name()))
			}
		})
	}
	if len(r.Marks) > 0 {
		t.Log(r)
	}
}

// isDebugging reports whether go test was run with the -seed, -seeds or -schedule flag.
func isDebugging() bool {
	return slices.ContainsFunc([]string{"seed", "seeds", "schedule"}, testflags.Given)
}

// scenarioFor returns the part's scenario, configured to run protocol p.
func (part Part) scenarioFor(p lab.Protocol) lab.Scenario {
	s := part.Scenario
	s.Protocols, s.Seeds = []lab.Protocol{p}, part.Seeds
	return s
}

// command returns the go test command that reproduces and shrinks the failing run, or "" if the
// part uses a custom check.
func (m Mark) command(test string) string {
	if m.Part.check != nil {
		return ""
	}
	return shell.GoTest(test, testflags.Name("seed"), strconv.FormatUint(m.Seed, 10), "-artifacts")
}

// Grade runs the part against p with seeds 1 to part.Seeds. It stops early if a handler hangs or
// uses too much memory.
func (part Part) Grade(p lab.Protocol) Mark { return part.gradeWithin(lab.CallLimit, p) }

// gradeWithin is like Grade, but uses the given time limit for each handler call.
func (part Part) gradeWithin(limit time.Duration, p lab.Protocol) Mark {
	if part.limitedAsks != "" && p.Promises().MostDown(part.Scenario.Servers) < part.Scenario.Servers {
		part.Asks = part.limitedAsks
	}
	m := Mark{Part: part}
	for i := range part.Seeds {
		seed := uint64(i + 1)
		var failure error
		err := part.Scenario.Guarded(limit, func(s lab.Scenario) { failure = part.run(s, p, seed) })
		m.hangs = err != nil
		if m.hangs {
			failure = err
		}
		switch {
		case failure == nil:
			m.Passed++
		case m.Wrong == "":
			m.Seed, m.Wrong = seed, failure.Error()
		}
		if m.hangs {
			return m
		}
	}
	return m
}

// run runs a single seed and returns an error if the run fails.
func (part Part) run(s lab.Scenario, p lab.Protocol, seed uint64) error {
	if part.check != nil {
		return part.check(s, p, seed)
	}
	r := lab.Run(s, p, seed)
	switch {
	case r.Verdict == linearizability.VerdictOK:
		return missingEvidence(r)
	case r.Violation != "":
		return fmt.Errorf("%s", r.Violation)
	}
	return fmt.Errorf("the checker timed out")
}

// missingEvidence returns an error if too few operations completed for the run to be meaningful.
func missingEvidence(r *lab.Result) error {
	e := r.Evidence()
	// The user did not write the scenarios, and some of their faults and fields do not affect every protocol.
	e.Faults, e.Ignored = nil, nil
	if j := evidence.Judge(e, evidence.Options{MayMiss: true}); !j.Passes() {
		return errors.New(j.Missing[0])
	}
	return nil
}
