package lab

import (
	"fmt"
	"slices"

	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// savedChoices returns the servers to which the run's fault roles resolved, for storing in a
// replay. It returns nil if the roles would resolve to the same servers regardless of which faults
// are removed.
func (r *Result) savedChoices() []sim.Choice {
	mayMove := func(c sim.Choice) bool { return len(r.Faults) > 1 && schedules.HasUncertainTarget(c.Fault) }
	mayChooseSpare := r.plan.hasNonMembers() && !r.plan.ignoresMembers
	if !r.correctedRoles && !mayChooseSpare && !slices.ContainsFunc(r.choices, mayMove) {
		return nil
	}
	return r.choices
}

// dependsOnMembers reports whether a replay of the run must track the current members in order to
// resolve the roles in its faults and expectations.
func (r *Result) dependsOnMembers() bool {
	p := &r.plan
	inExpectations := p.hasNonMembers() && slices.ContainsFunc(p.expectations, Expectation.isTimed)
	return !p.ignoresMembers && (len(r.savedChoices()) > 0 || inExpectations)
}

// choiceFile is the JSON format of a sim.Choice.
type choiceFile struct {
	Fault   string       `json:"fault"`
	Servers []sim.Target `json:"servers,omitempty"`
}

func choiceFilesOf(choices []sim.Choice) (files []choiceFile) {
	for _, c := range choices {
		files = append(files, choiceFile{sim.FaultText(c.Fault), c.Servers})
	}
	return files
}

func parseChoices(files []choiceFile) (choices []sim.Choice, err error) {
	for i, file := range files {
		f, err := sim.ParseFault(file.Fault)
		if err != nil {
			return nil, fmt.Errorf("roles: fault %d: %w", i+1, err)
		}
		for _, servers := range file.Servers {
			if _, named := servers.Machines(); !named && servers != "" {
				return nil, fmt.Errorf("roles: fault %d: servers: invalid value %.40q; want server names such as S1+S2", i+1, servers)
			}
		}
		choices = append(choices, sim.Choice{Fault: f, Servers: file.Servers})
	}
	return choices, nil
}
