package rsm

import (
	"fmt"
	"maps"
	"slices"

	"quorumlab/node"
)

// Executor is the part of a replica that serves clients. It remembers which clients
// wait for an answer, applies committed requests, and sends the answers. It is the same
// for every protocol; protocols differ only in how they commit a request.
type Executor struct {
	env      node.Env
	sessions *Sessions
	stamper  Stamper // nil if the state machine doesn't use time
	waiting  map[ClientID]*waiter
	inFlight int    // number of waiters with an outstanding request
	term     uint64 // of the last Submit
}

// waiter is the address for the answer to a client's outstanding request. It is reused
// for the client's next request.
type waiter struct {
	sequence uint64 // of the request; zero if none is outstanding
	address  node.ID
}

// NewExecutor returns the executor of a replica with the given new state machine.
func NewExecutor(env node.Env, machine StateMachine) *Executor {
	stamper, _ := machine.(Stamper)
	return &Executor{
		env:      env,
		sessions: NewSessions(machine),
		stamper:  stamper,
		waiting:  make(map[ClientID]*waiter),
	}
}

// Submit gives the executor a client's request at the leader of a term. If the request is new, Submit returns it as it
// must appear in the log, and the caller adds it there. Otherwise the executor answers the client, now or later.
//
// The executor learns of a new term only from this call. It then forgets the clients that wait since an
// earlier term, because another leader may have removed their requests from the log. Their next try is new again.
//
// Submit is Admit followed by Stamp. A protocol without terms passes the same number each time.
func (e *Executor) Submit(from node.ID, r Request, term uint64) (entry Request, isNew bool) {
	if term != e.term {
		e.term = term
		e.forgetWaiters()
	}
	if !e.Admit(from, r) {
		return Request{}, false
	}
	return e.Stamp(r, term), true
}

// Admit is the first half of Submit, for a protocol that stamps its requests later. Such a protocol
// must call Abandon when it stops leading.
//
// Admit accepts a client's request at the leader and reports whether it must be added
// to the log. If the request has already been applied, Admit sends the answer. If it is
// already in progress, the answer will go to the sender of the newest copy. A request
// without a session is refused, because its copies could not be recognised.
func (e *Executor) Admit(from node.ID, r Request) bool {
	if r.Client == 0 || r.Sequence == 0 {
		e.env.Send(from, Reply{Client: r.Client, Sequence: r.Sequence, Status: Refused})
		return false
	}
	newest := e.sessions.newest[r.Client]
	if reply, ok := newest.reply(r); ok {
		e.env.Send(from, reply)
		return false
	}
	if newest.stale(r) {
		return false // the client already has an answer to a later request
	}
	w := e.waiting[r.Client]
	if w == nil {
		w = new(waiter)
		e.waiting[r.Client] = w
	}
	before := w.sequence
	if before > r.Sequence {
		return false // an old copy: a later request of the client is in progress
	}
	if before == 0 {
		e.inFlight++
	}
	*w = waiter{sequence: r.Sequence, address: from}
	return before != r.Sequence
}

// Stamp returns an admitted request as it must appear in the log. If the state machine
// is a Stamper, Stamp adds the term in which this server leads and the time of its
// clock. A server must not stamp requests while it is still a candidate, because
// another server may lead at that time. Requests without a client are unchanged.
func (e *Executor) Stamp(r Request, term uint64) Request {
	if e.stamper != nil && r.Client != 0 {
		r.Command = e.stamper.Stamp(r.Command, term, e.env.Now())
	}
	return r
}

// Apply applies a committed request. If the client waits for an answer from this
// server, Apply sends it. Requests without a client (no-ops) change nothing.
func (e *Executor) Apply(r Request) {
	if r.Client == 0 {
		return
	}
	newest := e.sessions.apply(r)
	if e.inFlight == 0 {
		return // most replicas are followers without waiting clients
	}
	if w := e.waiting[r.Client]; w != nil && w.sequence == r.Sequence {
		if reply, ok := newest.reply(r); ok {
			w.sequence = 0
			e.inFlight--
			e.env.Send(w.address, reply)
		}
	}
}

// Read answers a read-only request from the current state. The protocol must make sure
// that this state is recent enough.
func (e *Executor) Read(from node.ID, r Request) { e.env.Send(from, e.sessions.Read(r)) }

// Redirect tells the client to send its request to the leader.
func (e *Executor) Redirect(from node.ID, r Request, leader node.ID) {
	e.env.Send(from, Reply{Client: r.Client, Sequence: r.Sequence, Status: NotLeader, Leader: leader})
}

// TooLong reports whether a request's command has more bytes than the limit. If so, it
// refuses the request.
func (e *Executor) TooLong(from node.ID, r Request, limit int) bool {
	if len(r.Command) <= limit {
		return false
	}
	why := fmt.Appendf(nil, "a command may have %d bytes: this one has %d", limit, len(r.Command))
	e.env.Send(from, Reply{Client: r.Client, Sequence: r.Sequence, Status: Refused, Result: why})
	return true
}

// Abandon is called when this server stops leading. It tells all waiting clients to ask
// the new leader. Their requests may still be applied. With Submit, this call is optional:
// it only saves the clients the wait for their next try.
func (e *Executor) Abandon(leader node.ID) {
	for _, client := range slices.Sorted(maps.Keys(e.waiting)) {
		if w := e.waiting[client]; w.sequence > 0 {
			e.Redirect(w.address, Request{Client: client, Sequence: w.sequence}, leader)
		}
	}
	e.forgetWaiters()
}

func (e *Executor) forgetWaiters() {
	clear(e.waiting)
	e.inFlight = 0
}

// Snapshot returns the replicated state: the sessions and the state machine. Waiting
// clients are not part of it.
func (e *Executor) Snapshot() []byte { return e.sessions.Snapshot() }

// SnapshotPieces returns the same as Snapshot in pieces; see Sessions.SnapshotPieces.
func (e *Executor) SnapshotPieces() Pieces { return e.sessions.SnapshotPieces() }

// Restore replaces the replicated state with a snapshot. On an error, nothing changes.
func (e *Executor) Restore(snapshot []byte) error { return e.sessions.Restore(snapshot) }
