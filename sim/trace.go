package sim

import (
	"fmt"
	"time"

	"quorumlab/node"
)

// Kind is the kind of an Event.
type Kind uint8

const (
	Sent       Kind = iota + 1 // Machine sent Message to Peer
	Delivered                  // Machine received Message from Peer
	Dropped                    // Message from Machine to Peer was lost because of Reason
	Expired                    // Timer expired on Machine
	Synced                     // a sync completed on Machine, with Err
	Started                    // Machine booted
	Crashed                    // Machine lost its memory and its unsynced data
	Exited                     // the process on Machine exited, with Err
	Noted                      // Machine's handler noted Note
	FaultBegan                 // Note is the fault
	FaultEnded                 // Note is the fault
)

var kindNames = [...]string{"", "sent", "delivered", "dropped", "expired", "synced", "started",
	"crashed", "exited", "noted", "fault began", "fault ended"}

func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return fmt.Sprintf("Kind(%d)", uint8(k))
}

// Event is one event of the trace. Fields that don't apply to its kind are zero.
type Event struct {
	Number    uint64 // 1, 2, 3, ... within the run
	At        time.Duration
	Kind      Kind
	Machine   node.ID
	Peer      node.ID
	Message   node.Message
	MessageID uint64 // the same for all events of a message and its duplicates
	Duplicate bool   // for Delivered: whether this is the network's copy
	Reason    Reason // for Dropped
	Timer     node.Timer
	TimerName string // for Expired: the name that the handler gives the timer, if it does
	Err       error
	Note      any
}

func (e *Event) String() string {
	at := fmt.Sprintf("%12.6fs ", e.At.Seconds())
	if e.Kind == FaultBegan || e.Kind == FaultEnded {
		return fmt.Sprintf("%s%v: %v", at, e.Kind, e.Note)
	}
	return at + Name(e.Machine) + " " + e.action("  ")
}

// action describes an event without its time and machine. The gap comes before a message.
func (e *Event) action(gap string) string {
	switch e.Kind {
	case Sent:
		return "→ " + Name(e.Peer) + gap + describe(e.Message)
	case Delivered:
		return "← " + Name(e.Peer) + gap + describe(e.Message)
	case Dropped:
		return fmt.Sprintf("✗ %s%s%s (%v)", Name(e.Peer), gap, describe(e.Message), e.Reason)
	case Expired:
		return fmt.Sprintf("timer %d expired", e.Timer)
	case Noted:
		return fmt.Sprint(e.Note)
	}
	if e.Err != nil {
		return fmt.Sprintf("%v: %v", e.Kind, e.Err)
	}
	return e.Kind.String()
}

// describe returns the text of a message, or its type and fields if it has no String
// method.
func describe(m node.Message) string {
	if s, ok := m.(fmt.Stringer); ok {
		return s.String()
	}
	return fmt.Sprintf("%T%+v", m, m)
}

// Reason tells why a message was dropped.
type Reason uint8

const (
	Loss        Reason = iota + 1 // the network lost it
	Cut                           // the link was cut when the message was sent or would have arrived
	MachineDown                   // the receiver was down
	Corrupt                       // it arrived damaged, according to its checksum
	Filtered                      // a fault that selects messages, such as Filter, dropped it
	Overflow                      // too many messages were waiting on a link with limited bandwidth
)

var reasonNames = [...]string{"", "loss", "cut", "machine down", "corrupt", "filtered", "overflow"}

func (r Reason) String() string {
	if int(r) < len(reasonNames) {
		return reasonNames[r]
	}
	return fmt.Sprintf("Reason(%d)", uint8(r))
}

// Observer receives every event of a run as it happens. The event is valid only during
// the call. An observer has no effect on the run.
type Observer interface {
	Observe(e *Event)
}

// ObserverFunc turns a function into an Observer.
type ObserverFunc func(e *Event)

// Observe implements Observer.
func (f ObserverFunc) Observe(e *Event) { f(e) }
