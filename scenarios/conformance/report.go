package conformance

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/text/table"
	"quorumlab/lab"
	"quorumlab/linearizability"
)

// Mark is the result of one part.
type Mark struct {
	Part   Part
	Passed int    // number of runs that were ok
	Seed   uint64 // the first seed that failed; 0 if none was tried
	Wrong  string // the failure of that seed; empty if all runs were ok

	hangs bool // a run did not end
}

// Points returns the points that the part earned: all or none.
func (m Mark) Points() int {
	if m.Wrong != "" {
		return 0
	}
	return m.Part.Points
}

// Report is an implementation's grade.
type Report struct {
	Protocol string
	Marks    []Mark

	hangs bool // a run did not end, so no more parts are tried
}

// Points returns the points earned and the maximum.
func (r Report) Points() (earned, total int) {
	for _, m := range r.Marks {
		earned += m.Points()
		total += m.Part.Points
	}
	return earned, total
}

// String returns the table.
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

// grade grades a part and adds its mark. After a run that did not end it tries no more parts:
// that run still uses a core, and other runs would probably hang too.
func (r *Report) grade(part Part, p lab.Protocol) Mark {
	m := Mark{Part: part, Wrong: "not tried, because a run of another part did not end"}
	if !r.hangs {
		m = part.Grade(p)
		r.hangs = m.hangs
	}
	r.Marks = append(r.Marks, m)
	return m
}

// withMessages returns the protocol with its message types, which the swarm needs.
func withMessages(p lab.Protocol) lab.Protocol {
	if _, err := lab.ProtocolByName(p.Name); err == nil {
		return p // the swarm knows them
	}
	return p.WithMessages(lab.Scenario{Servers: 3})
}

// shortSeeds is the most seeds that a part runs with -short.
const shortSeeds = 2

// Test grades an implementation and logs the table. Each part is a subtest, which fails if any
// of its runs fails. With -short, it runs fewer seeds. With -seed, -seeds or -schedule, it
// gives no grades, but runs the parts selected by -run with [lab.Test], to examine a failure.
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
				t.Errorf("%s\n%d of %d runs were ok. Seed %d: %s\n%s", part.Asks, m.Passed, part.Seeds, m.Seed, m.Wrong, m.command(t.Name()))
			}
		})
	}
	if len(r.Marks) > 0 {
		t.Log(r)
	}
}

// isDebugging reports whether go test was called with a flag of lab.Test.
func isDebugging() bool {
	return slices.ContainsFunc([]string{"seed", "seeds", "schedule"}, testflags.Given)
}

// scenarioFor returns the part's scenario for a protocol.
func (part Part) scenarioFor(p lab.Protocol) lab.Scenario {
	s := part.Scenario
	s.Protocols, s.Seeds = []lab.Protocol{p}, part.Seeds
	return s
}

// command returns the command that shrinks the failing run and shows it.
func (m Mark) command(test string) string {
	if m.Part.check != nil {
		return ""
	}
	return shell.GoTest(test, testflags.Name("seed"), strconv.FormatUint(m.Seed, 10), "-artifacts")
}

// Grade runs one part with the seeds 1, 2, 3, ... It stops at the first run in which a handler
// doesn't return or uses too much memory.
func (part Part) Grade(p lab.Protocol) Mark { return part.gradeWithin(lab.CallLimit, p) }

// gradeWithin is Grade with a time limit for each call of a handler.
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

// run runs one seed and returns its failure.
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
	return fmt.Errorf("the checker ran out of time")
}

// missingEvidence returns an error if the clients of a run got too few answers to show anything.
func missingEvidence(r *lab.Result) error {
	e := r.Evidence()
	e.Faults = nil // they are ours, and not each of them suits every protocol
	if j := evidence.Judge(e, evidence.Options{MayMiss: true}); !j.Passes() {
		return errors.New(j.Missing[0])
	}
	return nil
}
