package sim

import (
	"slices"
	"time"

	"quorumlab/node"
)

// Suppress exists for Quorumlab's test harness. It makes the given faults do nothing when they
// begin. It must be called after they have been injected. A suppressed fault keeps its place in the
// event queue and still selects its targets, so that a [HitBy] reference to it selects the same
// servers as before.
func (w *World) Suppress(faults Schedule) {
	for _, a := range w.planned {
		a.suppressed = slices.ContainsFunc(faults, a.is)
	}
}

// beginSuppressed resolves the targets of a suppressed fault, without applying the fault to them.
func (w *World) beginSuppressed(a *activeFault, s *stream) {
	w.begun = append(w.begun, a)
	w.beginning = &a.tally
	w.unresolved = a.claims
	for _, t := range TargetsOf(w.locate(a.fault)) {
		w.resolve(t, s)
	}
	w.unresolved = nil
	w.beginning = nil
}

// HashBehaviour exists for Quorumlab's test harness. It starts hashing everything that machines
// observe or cause from the given time on, and returns a function that reports the current hash.
// Unlike [World.Fingerprint], the hash covers the contents of messages and of the files that
// machines read. It omits dropped messages and the beginning and end of faults, which no machine
// can observe.
func (w *World) HashBehaviour(from time.Duration) (sum func() uint64) {
	var hash fingerprint
	w.fileRead = func(id node.ID, data []byte) {
		var contents contentHash
		contents.addBytes(data)
		hash.mix(w.now, uint64(id), contents.sum)
	}
	w.Observe(ObserverFunc(func(e *Event) {
		if e.At < from {
			return
		}
		var detail uint64
		switch {
		case e.Kind == Sent:
			detail = uint64(w.seal(e.Message))
		case e.Kind == Delivered:
			detail = e.MessageID
		case e.Kind == Expired:
			detail = uint64(e.Timer)
		case e.Err != nil:
			detail = 1
		}
		hash.mix(int64(e.At), subject(e.Kind, e.Machine, e.Peer), detail)
	}), Sent, Delivered, Expired, Synced, Started, Crashed, Exited, Noted)
	return func() uint64 { return uint64(hash) }
}
