package lab

// Callers read the resolved values in the fields of a scenario, see plan_scenario_edits.go.

// showFaults puts the faults into a scenario's fields, with what follows from them.
func (d *draft) showFaults(s *Scenario) {
	s.Faults = d.Faults
	if d.replayed {
		s.Schedule = nil // shrinking may have removed some
	} else if len(s.Schedule) > 0 {
		s.Faults = d.unscheduledFaults
	}
	s.Duration = d.Duration
	s.Due = d.Due
	s.Config = d.Config
	if !d.unchanged || d.purpose == forStudy { // those of a named scenario describe its original values
		s.Bites = s.userBites()
		s.Promises = s.userPromises()
	}
	s.Bites = allBites((*Result).checkFirstLeader, s.Bites)
}

// showValues is showFaults with the cluster and the clients. It leaves out the default options, so that
// the user can replace all Settings without losing them.
func (d *draft) showValues(s *Scenario) {
	d.showFaults(s)
	s.Servers = d.Servers
	s.World = d.World
	s.Workload = d.Workload
	s.Clients = d.Clients
	s.Settings = d.chosenOptions()
	if d.Settle != DefaultSettle {
		s.Settle = d.Settle
	}
}

// showRun puts all values of the run into a scenario's fields.
func (d *draft) showRun(s *Scenario) {
	d.showValues(s)
	s.Settings = d.Settings
	s.Spares = d.Spares
	s.Transfers = d.Transfers
	s.Changes = d.Changes
	s.SafetyOnly = d.SafetyOnly
}
