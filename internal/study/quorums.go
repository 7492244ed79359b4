package study

import (
	"fmt"
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/lab"
)

// excludeFixedQuorums removes the protocols that do not support the write-quorum setting, if any
// position uses it. Such protocols would ignore the setting, which would make the comparison
// misleading. It returns an error if no protocol remains.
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
		return names.Errorf("protocol", "%s does not support write-quorum; choose paxos, or remove the setting", p.excluded[0])
	}
	p.study.Protocols = left
	return nil
}

// suits is like lab.Scenario.Suits, but ignores the write quorum, which excludeFixedQuorums handles
// later.
func suits(s lab.Scenario, p lab.Protocol) error {
	s.Settings.WriteQuorum = 0
	return s.Suits(p)
}

// exclusionWarnings returns a warning for each protocol that excludeFixedQuorums removed.
func (t *Table) exclusionWarnings() (all []string) {
	for _, name := range t.plan.excluded {
		all = append(all, fmt.Sprintf("%s does not support write-quorum, so it is excluded from the comparison.", name))
	}
	return all
}

// withQuorumOf returns s with WriteQuorum set to the quorum size that protocol p uses if
// FlexibleQuorums is enabled.
func withQuorumOf(p lab.Protocol, s lab.Scenario) lab.Scenario {
	if s.Settings.FlexibleQuorums && s.Settings.WriteQuorum == 0 && p.Family == lab.Paxos.Family {
		s.Settings.WriteQuorum = max(1, s.Servers/2)
	}
	return s
}
