package sim

import "reflect"

// Traits say what a fault does. Other packages ask for them instead of looking at the fault's type
// or name, so they treat a new fault correctly without a change. The zero value means harmless.
type Traits struct {
	// Affects is the part of machines that the fault affects.
	Affects Part

	// Stops selects the machines that the fault may crash. For a protocol that survives only few
	// crashes, package lab narrows the fault's field Target.
	Stops Target
	// Instead replaces, for such a protocol, a fault that stops machines and has no Target. It
	// stops none. If it is nil, the fault is left out.
	Instead Fault
	// Triggered means that the fault strikes at events, such as elections, at any time in its
	// window. Other faults strike when they begin.
	Triggered bool
	// Delays means that handlers are called late.
	Delays bool
	// Pauses means that the targets do nothing for the whole window, and keep their memory.
	Pauses bool

	// Damages means that stored data changes or goes missing while the machine runs.
	Damages bool
	// Lies means that a crash loses data that was synced.
	Lies bool
	// Wipes means that the stopped machines lose their disks.
	Wipes bool

	// Cuts selects the machines that are cut off from Peers, in Direction, for the whole window.
	Cuts      Target
	Direction Direction
	// Peers is the other end of the links that the fault cuts or repairs. Empty means the default
	// of [Partition] or [Recovery].
	Peers Target
	// AroundLeader means that the links which the fault cuts depend on which server leads.
	AroundLeader bool
	// Duplicates means that messages may arrive twice.
	Duplicates bool
	// DrawsMessages means that the fault may lose, delay or repeat some messages at random. Shrinking
	// tries to replace it by a few faults of the type [OneMessage].
	DrawsMessages bool
	// NamesMessage means that the fault affects a single message, which a run with another seed may not have.
	NamesMessage bool
	// ByType means that the fault selects messages by its field Types. Package lab translates that
	// field to the message types of the protocol under test.
	ByType bool

	// Heals selects the machines that no fault affects from now on.
	Heals Target
	// Repairs is the part in which the fault ends earlier faults.
	Repairs Part
	// Marker means that the fault only marks a place in a schedule.
	Marker bool

	// Successor selects the server to which an administrator asks to transfer the leadership.
	Successor Target
	// Members names the servers that an administrator asks to make the members.
	Members Target

	// Does is what the clients in Doer are told to do, see [Action].
	Does string
	Doer Target

	// OnlyPrograms means that the fault affects only the programs of package programs. OnlyHandlers means
	// that it needs what these don't have, such as numbered timers.
	OnlyPrograms, OnlyHandlers bool
}

// TraitsOf returns the traits of a fault. A type from another package, which embeds a fault of this
// one, has none unless it declares them with the method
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
