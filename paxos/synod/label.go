package synod

import "fmt"

// Label returns the proposal number, for display in diagrams.
func (m Prepare) Label(func([]byte) string) string { return fmt.Sprint(m.Number) }

// Label returns the proposal number and the reported proposal, for display in diagrams.
func (m Promise) Label(func([]byte) string) string {
	if m.Accepted.Number == 0 {
		return fmt.Sprint(m.Number)
	}
	return fmt.Sprintf("%v (%v)", m.Number, m.Accepted)
}

// Label returns the proposal's number and value, for display in diagrams.
func (m Accept) Label(func([]byte) string) string { return fmt.Sprint(m.Proposal) }

// Label returns the proposal's number and value, for display in diagrams.
func (m Accepted) Label(func([]byte) string) string { return fmt.Sprint(m.Proposal) }

// Label returns the rejected and promised proposal numbers, for display in diagrams.
func (m Nack) Label(func([]byte) string) string { return fmt.Sprintf("%v < %v", m.Number, m.Promised) }
