package lab

import (
	"slices"
	"time"

	"quorumlab/sim"
)

// listedRules say what follows for the faults that the user has listed, unlike those that are drawn or built in.
type listedRules struct {
	choices      []sim.Choice // the faults whose roles mean what a person means, see sim.World.CoordinateRoles
	dueFaults    sim.Schedule // each must do its job in some seed
	fixedAreDue  bool         // so must those that Faults returns for every seed
	requestsDue  bool         // and some request of Changes and of Transfers
	probedFaults sim.Schedule // a further run asks every server during these
	// excusesIgnored means that a field without an effect is only a note, because the user hasn't written it.
	excusesIgnored bool
}

// chooseListedRules is called once the faults are resolved.
func (d *draft) chooseListedRules() {
	s, e := d.written, &d.written.edits
	d.excusesIgnored = d.replayed || !d.isSwarm && s.isNamedAsWritten()
	if d.replayed {
		d.choices = e.replay.choices
		return
	}
	own := slices.Concat(d.replacingFaults(), s.Schedule)
	var added sim.Schedule // by the player
	for _, more := range e.added {
		added = append(added, more.schedule...)
	}
	if d.purpose != forScript { // its clients come later
		own = d.located(own, len(d.Clients))
		added = d.located(added, len(d.Clients))
	}
	if !d.legacy.independentRoles {
		for _, f := range slices.Concat(own, added) {
			d.choices = append(d.choices, sim.Choice{Fault: f})
		}
	}
	d.dueFaults = own
	d.fixedAreDue = s.hasUserFaults() && e.faults == nil && e.added == nil && !d.varied
	d.requestsDue = d.isSwarm || d.overridden.requests
	if d.purpose == forTest && d.Workload.Driver == nil && !d.hasPrograms && d.hasClients() {
		d.probedFaults = own
	}
}

// isNamedAsWritten reports whether a scenario is one of ours, and the user has assigned to none of the fields that a run
// may ignore.
func (s *Scenario) isNamedAsWritten() bool {
	return s.ignored == "" && !slices.ContainsFunc(s.overrides().drawnFields, func(field string) bool { return field != "Duration" })
}

// replacingFaults returns the faults of WithFaults or of a file, without those that one of our scenarios has anyway. So
// a run stays the same if it gets its own faults from a file.
func (d *draft) replacingFaults() sim.Schedule {
	s := d.written
	origin, _ := s.builtInValues()
	switch {
	case s.edits.faults == nil, d.hasPrograms && d.varied: // package programs draws its faults that way
		return nil
	case origin.faults == nil:
		return s.edits.faults.schedule
	}
	builtIn := setOf(origin.faults(faultStream(d.seed), d.Servers))
	return slices.DeleteFunc(slices.Clone(s.edits.faults.schedule), func(f sim.Fault) bool { return builtIn[f] })
}

// maxExpectedWait returns the highest limit of the expectations about answers, or zero.
func (s *Scenario) maxExpectedWait() (longest time.Duration) {
	for _, x := range s.Expect {
		longest = max(longest, x.limit)
	}
	return longest
}

func setOf(faults sim.Schedule) map[sim.Fault]bool {
	set := make(map[sim.Fault]bool, len(faults))
	for _, f := range faults {
		set[f] = true
	}
	return set
}
