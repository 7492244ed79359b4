package lab

import (
	"errors"
	"strings"

	"quorumlab/node"
)

// Only returns the scenario with a single invariant. A stricter invariant would otherwise end the
// run before this one breaks. A panic of the protocol still ends the run.
func (s Scenario) Only(invariant string) Scenario {
	s.only = invariant
	return s
}

// singleInvariant checks a single invariant.
type singleInvariant struct {
	all       Invariants
	invariant string
}

// Check implements Invariants.
func (o singleInvariant) Check(id node.ID, server node.Handler) error {
	return o.among(o.all.Check(id, server))
}

// CheckAll implements Invariants.
func (o singleInvariant) CheckAll() error { return o.among(o.all.CheckAll()) }

// among finds the invariant's violation in an error, which may join several.
func (o singleInvariant) among(err error) error {
	if several, ok := err.(interface{ Unwrap() []error }); ok {
		for _, e := range several.Unwrap() {
			if found := o.among(e); found != nil {
				return found
			}
		}
		return nil
	}
	if v, ok := errors.AsType[*node.Violation](err); ok && !strings.EqualFold(v.Invariant, o.invariant) {
		return nil
	}
	return err
}

// OutsideOnly returns the scenario without invariants. A run then goes on until clients see what
// is wrong, or service doesn't resume.
func (s Scenario) OutsideOnly() Scenario {
	s.outsideOnly = true
	return s
}
