package sim

import (
	"fmt"
	"time"

	"quorumlab/node"
)

// perfettoEvent is an event in the Trace Event Format. Both ends of a span or arrow must have the
// same name, category and ID.
type perfettoEvent struct {
	Name     string              `json:"name,omitempty"`
	Category string              `json:"cat,omitempty"`
	Phase    perfettoPhase       `json:"ph"`
	At       microseconds        `json:"ts"`
	Process  node.ID             `json:"pid"`
	Thread   node.ID             `json:"tid"`
	ID       uint64              `json:"id,omitempty"` // identifies a message or span
	Binding  string              `json:"bp,omitempty"` // selects the slice to which an arrow binds
	Scope    string              `json:"s,omitempty"`  // scope of an instant event
	Args     *perfettoParameters `json:"args,omitempty"`
}

type perfettoParameters struct {
	Name      string  `json:"name,omitempty"`
	SortIndex node.ID `json:"sort_index,omitempty"`
	Number    uint64  `json:"number,omitempty"`
	MessageID uint64  `json:"messageId,omitempty"`
	Fault     string  `json:"fault,omitempty"`
}

// perfettoPhase is the event type, which the Trace Event Format calls a phase.
type perfettoPhase string

const (
	phaseMetadata   perfettoPhase = "M"
	phaseInstant    perfettoPhase = "i"
	phaseSliceBegin perfettoPhase = "B" // slices on the same thread must be properly nested
	phaseSliceEnd   perfettoPhase = "E"
	phaseSpanBegin  perfettoPhase = "b" // spans may overlap freely
	phaseSpanEnd    perfettoPhase = "e"
	phaseArrowBegin perfettoPhase = "s"
	phaseArrowEnd   perfettoPhase = "f"
)

const (
	bindToEnclosing = "e" // Binding value that selects the enclosing slice rather than the next one
	scopeProcess    = "p" // Scope value for an instant event that applies to the whole process
)

// microseconds is a duration that is encoded as microseconds with three decimal places, as the
// Trace Event Format expects.
type microseconds time.Duration

// MarshalJSON implements json.Marshaler. It is exact to the nanosecond.
func (m microseconds) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, "%d.%03d", m/1000, m%1000), nil
}
