// Package disk gives the servers of the exercises a disk that is easy to use.
//
// A server must not answer before its disk holds what the answer promises. Here, Send waits
// for the disk by itself: a message leaves when everything that was saved before it is on the
// disk. So save first, and then send.
//
// It is an [rsm.Journal] with a single record. Outside the exercises, use that.
package disk

import (
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Env is the environment of a server. It sends messages, sets timers, draws random numbers,
// and saves.
type Env struct {
	node.Env
	journal *rsm.Journal // nil until the first Load or Save
	saved   []byte
}

// grader is an environment that checks what was saved before a message was sent.
type grader interface {
	Sending(to node.ID, m node.Message)
	Saving()
}

// Send implements node.Env.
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

// Synced sends what has waited for a sync. If the sync has failed, the process ends.
func (e *Env) Synced(sync node.Sync, err error) {
	e.open()
	e.journal.Synced(sync, err)
}

// Save replaces what was saved before.
func (e *Env) Save(state []byte) {
	e.open()
	if g, ok := e.Env.(grader); ok {
		g.Saving()
	}
	e.saved = append(e.saved[:0], state...)
	e.journal.Replace(state)
}

// Load returns what was saved last, or nil.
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
