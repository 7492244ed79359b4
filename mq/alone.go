package mq

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// Alone is an unreplicated queue server that keeps all of its state in memory. It is fast, but a
// crash loses everything, including confirmed messages.
type Alone struct {
	executor *rsm.Executor
}

// NewAlone returns an unreplicated server that runs machine, which must be in its initial state.
func NewAlone(env node.Env, machine rsm.StateMachine) *Alone {
	return &Alone{executor: rsm.NewExecutor(env, machine)}
}

// Start implements node.Handler.
func (a *Alone) Start() {}

// Receive implements node.Handler.
func (a *Alone) Receive(from node.ID, m node.Message) {
	if r, ok := m.(rsm.Request); ok && a.executor.Admit(from, r) {
		a.executor.Apply(a.executor.Stamp(r, 1))
	}
}

// Timeout implements node.Handler.
func (a *Alone) Timeout(node.Timer) {}

// Synced implements node.Handler.
func (a *Alone) Synced(node.Sync, error) {}

// Leads implements node.Leader.
func (a *Alone) Leads() (term uint64, leads bool) { return 1, true }
