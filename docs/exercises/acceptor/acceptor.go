// Package acceptor is an exercise in which you complete two methods of a single-decree Paxos
// acceptor. See README.md for instructions.
package acceptor

//lint:file-ignore U1000 what the gaps will use

import (
	"fmt"
	"strconv"
	"strings"

	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// Acceptor implements the acceptor role of single-decree Paxos.
type Acceptor struct {
	env node.Env
	log *wal.Log

	promised synod.Number   // proposals with a lower number must be rejected
	accepted synod.Proposal // highest-numbered proposal accepted so far
}

// New returns an acceptor that has not promised or accepted anything.
func New(env node.Env, _ synod.Config) node.Handler { return &Acceptor{env: env} }

// receivePrepare implements phase 1b. Reply with one of the following messages, using either
// a.sendWhenDurable or a.send:
//
//	synod.Promise{Number: ..., Accepted: ...}
//	synod.Nack{Number: ..., Promised: ...}
func (a *Acceptor) receivePrepare(from node.ID, m synod.Prepare) {
	// GAP 1
}

// receiveAccept implements phase 2b. Reply with one of the following messages, using either
// a.sendWhenDurable or a.send:
//
//	synod.Accepted{Proposal: ...}
//	synod.Nack{Number: ..., Promised: ...}
func (a *Acceptor) receiveAccept(from node.ID, m synod.Accept) {
	// GAP 2
}

// send sends a message immediately, without waiting for the disk.
func (a *Acceptor) send(to node.ID, m node.Message) { a.env.Send(to, m) }

// sendWhenDurable sends a message after all earlier calls to persist have become durable.
func (a *Acceptor) sendWhenDurable(to node.ID, m node.Message) { a.log.Send(to, m) }

// persist writes the promised number and the accepted proposal to disk. After a crash, the saved
// values are passed to restore.
func (a *Acceptor) persist(promised synod.Number, accepted synod.Proposal) {
	record := fmt.Sprintf("%d %d %s", promised, accepted.Number, accepted.Value)
	if err := a.log.Append([]byte(record)); err != nil {
		a.env.Exit(err)
	}
}

// restore recovers the acceptor's state at boot. It is called once for each persisted record that
// survived on disk, oldest first.
func (a *Acceptor) restore(promised synod.Number, accepted synod.Proposal) {
	a.promised, a.accepted = promised, accepted
}

// You do not need to change anything below this line.

// Start implements node.Handler.
func (a *Acceptor) Start() {
	log, records, err := wal.Open(a.env, "acceptor")
	if err != nil {
		a.env.Exit(err)
		return
	}
	a.log = log
	for _, record := range records {
		fields := strings.SplitN(string(record), " ", 3)
		promised, _ := strconv.ParseUint(fields[0], 10, 64)
		number, _ := strconv.ParseUint(fields[1], 10, 64)
		a.restore(synod.Number(promised), synod.Proposal{Number: synod.Number(number), Value: synod.Value(fields[2])})
	}
	a.log.Flush()
}

// Receive implements node.Handler.
func (a *Acceptor) Receive(from node.ID, m node.Message) {
	switch m := m.(type) {
	case synod.Prepare:
		a.receivePrepare(from, m)
	case synod.Accept:
		a.receiveAccept(from, m)
	}
	a.log.Flush()
}

// Timeout implements node.Handler.
func (a *Acceptor) Timeout(node.Timer) {}

// Synced implements node.Handler.
func (a *Acceptor) Synced(s node.Sync, err error) {
	if err := a.log.Synced(s, err); err != nil {
		a.env.Exit(err)
	}
}
