package study

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/lab"
)

// excludeFixedQuorums removes the protocols that have no option for a write quorum, if a point has one. Their
// runs would ignore it, and a comparison would mislead. It returns an error if no protocol is left.
func (p *Plan) excludeFixedQuorums() error {
	hasQuorum := func(at position) bool {
		return scenarioForSeed(at.scenario, p.study.FirstSeed).Settings.WriteQuorum != 0
	}
	if !slices.ContainsFunc(p.positions, hasQuorum) {
		return nil
	}
	var left []lab.Protocol
	for i, name := range namesOf(p.study.Protocols) {
		if protocol := p.study.Protocols[i]; protocol.TakesWriteQuorum {
			left = append(left, protocol)
		} else {
			p.excluded = append(p.excluded, name)
		}
	}
	if len(left) == 0 {
		return names.Errorf("protocol", "%s has no option for write-quorum; choose paxos, or leave out the setting", p.excluded[0])
	}
	p.study.Protocols = left
	return nil
}

// suits is lab.Scenario.Suits for a study, which leaves out the protocols without a write quorum later.
func suits(s lab.Scenario, p lab.Protocol) error {
	s.Settings.WriteQuorum = 0
	return s.Suits(p)
}

// exclusionWarnings names the protocols that the study has not run.
func (t *Table) exclusionWarnings() (all []string) {
	for _, name := range t.plan.excluded {
		all = append(all, fmt.Sprintf("%s has no option for write-quorum, so it is not compared.", name))
	}
	return all
}

// withQuorumOf returns a drawn scenario whose WriteQuorum is the one that FlexibleQuorums gives a protocol.
func withQuorumOf(p lab.Protocol, s lab.Scenario) lab.Scenario {
	if s.Settings.FlexibleQuorums && s.Settings.WriteQuorum == 0 && p.Family == lab.Paxos.Family {
		s.Settings.WriteQuorum = max(1, s.Servers/2)
	}
	return s
}
