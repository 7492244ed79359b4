// Package disk provides simple persistent storage for the servers in the exercises.
//
// A server must not send a reply until the state on which the reply depends is durable. [Env.Send]
// enforces this automatically by holding each message until all earlier saves have been synced. A
// server therefore only needs to save its state before it sends.
//
// The storage is an [rsm.Journal] with a single record. Outside the exercises, use rsm.Journal
// directly.
package disk

import (
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Env is a server's environment. It extends node.Env, which sends messages, sets timers and
// generates random numbers, with methods to save and load persistent state.
type Env struct {
	node.Env
	journal *rsm.Journal // nil until the first call to Load or Save
	saved   []byte
}

// grader is implemented by the grader's environment, which checks that state is saved before the
// messages that depend on it are sent.
type grader interface {
	Sending(to node.ID, m node.Message)
	Saving()
}

// Send implements node.Env. It holds the message until all previously saved state is durable.
func (e *Env) Send(to node.ID, m node.Message) {
	if g, ok := e.Env.(grader); ok {
		g.Sending(to, m)
	}
	if e.journal == nil {
		e.Env.Send(to, m)
		return
	}
	e.journal.Send(to, m)
}

// Synced sends the messages that were waiting for the given sync. If the sync failed, the server
// exits.
func (e *Env) Synced(sync node.Sync, err error) {
	e.open()
	e.journal.Synced(sync, err)
}

// Save writes state to disk, replacing any previously saved state.
func (e *Env) Save(state []byte) {
	e.open()
	if g, ok := e.Env.(grader); ok {
		g.Saving()
	}
	e.saved = append(e.saved[:0], state...)
	e.journal.Replace(state)
}

// Load returns the most recently saved state, or nil if nothing has been saved.
func (e *Env) Load() []byte {
	e.open()
	return slices.Clone(e.saved)
}

func (e *Env) open() {
	if e.journal != nil {
		return
	}
	e.journal = rsm.NewJournal(e.Env)
	if records := e.journal.Load(); len(records) > 0 {
		e.saved = slices.Clone(records[0])
	}
}
