package lab

import "quorumlab/sim"

const equalTerms, ownTerms = "terms=equal", "terms=own"

// planOf resolves a scenario that must be valid.
func planOf(s Scenario, p Protocol, seed uint64) *plan {
	planned, err := resolve(s, p, seed)
	if err != nil {
		panic(err)
	}
	return planned
}

func setUp(s Scenario, p Protocol, seed uint64) *simulation { return planOf(s, p, seed).setUp() }

// values returns the plan of a scenario, as far as it needs no protocol.
func (s Scenario) values() *plan { return &s.draft(0).plan }

func (s Scenario) faultsOf(seed uint64) sim.Schedule { return s.draft(seed).faultsOf(seed) }

func mustFind(name string) Scenario {
	s, err := ByName(name)
	if err != nil {
		panic(err)
	}
	return s
}

// shownFor returns the scenario of a seed with its resolved values.
func (s Scenario) shownFor(seed uint64) Scenario { return s.drawnFor(seed).showingEdits(true) }
