package lab

import (
	"quorumlab/lab/internal/builtin"
	"quorumlab/rsm"
)

// Some rules apply only to built-in protocols and workloads. Users can copy a built-in value and
// then rename it or replace its functions, so we identify built-in values by comparing their
// functions, never by name.

// builtInProtocol marks p as a built-in protocol.
func builtInProtocol(p Protocol) Protocol {
	p.original = new(p)
	return p
}

// is reports whether p runs the servers of the given built-in protocol.
func (p Protocol) is(ours Protocol) bool { return p.isBuiltIn() && p.original == ours.original }

// markedAs marks w as a built-in workload of the given kind.
func markedAs(kind builtin.Kind, w Workload) Workload {
	builtin.Set(&w, builtin.Origin{Kind: kind, Parts: &workloadParts{w.Machine, w.Client}})
	return w
}

// workloadParts stores the original functions of a built-in workload, so that we can detect when a
// user replaces them.
type workloadParts struct {
	machine func() rsm.StateMachine
	client  func() Operations
}
