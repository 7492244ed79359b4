// Package builtin lets package lab recognise its own workloads, without a field that users could see or set.
package builtin

// Kind is the state machine of a built-in workload. Zero means that the workload is a user's.
type Kind uint8

// The kinds.
const (
	KeyValue Kind = iota + 1
	Counter
	Transactions
)

// Origin describes a workload as the lab has made it.
type Origin struct {
	Kind  Kind
	Parts any // a pointer to its functions
}

// Mark is embedded in a workload.
type Mark struct{ origin Origin }

func (m *Mark) mark() *Mark { return m }

// Marked is a pointer to a struct that embeds a Mark.
type Marked interface{ mark() *Mark }

// Set records the origin of a workload.
func Set(w Marked, o Origin) { w.mark().origin = o }

// Of returns the origin of a workload.
func Of(w Marked) Origin { return w.mark().origin }
