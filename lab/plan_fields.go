package lab

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Each entry point uses each field of a scenario, or refuses it. This file has what they share.

// extended returns a protocol with the Invariants and Guarantees of the scenario, unless those describe
// its Server.
func (s Scenario) extended(p Protocol) Protocol {
	if s.Server != nil {
		return p
	}
	p.Guarantees = p.Guarantees.with(s.Guarantees)
	switch own, added := p.Invariants, s.Invariants; {
	case own == nil:
		p.Invariants = added
	case added != nil:
		p.Invariants = func() Invariants { return allInvariants{own(), added()} }
	}
	return p
}

// with returns the guarantees with each field that is set in others.
func (g Guarantees) with(other Guarantees) Guarantees {
	return Guarantees{
		SafetyOnly:     g.SafetyOnly || other.SafetyOnly,
		MaxDown:        cmp.Or(other.MaxDown, g.MaxDown),
		NoDisk:         g.NoDisk || other.NoDisk,
		NoLeader:       g.NoLeader || other.NoLeader,
		ChangesMembers: g.ChangesMembers || other.ChangesMembers,
		RepairsDisks:   g.RepairsDisks || other.RepairsDisks,
		MayForget:      g.MayForget || other.MayForget,
	}
}

// withoutChecks returns the scenario after its Invariants and Guarantees have gone into the protocols. They
// must not apply twice, nor to the control of a shrinking search.
func (s Scenario) withoutChecks() Scenario {
	if s.Server == nil {
		s.Invariants = nil
		s.Guarantees = Guarantees{}
	}
	return s
}

// implementation returns the protocol that is known only by the scenario's Server.
func (s Scenario) implementation() Protocol {
	p := implementation(s.Server, s.Invariants)
	p.Guarantees = s.Guarantees
	return p
}

// implementation is a protocol that is known only by its factory of servers.
func implementation(server node.Factory, invariants func() Invariants) Protocol {
	return Protocol{
		Name: "server", Family: "Server", Title: "the implementation under test",
		Server: func([]node.ID, func() rsm.StateMachine, Settings) node.Factory { return server },

		Invariants: invariants,
		fixed:      true,
	}
}

// drawnFields are those that come from the scenario that Vary returns.
var drawnFields = []string{
	"Servers", "Spares", "World", "Workload", "Clients", "Roam", "Settings", "Transfers", "TransfersUntil",
	"Changes", "Faults", "Duration", "Settle", "Timeout", "Due",
}

// has reports whether a field of the scenario is set.
func (s *Scenario) has(field string) bool {
	return !reflect.ValueOf(s).Elem().FieldByName(field).IsZero()
}

// validateVaried returns an error for a field that is set beside Vary, and that Vary doesn't pass on.
func (s Scenario) validateVaried() error {
	if s.Vary == nil || s.hasPrograms() {
		return nil
	}
	if s.Invariants == nil && !s.hasFields() && s.Vary(1).Invariants != nil {
		return errors.New("the scenario that Vary returns has Invariants, which have no effect there: set them beside Vary")
	}
	unused := slices.DeleteFunc(slices.Clone(drawnFields), func(field string) bool { return !s.has(field) })
	if !s.overrides().workload { // the catalogue has set it, not the user
		unused = slices.DeleteFunc(unused, func(field string) bool { return field == "Workload" })
	}
	for seed := uint64(1); seed <= validatedSeeds && len(unused) > 0 && !s.hasFields(); seed++ {
		drawn := s.Vary(seed)
		unused = slices.DeleteFunc(unused, drawn.has)
	}
	switch {
	case len(unused) == 0:
		return nil
	case s.hasFields():
		return fmt.Errorf("%s has no effect, because the swarm chooses it at random: use Set to fix a value, or WithFaults for faults", unused[0])
	}
	return fmt.Errorf("%s has no effect beside Vary: set it in the scenario that Vary returns", unused[0])
}

// unusedBy returns a note for each field that has no effect on a protocol. It may have one on others.
func (d *draft) unusedBy(p Protocol) (notes []string) {
	if d.ignored != "" {
		notes = append(notes, d.ignored)
	}
	g := p.Promises()
	hasChanges := d.Changes.Every > 0 || !d.isSwarm && (d.Spares > 0 || !reflect.ValueOf(d.Changes).IsZero())
	if !g.ChangesMembers && hasChanges && d.isChosen("changes") {
		notes = append(notes, "Changes and Spares had no effect. Set ChangesMembers in the Guarantees.")
	}
	if g.NoLeader && d.Transfers > 0 && d.isChosen("transfers") {
		notes = append(notes, "Transfers had no effect, because the Guarantees have NoLeader.")
	}
	if d.isSwarm {
		return notes
	}
	if p.fixed && d.choosesProtocolOptions() {
		notes = append(notes, "Settings had no effect on Server. Use a Protocol, whose Server gets them.")
	}
	if d.Workload.Driver != nil && d.hasClients() && p.Programs == nil {
		for _, field := range []string{"Roam", "Timeout"} {
			if d.written.has(field) {
				notes = append(notes, field+" had no effect on the clients, because the Workload's Driver makes them. Leave it out.")
			}
		}
	}
	return notes
}
