package rsm

import (
	"fmt"

	"quorumlab/node"
)

// ClientID identifies a client's session. Zero means none: protocols use it for their
// own log entries, such as no-ops.
type ClientID uint64

// Request asks the service to apply a command exactly once. A retry repeats it
// unchanged.
type Request struct {
	Client   ClientID // the session
	Sequence uint64   // 1, 2, 3, ... within the session
	Command  []byte   // for the state machine; immutable
	// ReadOnly means that the command changes nothing, so the protocol may answer it
	// without the log. It has no meaning inside a log.
	ReadOnly bool
}

// RequestOverhead is the length of a request on the wire without its command.
const RequestOverhead = 24

// Size implements node.Sizer.
func (r Request) Size() int { return RequestOverhead + len(r.Command) }

func (r Request) String() string {
	kind := ""
	if r.ReadOnly {
		kind = " read-only"
	}
	return fmt.Sprintf("Request(client=%d sequence=%d%s, %d bytes)", r.Client, r.Sequence, kind, len(r.Command))
}

// Status is the result of a request.
type Status uint8

const (
	// OK: the command was applied, and Result is the answer of the state machine.
	OK Status = iota
	// NotLeader: this server did not accept the request, but another may. The command
	// may still be applied, because an earlier copy of the request, or one made by the
	// network, can still arrive.
	NotLeader
	// Refused: the command was not applied and never will be, whichever server is
	// asked.
	Refused
)

func (s Status) String() string {
	switch s {
	case OK:
		return "ok"
	case NotLeader:
		return "not leader"
	case Refused:
		return "refused"
	}
	return fmt.Sprintf("Status(%d)", uint8(s))
}

// Reply answers the request with the same client and sequence number.
type Reply struct {
	Client   ClientID
	Sequence uint64
	Status   Status
	Leader   node.ID // with NotLeader: the server to ask, or zero if unknown
	Result   []byte  // with OK: the answer of the state machine; with Refused: the reason as text; immutable
}

// Size implements node.Sizer.
func (r Reply) Size() int { return 32 + len(r.Result) }

func (r Reply) String() string {
	return fmt.Sprintf("Reply(client=%d sequence=%d %v leader=%d, %d bytes)",
		r.Client, r.Sequence, r.Status, r.Leader, len(r.Result))
}

// Explain implements node.Explainer.
func (r Reply) Explain() string {
	switch {
	case r.Status == OK:
		return "the answer"
	case r.Status == Refused:
		return "a refusal"
	case r.Leader == 0:
		return `the answer "no leader"`
	}
	return fmt.Sprintf("a redirect to S%d", r.Leader)
}

// Refuses implements node.Refuser. A redirect is a refusal too.
func (r Reply) Refuses() bool { return r.Status != OK }
