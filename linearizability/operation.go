package linearizability

import (
	"fmt"
	"strconv"
)

// History is a list of operations, in any order.
type History []Operation

// Operation is one operation as its client saw it.
type Operation struct {
	// Client is the number of the client, 0 or more. A client has only one operation in
	// progress at a time, except that it may continue after an operation without an
	// answer.
	Client int
	// Key identifies the object, in models with several objects. Otherwise it is empty.
	Key string
	// Input is the request.
	Input Input
	// Output is the answer. Its type depends on the input, see there. It is ignored
	// unless the outcome is OutcomeOK.
	Output any
	// Call and Return are the times when the client called and when it learned the
	// outcome. Return must not be before Call; it is ignored with OutcomeUnknown.
	Call, Return int64
	Outcome      Outcome
}

// Outcome is what a client knows about the result of its operation. The zero Outcome is
// invalid, so that it can't be forgotten.
type Outcome uint8

const (
	// OutcomeOK: the operation happened between Call and Return, and the client got the
	// answer.
	OutcomeOK Outcome = iota + 1
	// OutcomeFailed: the operation did not happen and never will.
	OutcomeFailed
	// OutcomeUnknown: the operation happened at some time after Call, will happen, or
	// will never happen. Use it for timeouts and lost connections.
	OutcomeUnknown
)

// String returns the name that is used in history files.
func (o Outcome) String() string {
	switch o {
	case OutcomeOK:
		return "ok"
	case OutcomeFailed:
		return "failed"
	case OutcomeUnknown:
		return "unknown"
	}
	return fmt.Sprintf("Outcome(%d)", uint8(o))
}

// Input is the request of an operation: one of the types in this package, as a plain
// value that can be compared with ==.
type Input interface {
	// String returns the input for people to read.
	String() string
	// op returns the name that is used in history files.
	op() string
}

// Read returns the current value. For a register or key it is a string, an int64 or, if
// there is no value, nil. For a counter it is an int64.
type Read struct{}

// Write sets the value of a register or key to a string or an int64, or removes it if
// Value is nil. It has no answer: Output is nil.
type Write struct{ Value any }

// CompareAndSwap sets the value of a register or key to New if it is Old. Both are
// strings, int64 or, for no value, nil. The answer is a bool: whether the value was
// Old.
type CompareAndSwap struct{ Old, New any }

// Append adds a text to the end of that of a key. The answer is a string, the text before,
// or nil if the service only acknowledges.
type Append struct{ Value string }

// Add adds Delta to a counter. The answer is an int64, the value before, or nil if the
// service only acknowledges.
type Add struct{ Delta int64 }

// Enqueue adds a value to the end of a queue. It has no answer: Output is nil.
type Enqueue struct{ Value string }

// Dequeue removes the first value of a queue. The answer is a string, or nil if the
// queue was empty.
type Dequeue struct{}

// Send adds a value to the end of a log. The answer is an int64, its offset, which is
// the number of values before it. It is nil if the service only acknowledges.
type Send struct{ Value string }

// Poll reads the value at an offset of a log, 0 or more. The answer is a string, or nil
// if the log is not that long.
type Poll struct{ Offset int64 }

// Consume reads the next records of a log, wherever the consumer is. The answer is of
// type [Records]: offsets with their values.
type Consume struct{}

// Receive takes the first value of a leased queue that no consumer holds. The answer is
// a string, or nil if there is none. The consumer holds the value until it is
// acknowledged or the lease expires.
type Receive struct{}

// Acknowledge removes a held value from a leased queue. The answer is a bool: whether a
// consumer held the value.
type Acknowledge struct{ Value string }

// Expire ends the lease of a value, which returns to its old place. The answer is a
// bool: whether a consumer held the value. Clients aren't told when a lease expires.
// Histories therefore contain Expire with OutcomeUnknown, and with the earliest time of
// expiry as its call.
type Expire struct{ Value string }

// Insert adds a value to a set. The answer is a bool: whether it was new. It is nil if
// the service only acknowledges.
type Insert struct{ Value string }

// Remove removes a value from a set. The answer is a bool: whether it was there.
type Remove struct{ Value string }

// Contains checks whether a value is in a set. The answer is a bool.
type Contains struct{ Value string }

// Acquire takes a lock if it is free. The answer is a bool: whether Owner got the lock.
type Acquire struct{ Owner string }

// Release releases a lock. The answer is a bool: whether Owner held it.
type Release struct{ Owner string }

func (Read) op() string           { return "read" }
func (Write) op() string          { return "write" }
func (CompareAndSwap) op() string { return "cas" }
func (Append) op() string         { return "append" }
func (Add) op() string            { return "add" }
func (Enqueue) op() string        { return "enqueue" }
func (Dequeue) op() string        { return "dequeue" }
func (Send) op() string           { return "send" }
func (Poll) op() string           { return "poll" }
func (Consume) op() string        { return "poll" }
func (Receive) op() string        { return "receive" }
func (Acknowledge) op() string    { return "acknowledge" }
func (Expire) op() string         { return "expire" }
func (Insert) op() string         { return "insert" }
func (Remove) op() string         { return "remove" }
func (Contains) op() string       { return "contains" }
func (Acquire) op() string        { return "acquire" }
func (Release) op() string        { return "release" }

func (Read) String() string { return "read()" }
func (w Write) String() string {
	if w.Value == nil {
		return "delete()"
	}
	return "write(" + formatValue(w.Value) + ")"
}
func (a Append) String() string {
	return "append(" + formatValue(a.Value) + ")"
}
func (a Add) String() string { return "add(" + strconv.FormatInt(a.Delta, 10) + ")" }
func (e Enqueue) String() string {
	return "enqueue(" + formatValue(e.Value) + ")"
}
func (Dequeue) String() string { return "dequeue()" }
func (s Send) String() string  { return "send(" + formatValue(s.Value) + ")" }
func (p Poll) String() string  { return "poll(" + strconv.FormatInt(p.Offset, 10) + ")" }
func (Consume) String() string { return "poll()" }
func (Receive) String() string { return "receive()" }
func (a Acknowledge) String() string {
	return "acknowledge(" + formatValue(a.Value) + ")"
}
func (e Expire) String() string   { return "expire(" + formatValue(e.Value) + ")" }
func (i Insert) String() string   { return "insert(" + formatValue(i.Value) + ")" }
func (r Remove) String() string   { return "remove(" + formatValue(r.Value) + ")" }
func (c Contains) String() string { return "contains(" + formatValue(c.Value) + ")" }
func (a Acquire) String() string  { return "acquire(" + formatValue(a.Owner) + ")" }
func (r Release) String() string  { return "release(" + formatValue(r.Owner) + ")" }
func (c CompareAndSwap) String() string {
	return "cas(" + formatValue(c.Old) + ", " + formatValue(c.New) + ")"
}

// String returns the operation on one line.
func (o Operation) String() string { return o.textFor(strconv.Itoa(o.Client)) }

// textFor describes the operation with a name of its client.
func (o *Operation) textFor(client string) string {
	key := ""
	if o.Key != "" {
		key = fmt.Sprintf(" key %q", o.Key)
	}
	return fmt.Sprintf("client %s%s: %v → %s", client, key, o.Input, o.Answer())
}

// Answer returns the client's result for people to read.
func (o *Operation) Answer() string {
	switch {
	case o.Outcome == OutcomeUnknown:
		return "?"
	case o.Outcome != OutcomeOK:
		return o.Outcome.String()
	}
	if o.isAckOnly() {
		return "ok"
	}
	return formatValue(o.Output)
}

// text returns the string of an input that consists only of a string.
func text(in Input) (text string, has bool) {
	switch in := in.(type) {
	case Append:
		return in.Value, true
	case Enqueue:
		return in.Value, true
	case Send:
		return in.Value, true
	case Acknowledge:
		return in.Value, true
	case Expire:
		return in.Value, true
	case Insert:
		return in.Value, true
	case Remove:
		return in.Value, true
	case Contains:
		return in.Value, true
	case Acquire:
		return in.Owner, true
	case Release:
		return in.Owner, true
	case Command:
		return in.Text, true
	}
	return "", false
}

// isAckOnly reports whether an operation is only acknowledged. Its answer can't be
// wrong.
func (o *Operation) isAckOnly() bool {
	switch o.Input.(type) {
	case Write, Enqueue:
		return true
	case Add, increment, Append, Send, Insert:
		return o.Output == nil
	}
	return false
}

// matchesOutput reports whether the model's answer agrees with the client's.
func (o *Operation) matchesOutput(answer any) bool {
	return answer == o.Output || o.Output == nil && o.isAckOnly()
}

// formatValue formats a value as in history files.
func formatValue(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case string:
		return strconv.Quote(v)
	}
	return fmt.Sprint(v)
}
