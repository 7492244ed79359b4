package lab

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"quorumlab/internal/history/evidence"
	"quorumlab/lab/internal/schedules"
	"quorumlab/sim"
)

// addFaults adds what the faults of the run did.
func (r *Result) addFaults(e *evidence.Evidence) {
	for _, h := range r.hits {
		e.AddHit(evidence.LeaderCrashed, h.LeaderCrashes)
		e.AddHit(evidence.ServerCrashed, h.Crashes-h.LeaderCrashes)
		if h.Crashes == 0 && len(h.Machines) > 0 {
			e.AddHit(h.Fault.Kind(), 1)
		}
	}
	s := &r.plan
	if s.Faults == nil || r.repeat != nil {
		return // a script lists its faults itself
	}
	if s.spotChecks && len(s.listedFaults) == 0 {
		return
	}
	asked := s.faultsOf(r.Seed)
	if e.Hits[evidence.LeaderCrashed] > 0 && slices.ContainsFunc(asked, powersLeader) {
		e.AddNote("A recovery of the leader means the server that leads by then, not the one that has crashed. Give the crash an end instead.")
	}
	fixed := s.fixedFaults(asked)
	builtIn := setOf(s.namedFaults)
	if slices.ContainsFunc(r.hits, func(h sim.Hit) bool { return fixed[h.Fault] && r.precedesItsLeader(h.Fault) }) {
		e.AddNote("A fault of the leader began before the first election had ended, so it hit a random server. Let it begin later.")
	}
	add := func(f sim.Fault, record evidence.Fault) {
		if isRepair(f) || s.spotChecks && !fixed[f] {
			return
		}
		record.Name = visible(r.Protocol.hosts().Replace(faultName(f, fixed[f] && len(fixed) <= mostNamedFaults)))
		record.Why = visible(record.Why)
		record.Planned = 1
		record.Impossible = oneIf(record.Obstacle != "")
		record.Specific = typesOf(f) != ""
		if builtIn[f] && record.Obstacle != "" {
			record.Obstacle = evidence.InNamedScenario
		}
		e.AddFault(record)
	}
	begun := make(map[sim.Fault]bool)
	for _, h := range r.hits {
		if begun[h.Fault] && fixed[h.Fault] && !builtIn[h.Fault] && hasRandomTarget(h.Fault) {
			addCopy(e, h.Fault)
			continue
		}
		begun[h.Fault] = true
		add(h.Fault, r.requests.corrected(h.Fault, r.recordOfHit(h)))
	}
	for _, f := range r.Faults {
		if start, _ := f.Window(); !begun[f] && start >= r.Length && r.Violation == "" {
			add(f, evidence.Fault{Obstacle: evidence.InSchedule, Why: "It begins after the end of the run. Set a longer duration."})
		}
	}
	injected := setOf(s.schedule)
	for _, f := range asked {
		if !injected[f] {
			add(f, evidence.Fault{Obstacle: evidence.InGuarantees, Why: r.Protocol.Promises().whyLeftOut(f)})
		}
	}
}

// addCopy adds a fault that equals an earlier one. The random numbers of a fault depend only on its fields, so both
// have chosen the same servers, although the user probably meant different ones.
func addCopy(e *evidence.Evidence, f sim.Fault) {
	const why = "Equal faults choose the same servers. Use one fault with a target such as followers, majority or S2+S3."
	name := visible(f.String())
	if t := sim.TraitsOf(f); t.Triggered || t.Stops == "" && t.Cuts == "" && !t.Pauses { // the two may add up, as jumps of a clock do
		e.AddNote(fmt.Sprintf("The schedule repeats the fault %q. %s", name, why))
		return
	}
	e.AddFault(evidence.Fault{Name: name + " (repeated)", Planned: 1, Impossible: 1, Obstacle: evidence.InSchedule, Why: why})
}

// hasRandomTarget reports whether a fault draws the servers that it hits.
func hasRandomTarget(f sim.Fault) bool {
	random := []sim.Target{sim.AnyOne, sim.Follower, sim.Minority, sim.Majority, sim.LeaderMinority}
	fields := reflect.Indirect(reflect.ValueOf(f))
	return slices.ContainsFunc(reflect.VisibleFields(fields.Type()), func(field reflect.StructField) bool {
		if field.Type != reflect.TypeFor[sim.Target]() {
			return false
		}
		target := sim.Target(fields.FieldByIndex(field.Index).String())
		return slices.ContainsFunc(random, target.Includes)
	})
}

// precedesItsLeader reports whether a fault aims at the leader before the first one is elected.
func (r *Result) precedesItsLeader(f sim.Fault) bool {
	start, _ := f.Window()
	aimsAtLeader := sim.TargetOf(f) == sim.Leader || sim.TraitsOf(f).Cuts == sim.Leader
	return aimsAtLeader && len(r.Leaders) > 0 && start < r.Leaders[0].At
}

// mostNamedFaults limits the faults that the evidence lists one by one. Files of results have it for each seed.
const mostNamedFaults = 100

// earliestEnd is long before a cluster has done anything. A fault that is over by then has times without a unit.
const earliestEnd = 100 * time.Microsecond

// recordOf returns the evidence of a fault that has begun.
func recordOf(h sim.Hit) evidence.Fault {
	start, end := h.Fault.Window()
	switch {
	case start < end && end < earliestEnd:
		const why = "It is over before the cluster has started. Give its times a unit, as in sim.Between(1*time.Second, 2*time.Second)."
		return evidence.Fault{Obstacle: evidence.InSchedule, Why: why}
	case h.Unsuited:
		return evidence.Fault{Obstacle: evidence.InProtocol, Why: h.Obstacle}
	case h.Obstacle != "":
		return evidence.Fault{Obstacle: evidence.InSchedule, Why: h.Obstacle}
	}
	record := evidence.Fault{Hit: oneIf(len(h.Machines) > 0), Machines: make(map[string]int)}
	for _, id := range h.Machines {
		record.Machines[sim.Name(id)]++
	}
	if len(h.UnknownTypes) > 0 {
		record.UnknownTypes = make(map[string]int)
	}
	for _, name := range h.UnknownTypes {
		record.UnknownTypes[name] = 1
	}
	return record
}

// fixedFaults returns those of a run's faults that every seed has. Each of them must be able to hit. Of random
// faults, it is enough that some of each kind are.
func (s *plan) fixedFaults(asked sim.Schedule) map[sim.Fault]bool {
	if !s.comparesSeeds {
		return setOf(s.listedFaults)
	}
	const comparedSeeds = 30 // a coin is unlikely to fall the same way so often
	asked = slices.Clone(asked)
	for seed := uint64(1); seed <= comparedSeeds && len(asked) > 0; seed++ {
		if drawn := s.faultsOf(seed); !slices.Equal(drawn, asked) {
			other := setOf(drawn)
			asked = slices.DeleteFunc(asked, func(f sim.Fault) bool { return !other[f] })
		}
	}
	return setOf(asked)
}

func setOf(faults sim.Schedule) map[sim.Fault]bool {
	set := make(map[sim.Fault]bool, len(faults))
	for _, f := range faults {
		set[f] = true
	}
	return set
}

// faultName returns the name under which the evidence of all seeds counts a fault.
func faultName(f sim.Fault, fixed bool) string {
	switch {
	case fixed:
		return f.String()
	case typesOf(f) != "":
		return fmt.Sprintf("%s of %s", f.Kind(), typesOf(f))
	}
	return f.Kind()
}

// typesOf returns the types of messages that a fault names, if any.
func typesOf(f sim.Fault) string {
	if !sim.TraitsOf(f).ByType {
		return ""
	}
	return reflect.ValueOf(f).FieldByName("Types").String()
}

// isRepair reports whether an entry of a schedule isn't meant to hit anything.
func isRepair(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Heals != "" || t.Repairs != "" || t.Marker
}

// powersLeader reports whether an entry of a schedule lets the leader run again.
func powersLeader(f sim.Fault) bool {
	return sim.TraitsOf(f).Repairs == sim.PartPower && sim.TargetOf(f) == sim.Leader
}

// whyLeftOut explains why keepGuarantees has removed or changed a fault.
func (g Guarantees) whyLeftOut(f sim.Fault) string {
	switch t := sim.TraitsOf(f); {
	case t.Successor != "":
		return "It was left out, because the Guarantees have NoLeader. Remove one of the two."
	case t.Members != "":
		return "It was left out. Set ChangesMembers in the Guarantees."
	case schedules.IsDiskFault(f) && g.NoDisk:
		return "It was left out, because the Guarantees have NoDisk. Remove one of the two."
	case t.Damages:
		return "It was left out. Set RepairsDisks in the Guarantees."
	}
	return "It was left out or aimed at other servers, so that not too many are down. Change MaxDown or NoDisk in the Guarantees."
}
