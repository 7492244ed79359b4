package sim

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"

	"quorumlab/node"
)

// TraceWriter is an observer that writes the trace as JSON Lines, with one object per event. Each
// object has the following fields, in this order:
//
//	number       position of the event in the run, starting at 1
//	atNs         virtual time in nanoseconds
//	kind         as returned by Kind.String: "sent", "fault began", ...
//	machine      "S1", "C1", ...; omitted for faults
//	peer         the machine at the other end of a message
//	messageId    shared by a message's "sent", "delivered" and "dropped" events
//	messageType  the Go type of the message
//	message      the message as text
//	duplicate    true for a duplicate created by the network
//	reason       why the message was dropped
//	timer        the number of the timer that expired
//	error        why a sync failed or a process exited
//	note         the handler's note, or the description of a fault
//
// Fields that don't apply are omitted. The same run always produces identical output, provided that
// its messages and notes format deterministically. For example, they must not print pointers.
type TraceWriter struct {
	buffer *bufio.Writer
	lines  *json.Encoder
	line   traceLine // reused to avoid allocations
}

// traceLine is the JSON representation of an event.
type traceLine struct {
	Number      uint64      `json:"number"`
	AtNs        int64       `json:"atNs"`
	Kind        string      `json:"kind"`
	Machine     string      `json:"machine,omitempty"`
	Peer        string      `json:"peer,omitempty"`
	MessageID   uint64      `json:"messageId,omitempty"`
	MessageType string      `json:"messageType,omitempty"`
	Message     string      `json:"message,omitempty"`
	Duplicate   bool        `json:"duplicate,omitempty"`
	Reason      string      `json:"reason,omitempty"`
	Timer       *node.Timer `json:"timer,omitempty"` // a pointer, because zero is a valid timer
	Error       string      `json:"error,omitempty"`
	Note        string      `json:"note,omitempty"`
}

// NewTraceWriter returns a TraceWriter that writes to w. The output is buffered, so call Flush
// after the run.
func NewTraceWriter(w io.Writer) *TraceWriter {
	buffer := bufio.NewWriter(w)
	return &TraceWriter{buffer: buffer, lines: newLineEncoder(buffer)}
}

// newLineEncoder returns an encoder that writes one JSON value per line. HTML escaping is disabled,
// because angle brackets are common in messages.
func newLineEncoder(w io.Writer) *json.Encoder {
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	return encoder
}

// Observe implements Observer. After a write error, it discards all further events, and Flush
// returns the error.
func (t *TraceWriter) Observe(e *Event) {
	t.line = traceLine{Number: e.Number, AtNs: e.At.Nanoseconds(), Kind: e.Kind.String(), Duplicate: e.Duplicate}
	if e.Machine != 0 {
		t.line.Machine = Name(e.Machine)
	}
	if e.MessageID != 0 {
		t.line.Peer = Name(e.Peer)
		t.line.MessageID = e.MessageID
		t.line.MessageType = fmt.Sprintf("%T", e.Message)
		t.line.Message = describe(e.Message)
	}
	if e.Reason != 0 {
		t.line.Reason = e.Reason.String()
	}
	if e.Kind == Expired {
		timer := e.Timer
		t.line.Timer = &timer
	}
	if e.Err != nil {
		t.line.Error = e.Err.Error()
	}
	if e.Note != nil {
		t.line.Note = fmt.Sprint(e.Note)
	}
	_ = t.lines.Encode(&t.line) // only a write can fail, and bufio.Writer retains that error for Flush
}

// Flush writes any buffered output, and returns the first error from the underlying writer, if any.
func (t *TraceWriter) Flush() error { return t.buffer.Flush() }
