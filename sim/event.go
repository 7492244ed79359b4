package sim

import "quorumlab/node"

// event is something that will happen: a handler call or an action of the simulator.
// The kind determines which fields are used.
type event struct {
	at          int64  // virtual time
	order       uint64 // among simultaneous events
	kind        eventKind
	timer       node.Timer   // expiry
	duplicate   bool         // arrival
	corrupt     bool         // arrival
	incarnation uint32       // expiry: generation of the timer; arrival: the message's seal in strict mode; others: of the machine
	machine     *machine     // the machine to which it happens; not for arrivals
	link        *link        // arrival
	number      uint64       // arrival: the message's number; syncDone, workDone: the generation; a finished sync: its number
	message     node.Message // arrival; syncDone: the error, or nil; script: the function
}

// before reports whether an event happens before another one.
func (e *event) before(other *event) bool {
	return e.at < other.at || e.at == other.at && e.order < other.order
}

// schedule adds an event of the machine's current process. It returns the event in the queue, which is
// faster than copying one into it.
func (m *machine) schedule(at int64, kind eventKind) *event {
	q := &m.world.queue
	q.ensureFreeSlot()
	slot, e := q.reserve()
	e.kind = kind
	e.machine = m
	e.incarnation = m.incarnation
	q.enqueue(m.world.now, at, slot)
	return e
}

type eventKind uint8

const (
	arrival  eventKind = iota // a message reaches its machine
	expiry                    // a timer's pending event is due
	syncDone                  // the disk has finished a sync
	workDone                  // the CPU time of the last call is over
	bootDone                  // the machine has read its disk and starts its handler
	script                    // a function of the script runs
)
