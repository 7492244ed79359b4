package node

// Violation is an error that describes a broken protocol invariant. Invariant checkers return a
// Violation, and a handler that detects an inconsistency in its own state panics with one. In both
// cases, the simulator reports the violation with the seed, the time and the machine.
type Violation struct {
	Invariant string // name used in the paper, such as "Election Safety"
	Detail    string // the servers, entries and values involved
}

func (v *Violation) Error() string { return v.Invariant + ": " + v.Detail }
