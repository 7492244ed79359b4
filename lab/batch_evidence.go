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
	if r.Verdict != linearizability.VerdictOK || s.ownBites() == nil {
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
func (w *Sweep) judge() {
	w.OK += w.unproven
	w.Unknown -= w.unproven
	w.unproven = 0
	w.Judgement = nil
	if w.Seeds == 0 || w.OK < w.Seeds {
		return
	}
	w.Judgement = new(evidence.Judge(w.Evidence, evidence.Options{Waiver: evidence.InCommand, Others: w.others}))
	judgePromises(w.Judgement, w.promised, w.Marks, w.Seeds >= EnoughRuns)
	if !w.Judgement.Passes() {
		w.unproven = w.OK
		w.Unknown = w.OK
		w.OK = 0
	}
}

// FailureRate returns how often a seed fails. Seeds that have tested nothing don't count.
func (w *Sweep) FailureRate() Rate { return RateOf(len(w.FailedSeeds), w.tested()) }

// tested returns the number of seeds that have tested something.
func (w *Sweep) tested() int { return w.Seeds - max(w.Idle, w.unproven) }

// AllowNoEvidence lets the runs pass as [Scenario.AllowNoEvidence] would have.
func (m *Merged) AllowNoEvidence() {
	m.Evidence.Waived = true
	m.finish()
}

// evidenceBeside returns the evidence of each protocol that has run the same scenario as a sweep.
func (m *Merger) evidenceBeside(sweep *Merged) (all []evidence.Evidence) {
	for _, other := range m.all {
		if other.Scenario == sweep.Scenario && shell.SameWords(other.Flags, sweep.Flags) && other.schedule == sweep.schedule {
			all = append(all, other.Evidence)
		}
	}
	return all
}
