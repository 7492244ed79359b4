package lab

import (
	"errors"
	"slices"
)

// ForStudy returns the scenario as a study runs it: with the settings of Set, and with Server as the first
// of its Protocols. An outage while a server is away is then a measurement, and no violation, and
// no time is added for recovery.
func (s Scenario) ForStudy() (Scenario, error) {
	if s.purpose == forStudy {
		return s, nil
	}
	if s.userPromises() != nil {
		return s, errors.New("a study doesn't check Promises; use lab.Test, or measure a mark with MeasureFunc")
	}
	s.purpose = forStudy
	if s.Server != nil {
		s.Protocols = append([]Protocol{s.implementation()}, s.Protocols...)
	}
	possible := slices.Concat(s.Protocols, []Protocol{s.extended(Raft), s.extended(Paxos)})
	if err := errors.Join(s.validateOnly(possible), s.validateVaried()); err != nil {
		return s, err
	}
	return s.withSet()
}
