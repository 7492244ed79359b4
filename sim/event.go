package sim

import "quorumlab/node"

// event is a scheduled handler call or simulator action. Its kind determines which of the other
// fields are used.
type event struct {
	at        int64  // virtual time
	order     uint64 // breaks ties between simultaneous events
	kind      eventKind
	timer     node.Timer // expiry events only
	duplicate bool       // arrival events only
	corrupt   bool       // arrival events only
	// incarnation lets the simulator detect a stale event or a modified message. It holds the
	// timer's generation for a timer expiry, the message's hash for an arrival in strict mode, and
	// otherwise the number of times that the machine has crashed or exited.
	incarnation uint32
	machine     *machine // the affected machine; unused for arrivals
	link        *link    // arrival events only
	// number is the message ID for an arrival. For the completion of a sync or of a handler call's
	// CPU time, it is a generation number that identifies superseded events. Once a sync has
	// completed, it is the sync's number.
	number uint64
	// message is the message for an arrival, the error (or nil) for syncDone, and the function for
	// a script event.
	message node.Message
}

// before reports whether e is ordered before other.
func (e *event) before(other *event) bool {
	return e.at < other.at || e.at == other.at && e.order < other.order
}

// schedule adds an event for the machine's current incarnation. It returns a pointer into the queue
// for the caller to fill in, which is faster than copying a complete event.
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
	workDone                  // the CPU time of the last handler call has elapsed
	bootDone                  // the machine has read its disk and can start its handler
	script                    // a function passed to World.At is due
)
