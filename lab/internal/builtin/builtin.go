// Package builtin lets package lab recognise its built-in workloads without exposing a field that
// users could read or set.
package builtin

// Kind identifies the state machine of a built-in workload. The zero value indicates a user-defined
// workload.
type Kind uint8

// Kinds of built-in workload.
const (
	KeyValue Kind = iota + 1
	Counter
	Transactions
)

// Origin describes a built-in workload as package lab originally created it.
type Origin struct {
	Kind  Kind
	Parts any // pointer to the workload's original functions
}

// Mark is embedded in a workload to store its Origin.
type Mark struct{ origin Origin }

func (m *Mark) mark() *Mark { return m }

// Marked is implemented by pointers to structs that embed a Mark.
type Marked interface{ mark() *Mark }

// Set records the origin of a workload.
func Set(w Marked, o Origin) { w.mark().origin = o }

// Of returns the origin of a workload.
func Of(w Marked) Origin { return w.mark().origin }
