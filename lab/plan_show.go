package lab

// This file copies resolved values back into a scenario's exported fields, where callers can read
// them. See plan_scenario_edits.go.

// showFaults stores the resolved faults in s, along with the fields that depend on them, such as
// Duration.
func (d *draft) showFaults(s *Scenario) {
	s.Faults = d.Faults
	if d.replayed {
		s.Schedule = nil // shrinking may have removed some of the scheduled faults
	} else if len(s.Schedule) > 0 {
		s.Faults = d.unscheduledFaults
	}
	s.Duration = d.Duration
	s.Due = d.Due
	s.Config = d.Config
	if !d.unchanged || d.purpose == forStudy { // a built-in scenario's Bites and Promises assume its original values
		s.Bites = s.userBites()
		s.Promises = s.userPromises()
	}
	s.Bites = allBites((*Result).checkFirstLeader, s.Bites)
}

// showValues is like showFaults, but also stores the resolved cluster and client configuration. It
// omits default protocol options, so that they still apply if the user replaces the whole Settings
// field.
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

// showRun is like showValues, but stores every resolved value of the run, including default
// protocol options.
func (d *draft) showRun(s *Scenario) {
	d.showValues(s)
	s.Settings = d.Settings
	s.Spares = d.Spares
	s.Transfers = d.Transfers
	s.Changes = d.Changes
	s.SafetyOnly = d.SafetyOnly
}
