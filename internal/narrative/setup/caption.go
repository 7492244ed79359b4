// Package setup describes the settings, clients and faults of scenarios in words, for the captions of
// figures and the reports of studies.
package setup

import (
	"slices"
	"strings"

	"quorumlab/lab"
)

// Figure describes the runs that a figure shows.
type Figure struct {
	Subject   string         // names the protocol, if the figure does not
	Scenarios []lab.Scenario // at least one, with their defaults
	// IsRandom indicates that the seed chose the scenarios' fields, so only their settings come from the
	// author.
	IsRandom bool
	// A reader needs the network latency to interpret a latency, and the election timeout to interpret a
	// failover, even if they have their default values.
	ShowsLatency, ShowsFailover bool
	Length                      string // describes the duration of the runs, if it matters
	Seeds                       string // such as "20 seeds"
}

// RandomConditions describes the runs of a swarm.
const RandomConditions = "random configurations and faults"

// Caption returns the sentences below the figure of a study or a single run, which state the cluster's size,
// the settings that the author chose, and the seeds. [BriefFaults] describes any faults that the figure
// does not label.
func Caption(f Figure) string {
	words := []string{f.Subject}
	if f.IsRandom && len(f.Scenarios) == 1 {
		words = append(words, "random configuration")
	} else if f.IsRandom {
		words = append(words, RandomConditions)
	}
	for _, c := range Conditions(f.Scenarios) {
		isNeeded := map[string]bool{"servers": true, "latency": f.ShowsLatency, "election-timeout": f.ShowsFailover}[c.Setting]
		isChosen := c.IsAssigned || (!c.IsDefault && !f.IsRandom)
		if isNeeded || isChosen {
			words = append(words, c.Words)
		}
	}
	return Sentences(append(words, f.Length), f.Seeds)
}

// Sentences returns a sentence that lists the conditions that are not empty, followed by one for the seeds.
func Sentences(conditions []string, seeds string) string {
	conditions = slices.DeleteFunc(slices.Clone(conditions), func(text string) bool { return text == "" })
	if len(conditions) == 0 {
		return Capitalised(seeds) + "."
	}
	return Capitalised(strings.Join(conditions, ", ")) + ". " + Capitalised(seeds) + "."
}

// UseElectionTimeout reports whether all the protocols are Raft or Paxos. Others may ignore the setting.
func UseElectionTimeout(protocols []lab.Protocol) bool {
	return !slices.ContainsFunc(protocols, func(p lab.Protocol) bool { return p.Name != lab.Raft.Name && p.Name != lab.Paxos.Name })
}
