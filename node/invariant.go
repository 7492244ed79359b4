package node

// Invariant is the human-readable description of a property that a protocol must always satisfy.
type Invariant struct {
	Name string `json:"name"` // matches Violation.Invariant
	Text string `json:"text"` // the property, stated in one sentence
}

// InvariantLister is implemented by checkers that list the invariants that they check.
type InvariantLister interface{ Invariants() []Invariant }
