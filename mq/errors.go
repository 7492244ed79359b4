package mq

import "fmt"

// Code identifies the reason why a command was rejected. It implements error, so it can be used
// with errors.Is:
//
//	if errors.Is(err, mq.ErrLeaseExpired) { ... }
type Code uint8

// Error codes. A command that fails with one of these codes has no effect, except as described for
// Publish.SkipFull.
const (
	// ErrMalformed means that a command or response could not be decoded.
	ErrMalformed Code = iota + 1
	// ErrBadName means that a name is empty, too long or not valid UTF-8.
	ErrBadName
	// ErrBadOption means that an option is invalid or out of range.
	ErrBadOption
	// ErrMismatch means that the name was already declared with a different type or different
	// options.
	ErrMismatch
	// ErrUnknownQueue means that no queue or log has the given name.
	ErrUnknownQueue
	// ErrWrongType means that a queue command was given the name of a log, or vice versa.
	ErrWrongType
	// ErrInUse means that the queue has subscribers or is another queue's dead-letter queue, or
	// that the exchange has bindings.
	ErrInUse
	// ErrTooLarge means that a message, record or value exceeds MaxMessageBytes, or that its
	// properties exceed MaxPropertyBytes.
	ErrTooLarge
	// ErrTooMany means that the number of messages, records or leases is zero or exceeds MaxBatch.
	ErrTooMany
	// ErrQueueFull means that the publish would exceed the size limit of a queue whose overflow
	// policy is RejectPublish.
	ErrQueueFull
	// ErrUnknownLease means that the lease was never granted.
	ErrUnknownLease
	// ErrNotHolder means that another consumer holds the lease, or that DeleteQueue.Owner does not
	// match the queue's owner.
	ErrNotHolder
	// ErrLeaseExpired means that the lease has expired or was returned. The message is back in the
	// queue or has been redelivered.
	ErrLeaseExpired
	// ErrSettled means that the message is no longer in the queue. It was acknowledged, possibly by
	// another consumer, or it was rejected, dead-lettered or discarded.
	ErrSettled
	// ErrNoLeases means that the queue does not grant leases, because its contract is AtMostOnce.
	ErrNoLeases
	// ErrProducerRequired means that a publish to an EffectivelyOnce queue has no producer ID.
	ErrProducerRequired
	// ErrSequenceGap means that the producer skipped a sequence number. It must send the earlier
	// commands first.
	ErrSequenceGap
	// ErrSequenceReused means that the producer already used this sequence number for a different
	// command.
	ErrSequenceReused
	// ErrUnknownExchange means that no exchange has the given name.
	ErrUnknownExchange
	// ErrUnknownBinding means that the binding does not exist.
	ErrUnknownBinding
	// ErrBadPattern means that a binding pattern or routing key is not valid for the exchange type.
	ErrBadPattern
	// ErrUnroutable means that a mandatory publish matched no queue or log.
	ErrUnroutable
	// ErrUnknownPartition means that the log has no partition with the given number.
	ErrUnknownPartition
	// ErrOffsetOutOfRange means that the offset is past the end of the partition or refers to a
	// record that has been deleted.
	ErrOffsetOutOfRange
	// ErrUnknownMember means that the consumer never joined the group or is no longer a member.
	ErrUnknownMember
	// ErrStaleGeneration means that the group has rebalanced and started a newer generation.
	ErrStaleGeneration
	// ErrNotAssigned means that the partition is assigned to another member of the group.
	ErrNotAssigned
	// ErrRefused means that the replication protocol rejected the command, for example because it
	// is too large. The command never reached the state machine.
	ErrRefused

	// ErrUnknownGateway means that the gateway has expired, has shut down or never existed.
	ErrUnknownGateway
	// ErrNotEmpty means that the queue still contains messages.
	ErrNotEmpty
	// ErrInternal means that the exchange is internal, so clients cannot publish to it.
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

// Error is the error returned for a rejected command.
type Error struct {
	Code   Code
	Detail string // details, such as the invalid field and its allowed values
}

func (e *Error) Error() string {
	if e.Detail == "" {
		return e.Code.Error()
	}
	return e.Code.Error() + ": " + e.Detail
}

// Unwrap returns e.Code, so that errors.Is can match it.
func (e *Error) Unwrap() error { return e.Code }

func errorf(code Code, format string, arguments ...any) *Error {
	return &Error{Code: code, Detail: fmt.Sprintf(format, arguments...)}
}
