package comparison

import (
	"slices"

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
	// without is appended to the name of a case to name its control experiment, which reruns the
	// same seeds under conditions in which the rule has no effect.
	without string
}

var (
	splitVotes = cause{
		worse: "Raft", why: "Raft's candidates can split the vote", section: "§4",
		when: "the round trip is close to the election timeout", without: " with only one candidate",
	}
	upToDateLeader = cause{
		worse: "Raft", why: "Raft elects only an up-to-date server", section: "§3.3",
		when: "only a server with an outdated log can reach a majority", without: " if that server is up to date",
	}
	entriesInElections = cause{
		worse: "Paxos", why: "only Paxos sends entries in elections", section: "§4",
		when: "election traffic must be low", without: " with empty logs",
	}
)

// experiment tests whether a cause explains the difference in a metric. Aspect.measure must
// implement the control experiment for each of the listed cases.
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

// controls returns the causes to test with control experiments for the given case and protocol.
func (t *Table) controls(which, protocol string) (all []cause) {
	for _, e := range t.Aspect.experiments {
		if t.comparesRaftAndPaxos() && e.worse == protocol && slices.Contains(e.cases, which) {
			all = append(all, e.cause)
		}
	}
	return all
}

// confirm reports whether a control experiment removed more than half of the difference in f. If
// so, it records the cause and the experiment's result in f.
func (t *Table) confirm(f *Finding, which, metric string) bool {
	worse := 1 - f.Better
	for _, e := range t.Aspect.experiments {
		good, bad := t.Mean(which, metric, f.Better), t.Mean(which, metric, worse)
		control := t.Mean(which+e.without, metric, worse) // NaN if the control was not run
		if removed := (bad - control) / (bad - good); e.metric != metric || !(removed > 0.5) {
			continue
		}
		largest := max(good, bad, control)
		f.When = e.when
		f.Why = sentence(e.why)
		f.Source = paper + ", " + e.section
		f.Shares[f.Better], f.Shares[worse] = percentOf(good, largest), percentOf(bad, largest)
		f.Control.Name, f.Control.Share = e.worse+e.without, percentOf(control, largest)
		f.Control.Value = amount(control, 2, t.Aspect.metric(metric).Unit)
		return true
	}
	return false
}
