package lab

import (
	"quorumlab/lab/internal/builtin"
	"quorumlab/rsm"
)

// Some rules differ for our own protocols and workloads. A user may copy one, and then rename it or replace its
// parts. So what counts is whether the parts are still ours, and never the name.

// builtInProtocol marks a protocol as ours.
func builtInProtocol(p Protocol) Protocol {
	p.original = new(p)
	return p
}

// is reports whether the protocol runs the servers of one of ours.
func (p Protocol) is(ours Protocol) bool { return p.isBuiltIn() && p.original == ours.original }

// markedAs marks a workload as ours.
func markedAs(kind builtin.Kind, w Workload) Workload {
	builtin.Set(&w, builtin.Origin{Kind: kind, Parts: &workloadParts{w.Machine, w.Client}})
	return w
}

// workloadParts are those that a workload had when it was marked.
type workloadParts struct {
	machine func() rsm.StateMachine
	client  func() Operations
}
