package sim

import "reflect"

// Traits describes the effects of a fault. Other packages inspect a fault's traits rather than its
// type or name, so that they handle new kinds of faults correctly without modification. The zero
// value describes a harmless fault.
type Traits struct {
	// Affects identifies the component of a machine that the fault affects.
	Affects Part

	// Stops selects the machines that the fault may crash. If a protocol tolerates only a limited
	// number of crashes, package lab narrows the fault's Target field accordingly.
	Stops Target
	// Instead is the substitute that package lab uses if a protocol tolerates only a limited number
	// of crashes, and the fault crashes machines but has no Target field to narrow. The substitute
	// must not crash any machines. If Instead is nil, the fault is omitted.
	Instead Fault
	// Triggered indicates that the fault takes effect in response to events, such as elections, at
	// any time while it is active. Other faults take effect when they begin.
	Triggered bool
	// Delays indicates that the fault delays handler calls.
	Delays bool
	// Pauses indicates that the targets are suspended for the whole duration of the fault, but keep
	// their memory.
	Pauses bool
	// MayBeIgnored indicates that the fault counts as having taken effect once it has changed a
	// running machine, even if the machine then behaves exactly as it would without the fault. It is
	// set for clock faults, because a test may demonstrate that a protocol ignores its clock.
	MayBeIgnored bool

	// Damages indicates that stored data can be corrupted or lost while the machine is running.
	Damages bool
	// Lies indicates that a crash can lose data that was reported as synced.
	Lies bool
	// Wipes indicates that the crashed machines lose the contents of their disks.
	Wipes bool

	// Cuts selects the machines that are partitioned from Peers, in the given Direction, for the
	// whole duration of the fault.
	Cuts      Target
	Direction Direction
	// Peers selects the machines at the other end of the links that the fault blocks or repairs. If
	// empty, the default of [Partition.Other] or [Recovery.To] applies.
	Peers Target
	// AroundLeader indicates that the fault's topology, such as [IsolateLeader], depends on which
	// server is leader. It is not set for a fault that merely names the leader in a target.
	AroundLeader bool
	// Duplicates indicates that messages may be delivered more than once.
	Duplicates bool
	// DrawsMessages indicates that the fault drops, delays or duplicates randomly selected
	// messages. Shrinking tries to replace such a fault with a few [OneMessage] faults.
	DrawsMessages bool
	// NamesMessage indicates that the fault affects one specific message, which may not exist in a
	// run with a different seed.
	NamesMessage bool
	// ByType indicates that the fault selects messages using its Types field. Package lab
	// translates that field into the message types of the protocol under test.
	ByType bool

	// Heals selects the machines that the fault permanently protects from other faults.
	Heals Target
	// Repairs identifies the component for which the fault ends the effects of earlier faults.
	Repairs Part
	// Marker indicates that the fault has no effect, and only marks a position in a schedule.
	Marker bool

	// Successor selects the new leader if the fault requests a leadership transfer.
	Successor Target
	// Members selects the servers of the new configuration if the fault requests a membership change.
	Members Target

	// Does is the action that the machines selected by Doer are instructed to perform. See
	// [Action].
	Does string
	Doer Target

	// OnlyPrograms indicates that the fault affects only programs run by package programs, and
	// queue consumers with a handler. OnlyHandlers indicates that the fault relies on handler
	// features that those programs lack, such as numbered timers.
	OnlyPrograms, OnlyHandlers bool
}

// TraitsOf returns the traits of a fault. A type in another package that embeds one of this
// package's faults has zero traits, unless it declares them by implementing the method
//
//	Traits() sim.Traits
func TraitsOf(f Fault) Traits {
	if declared, ok := f.(interface{ Traits() Traits }); ok {
		return declared.Traits()
	}
	if reflect.TypeOf(f).PkgPath() != thisPackage {
		return Traits{}
	}
	return f.traits()
}

var thisPackage = reflect.TypeFor[Traits]().PkgPath()
