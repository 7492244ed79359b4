package lab

import (
	"fmt"

	"quorumlab/internal/history/evidence"
	"quorumlab/internal/text/shell"
	"quorumlab/linearizability"
)

// evidence returns that of a run. In the files of releases before 0.5, only the operations are known.
func (s Summary) evidence() evidence.Evidence {
	if s.Evidence != nil {
		return *s.Evidence
	}
	e := evidence.Evidence{Protocol: s.Protocol, Runs: 1}
	e.Called = s.Operations.OK + s.Operations.Failed + s.Operations.Unknown
	e.Answered = s.Operations.OK
	e.AddNote("Results of releases before 0.5 don't say what their faults hit, or which checks ran.")
	return e
}

// checkedForBites returns the result without a verdict if it doesn't satisfy the user's Bites.
func (r *Result) checkedForBites(s Scenario) *Result {
	if r.Verdict != linearizability.VerdictOK || s.userBites() == nil {
		return r
	}
	if err := r.bites(); err != nil {
		r.Verdict = linearizability.VerdictUnknown
		r.Err = fmt.Errorf("the run does not test what the scenario is for: %w", err)
	}
	return r
}

// judgePromises looks for the situations that the user has listed in Promises. A few seeds of many need not reach them.
func judgePromises(j *evidence.Judgement, promised []string, marks map[string]int, required bool) {
	for _, mark := range promised {
		missed := fmt.Sprintf("No seed has reached %q, which is in Promises.", mark)
		switch {
		case marks[mark] > 0:
		case required:
			j.Missing = append(j.Missing, missed+" Run more seeds, change the faults, or remove it there.")
		default:
			j.Notes = append(j.Notes, missed)
		}
	}
}

// judge decides whether the sweep has enough evidence. If not, none of its seeds is ok. It may be called again
// after more runs.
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

// FailureRate returns how often a seed fails. Seeds that have tested nothing don't count.
func (s *Sweep) FailureRate() Rate { return RateOf(len(s.FailedSeeds), s.tested()) }

// tested returns the number of seeds that have tested something.
func (s *Sweep) tested() int { return s.Seeds - max(s.Idle, s.unproven) }

// AllowNoEvidence lets the runs pass as [Scenario.AllowNoEvidence] would have.
func (m *Merged) AllowNoEvidence() {
	m.Evidence.Waived = true
	m.finish()
}

// evidenceForScenario returns the evidence of each protocol that has run the same scenario as a sweep.
func (m *Merger) evidenceForScenario(sweep *Merged) (all []evidence.Evidence) {
	for _, other := range m.all {
		if other.Scenario == sweep.Scenario && shell.SameWords(other.Flags, sweep.Flags) && other.schedule == sweep.schedule {
			all = append(all, other.Evidence)
		}
	}
	return all
}
