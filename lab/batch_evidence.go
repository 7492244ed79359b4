package lab

import (
	"fmt"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/text/shell"
	"quorumlab/linearizability"
)

// evidence returns the record of what the run exercised and checked. For results files from
// releases before 0.5, it is reconstructed from the operation counts.
func (s Summary) evidence() evidence.Evidence {
	if s.Evidence != nil {
		return *s.Evidence
	}
	e := evidence.Evidence{Protocol: s.Protocol, Runs: 1}
	e.Called = s.Operations.OK + s.Operations.Failed + s.Operations.Unknown
	e.Answered = s.Operations.OK
	e.AddNote("Results from releases before 0.5 don't record which faults took effect or which checks ran.")
	return e
}

// checkedForBites changes the verdict of a passing run to unknown if the user's Bites function
// returns an error.
func (r *Result) checkedForBites(s Scenario) *Result {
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
