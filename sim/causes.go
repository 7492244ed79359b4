package sim

import (
	"time"

	"quorumlab/node"
)

// causeObserver is an observer that receives details that trace events omit, such as when a timer
// was set, when a sync started, and how long an event was queued. These details identify the cause
// of each handler call. They are not included in the fingerprint.
type causeObserver interface {
	Observer
	// TimerSet and SyncBegun are called from within the handler call that sets the timer or starts
	// the sync.
	TimerSet(id node.ID, timer node.Timer, after time.Duration)
	SyncBegun(id node.ID, sync node.Sync)
	// SyncEnded and Dequeued are called just before the event that triggers a handler call.
	// Dequeued reports the time at which that event entered the inbox.
	SyncEnded(id node.ID, sync node.Sync)
	Dequeued(id node.ID, since time.Duration)
	// Transmitted reports the interval during which the most recently sent message occupies a
	// bandwidth-limited link.
	Transmitted(from, until time.Duration)
	// Worked is called when the CPU time of a machine's last handler call has elapsed. Resumed is
	// called when a paused machine resumes.
	Worked(id node.ID)
	Resumed(id node.ID)
}
