package mq

import "fmt"

// Code tells why a command was refused. It is an error that works with errors.Is:
//
//	if errors.Is(err, mq.ErrLeaseExpired) { ... }
type Code uint8

// The codes. A refused command has changed nothing.
const (
	// ErrMalformed: the command or the answer cannot be decoded.
	ErrMalformed Code = iota + 1
	// ErrBadName: a name is empty, too long, or not UTF-8.
	ErrBadName
	// ErrBadOption: an option is out of its range.
	ErrBadOption
	// ErrMismatch: the name already exists with another type or other options.
	ErrMismatch
	// ErrUnknownQueue: there is no queue or log with this name.
	ErrUnknownQueue
	// ErrWrongType: the command is for queues, but the name belongs to a log, or vice
	// versa.
	ErrWrongType
	// ErrInUse: the queue receives the dead letters of another queue, or has consumers; or
	// the exchange has bindings.
	ErrInUse
	// ErrTooLarge: a message is longer than MaxMessageBytes.
	ErrTooLarge
	// ErrTooMany: there are more than MaxBatch messages or leases, or none.
	ErrTooMany
	// ErrQueueFull: the queue has reached its maximum length (RejectPublish).
	ErrQueueFull
	// ErrUnknownLease: this lease has never existed.
	ErrUnknownLease
	// ErrNotHolder: the lease belongs to another consumer.
	ErrNotHolder
	// ErrLeaseExpired: the lease has ended. The message is back in the queue or with
	// another consumer.
	ErrLeaseExpired
	// ErrSettled: the message is gone. It was acknowledged by this consumer or a later
	// one, rejected, or given up.
	ErrSettled
	// ErrNoLeases: the queue's contract is AtMostOnce, so there are no leases.
	ErrNoLeases
	// ErrProducerRequired: the queue's contract is EffectivelyOnce, but the publish has
	// no producer ID.
	ErrProducerRequired
	// ErrSequenceGap: the producer's number is not the next one. Earlier commands must
	// be published first.
	ErrSequenceGap
	// ErrSequenceReused: the producer's number was already used for another command.
	ErrSequenceReused
	// ErrUnknownExchange: there is no exchange with this name.
	ErrUnknownExchange
	// ErrUnknownBinding: there is no such binding.
	ErrUnknownBinding
	// ErrBadPattern: the exchange doesn't accept the pattern of a binding or the key of
	// a publish.
	ErrBadPattern
	// ErrUnroutable: a mandatory publish would not reach any queue.
	ErrUnroutable
	// ErrUnknownPartition: the log has no partition with this number.
	ErrUnknownPartition
	// ErrOffsetOutOfRange: the offset is not in the log, or no longer.
	ErrOffsetOutOfRange
	// ErrUnknownMember: the group has no such member, or no longer.
	ErrUnknownMember
	// ErrStaleGeneration: the group has started a newer generation.
	ErrStaleGeneration
	// ErrNotAssigned: the partition belongs to another member.
	ErrNotAssigned
	// ErrRefused: the protocol refused the command, perhaps because of its length. It
	// has not reached the state machine.
	ErrRefused

	// ErrUnknownGateway: the gateway of this consumer has ended or never existed.
	ErrUnknownGateway
	// ErrNotEmpty: the queue still has messages.
	ErrNotEmpty
	// ErrInternal: clients may not publish to this exchange.
	ErrInternal

	lastCode = ErrInternal
)

var codeTexts = [...]string{
	ErrMalformed:        "malformed",
	ErrBadName:          "bad name",
	ErrBadOption:        "bad option",
	ErrMismatch:         "declared differently before",
	ErrUnknownQueue:     "unknown queue",
	ErrWrongType:        "wrong type of queue",
	ErrInUse:            "in use",
	ErrTooLarge:         "message too large",
	ErrTooMany:          "too many or none",
	ErrQueueFull:        "queue full",
	ErrUnknownLease:     "unknown lease",
	ErrNotHolder:        "lease of another consumer",
	ErrLeaseExpired:     "lease expired",
	ErrSettled:          "message settled already",
	ErrNoLeases:         "queue gives no leases",
	ErrProducerRequired: "producer required",
	ErrSequenceGap:      "gap in the producer's sequence",
	ErrSequenceReused:   "sequence number used for something else",
	ErrUnknownExchange:  "unknown exchange",
	ErrUnknownBinding:   "unknown binding",
	ErrBadPattern:       "bad pattern",
	ErrUnroutable:       "unroutable",
	ErrUnknownPartition: "unknown partition",
	ErrOffsetOutOfRange: "offset out of range",
	ErrUnknownMember:    "unknown member",
	ErrStaleGeneration:  "stale generation",
	ErrNotAssigned:      "partition not assigned",
	ErrRefused:          "refused by the service",
	ErrUnknownGateway:   "unknown gateway",
	ErrNotEmpty:         "not empty",
	ErrInternal:         "internal exchange",
}

func (c Code) Error() string {
	if c < ErrMalformed || c > lastCode {
		return fmt.Sprintf("Code(%d)", uint8(c))
	}
	return codeTexts[c]
}

// Error is the answer to a refused command.
type Error struct {
	Code   Code
	Detail string // names the field and the allowed values
}

func (e *Error) Error() string {
	if e.Detail == "" {
		return e.Code.Error()
	}
	return e.Code.Error() + ": " + e.Detail
}

// Unwrap returns the code, for errors.Is.
func (e *Error) Unwrap() error { return e.Code }

func errorf(code Code, format string, arguments ...any) *Error {
	return &Error{Code: code, Detail: fmt.Sprintf(format, arguments...)}
}
