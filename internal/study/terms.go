package study

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/lab"
	"quorumlab/sim"
)

// termsSetting restates the default terms if a function changes the scenario. The function then sees the default
// options in their fields, and can switch them off there.
func (s Study) termsSetting() []string {
	if !s.Vary.isFunction() && !s.By.isFunction() {
		return nil
	}
	isTerms := func(t lab.Setting) bool { return t.Name == "terms" }
	set, _ := scenarioForSeed(s.Scenario, s.FirstSeed).Changed()
	chosen := slices.Contains(set, "terms=own") || s.Vary.name == "terms" || s.By.name == "terms"
	if chosen || !slices.ContainsFunc(s.Scenario.Settable(), isTerms) {
		return nil
	}
	return []string{"terms=equal"}
}

func (v Variable) isFunction() bool { return v.isSet() && !v.setting && v.grouping == "" }

// options are the parts of Raft and Paxos that settings switch on and off.
var options = []struct {
	name string
	isOn func(s lab.Settings) bool
}{
	{"PreVote", func(s lab.Settings) bool { return !s.NoPreVote }},
	{"CheckQuorum", func(s lab.Settings) bool { return !s.NoCheckQuorum }},
	{"back-off", func(s lab.Settings) bool { return s.CandidateBackoff }},
	{"batching", func(s lab.Settings) bool { return !s.NoBatching }},
	{"pipelining", func(s lab.Settings) bool { return !s.NoPipelining }},
	{"parallel writes", func(s lab.Settings) bool { return !s.NoParallelWrite }},
	{reorderBuffer, func(s lab.Settings) bool { return !s.NoReorderBuffer }},
}

const reorderBuffer = "Raft's reorder buffer"

// builtIn returns the names of the study's protocols that are our Raft or Paxos.
func (t *Table) builtIn() (names []string) {
	for i, p := range t.plan.study.Protocols {
		if p.Family == lab.Raft.Family || p.Family == lab.Paxos.Family {
			names = append(names, t.Protocols[i])
		}
	}
	return names
}

// comparesRaftAndPaxos reports whether the study has both Raft and Paxos.
func (s Study) comparesRaftAndPaxos() bool { return s.has(lab.Raft) && s.has(lab.Paxos) }

func (s Study) has(builtIn lab.Protocol) bool {
	return slices.ContainsFunc(s.Protocols, func(p lab.Protocol) bool { return p.Family == builtIn.Family })
}

func (t *Table) comparesRaftAndPaxos() bool { return t.plan.study.comparesRaftAndPaxos() }

// options says which terms and options the runs had. Other protocols than ours may not have them.
func (t *Table) options() []string {
	builtIn := t.builtIn()
	if len(builtIn) == 0 || t.Seeds == 0 {
		return nil
	}
	sentence := fmt.Sprintf("%s ran with %s.", list(builtIn), t.optionStates())
	switch {
	case !t.comparesRaftAndPaxos():
		return []string{sentence}
	case t.mismatchWarning() != "":
		return []string{sentence, t.mismatchWarning()}
	}
	return []string{fmt.Sprintf("%s ran on equal terms, with %s.", list(builtIn), t.optionStates())}
}

// mismatchWarning returns a warning if the study compares Raft and Paxos on other terms than equal ones.
func (t *Table) mismatchWarning() string {
	switch {
	case !t.comparesRaftAndPaxos():
	case t.anyRun(func(o *outcome) bool { return !o.settings.EqualTerms }):
		return "Runs with terms=own and those of a swarm are not on equal terms. For example, Paxos always backs off there."
	case t.anyRun(func(o *outcome) bool { return o.settings.EarlyRequests }):
		return "Runs with early-requests=on are not on equal terms: only Paxos takes requests before it has a leader."
	}
	return ""
}

// optionStates lists the options that were on, and those that were off.
func (t *Table) optionStates() string {
	var on, off, varied []string
	for _, option := range options {
		if option.name == reorderBuffer && !t.plan.study.has(lab.Raft) {
			continue
		}
		someOn := t.anyRun(func(o *outcome) bool { return option.isOn(o.settings) })
		someOff := t.anyRun(func(o *outcome) bool { return !option.isOn(o.settings) })
		switch {
		case someOn && someOff:
			varied = append(varied, option.name)
		case someOn:
			on = append(on, option.name)
		default:
			off = append(off, option.name)
		}
	}
	var states []string
	if len(on) > 0 {
		states = append(states, list(on)+" on")
	}
	if len(off) > 0 {
		states = append(states, list(off)+" off")
	}
	if len(varied) > 0 {
		states = append(states, list(varied)+" on in some runs")
	}
	return strings.Join(states, ", and with ")
}

// configurationWarnings says what a reader of a figure must know about the terms.
func (t *Table) configurationWarnings() (all []warning) {
	longest := 1
	for _, at := range t.plan.positions {
		_, stretch := scenarioForSeed(at.scenario, t.plan.study.FirstSeed).Changed()
		longest = max(longest, stretch)
	}
	if longest > 1 {
		all = append(all, warning{
			brief: fmt.Sprintf("Slow elections stretch the times of the scenario up to %d-fold.", longest),
			text:  fmt.Sprintf("Where the settings make elections slow, the scenario's own times are multiplied, by up to %d.", longest),
		})
	}
	if !t.comparesRaftAndPaxos() {
		return all
	}
	all = append(all, t.differenceWarnings()...)
	unexplained := slices.DeleteFunc(slices.Clone(t.Rows), t.hasKnownCause)
	if slices.ContainsFunc(unexplained, t.mayShowLockstep) {
		all = append(all, warning{
			brief: "Constant times can lock clients into a rhythm.",
			text:  "With constant times, clients that never pause can lock into a fast or a slow rhythm. Check the difference with some jitter, such as latency=lognormal(2ms,0.05).",
		})
	}
	return all
}

// hasKnownCause reports whether an experiment on the protocols' rules explains a row.
func (t *Table) hasKnownCause(row Row) bool {
	return slices.ContainsFunc(t.findings(), func(f *finding) bool {
		return f.explained != nil && f.explained.subject.rules != 0 && f.subject.row.index == row.index
	})
}

func (r Row) differs() bool {
	return slices.ContainsFunc(r.Differences, func(d Difference) bool { return d.Verdict == Different })
}

// mayShowLockstep reports whether the protocols differ in runs in which nothing is random after the election.
func (t *Table) mayShowLockstep(row Row) bool {
	s := scenarioForSeed(row.at.scenario, t.plan.study.FirstSeed).WithDefaults()
	varies := func(d sim.Distribution) bool {
		median, p99 := d.Typical()
		return median != p99
	}
	neverPauses := func(l lab.Load) bool { return l.Sessions > 0 && l.Think == 0 }
	jitters := varies(s.World.Network.Latency) || varies(s.World.Disk.Sync) || varies(s.World.CPU.PerMessage)
	return row.differs() && !jitters && slices.ContainsFunc(s.Clients, neverPauses)
}

// savedOptions are the options that a result names, and that the JSON of lab.Settings lacked in release 0.5.
type savedOptions struct {
	EqualTerms      bool `json:"equalTerms,omitempty"`
	NoBatching      bool `json:"noBatching,omitempty"`
	NoPipelining    bool `json:"noPipelining,omitempty"`
	NoParallelWrite bool `json:"noParallelWrite,omitempty"`
}

func saveOptions(s lab.Settings) savedOptions {
	return savedOptions{s.EqualTerms, s.NoBatching, s.NoPipelining, s.NoParallelWrite}
}

func (o savedOptions) addTo(s lab.Settings) lab.Settings {
	s.EqualTerms = o.EqualTerms
	s.NoBatching = o.NoBatching
	s.NoPipelining = o.NoPipelining
	s.NoParallelWrite = o.NoParallelWrite
	if !s.Plain {
		return s
	}
	// That release didn't resolve Plain.
	s.NoPipelining = true
	s.NoParallelWrite = true
	s.NoBatching = s.NoBatching || !s.EqualTerms
	if s.EqualTerms {
		s.CandidateBackoff = false
		s.NoPreVote = s.Reads != lab.ReadLease
		s.NoCheckQuorum = s.Reads != lab.ReadLease
	}
	return s
}
