package comparison

import (
	"math"
	"slices"

	"quorumlab/internal/study"
	"quorumlab/lab"
)

// paper cites "Paxos vs Raft: Have we reached consensus on distributed consensus?", PaPoC 2020,
// which concludes that the two protocols differ only in leader election.
const paper = "Howard and Mortier 2020"

// cause is a protocol rule that may explain a measured difference.
type cause struct {
	worse   string // the protocol that the rule puts at a disadvantage
	why     string
	section string // the section of the paper that describes the rule
	when    string // completes the sentence "Prefer Raft when ..."
	// without is the suffix that turns a benchmark case's name into the name of its control
	// experiment, which reruns the same seeds under conditions in which the rule has no effect.
	without string
	// replicated indicates that other implementations reproduce the rule's effect.
	replicated bool
}

// explanation returns the rule as the reason for a measured difference.
func (c cause) explanation() string { return study.QualifiedCause(c.why, c.replicated) }

var (
	splitVotes = cause{
		worse: "Raft", why: "Raft's candidates can split the vote", section: "§4",
		when: "the round trip is close to the election timeout", without: " with only one candidate",
		replicated: study.SplitVotesReplicated,
	}
	upToDateLeader = cause{
		worse: "Raft", why: "Raft elects only an up-to-date server", section: "§3.3",
		when: "only a server with an outdated log can reach a majority", without: " if that server is up to date",
		replicated: study.ElectionRestrictionReplicated,
	}
	entriesInElections = cause{
		worse: "Paxos", why: "only Paxos sends entries in elections", section: "§4",
		when: "election traffic must be low", without: " with empty logs",
	}
)

// experiment tests whether a protocol rule explains why Raft and Paxos differ in a metric. For each
// listed case, Aspect.measure must support a rerun in which the rule has no effect.
type experiment struct {
	cause
	metric string
	cases  []string
}

// comparesRaftAndPaxos reports whether the table compares Raft with Paxos. The control experiments
// apply only to these two protocols.
func (t *Table) comparesRaftAndPaxos() bool {
	return slices.Contains(t.Protocols, lab.Raft.Family) && slices.Contains(t.Protocols, lab.Paxos.Family)
}

// controls returns the protocol rules that may put the given protocol at a disadvantage in a
// benchmark case. Each is tested by rerunning the case without that rule's effect.
func (t *Table) controls(which, protocol string) (all []cause) {
	for _, e := range t.Aspect.experiments {
		if t.comparesRaftAndPaxos() && e.worse == protocol && slices.Contains(e.cases, which) {
			all = append(all, e.cause)
		}
	}
	return all
}

// confirm reports whether rerunning the benchmark without a suspected cause removed more than half
// of the difference between the protocols in f. If so, it records the cause and that run's result
// in f.
func (t *Table) confirm(f *Finding, which, metric string) bool {
	worse := 1 - f.Better
	for _, e := range t.Aspect.experiments {
		good, bad := t.Mean(which, metric, f.Better), t.Mean(which, metric, worse)
		control := t.Mean(which+e.without, metric, worse) // NaN if the control was not run
		removed := (bad - control) / (bad - good)
		if e.metric != metric || math.IsNaN(removed) || removed <= 0.5 {
			continue
		}
		largest := max(good, bad, control)
		f.When = e.when
		f.Why = sentence(e.explanation())
		f.Source = paper + ", " + e.section
		f.Shares[f.Better], f.Shares[worse] = percentOf(good, largest), percentOf(bad, largest)
		f.Control.Name, f.Control.Share = e.worse+e.without, percentOf(control, largest)
		f.Control.Value = amount(control, 2, t.Aspect.metric(metric).Unit)
		return true
	}
	return false
}
