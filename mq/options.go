package mq

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

// Contract is a queue's promise about how often it delivers a message.
type Contract uint8

const (
	// AtLeastOnce: a message is leased to a consumer and delivered again if it is not
	// acknowledged in time. Clients may see a message more than once. A confirmed
	// message is always delivered, unless the queue gives it up for a declared reason:
	// delivery limit, time to live or length.
	AtLeastOnce Contract = iota
	// AtMostOnce: a message is removed when it is delivered. It is lost if the answer
	// to the receive is lost or the consumer crashes. Clients never see a message
	// twice, unless it was published twice.
	AtMostOnce
	// EffectivelyOnce is AtLeastOnce for clients that recognise repetitions. Only
	// producers with sequence numbers may publish, so no message is stored twice. A
	// consumer must store the numbers of processed messages together with their
	// results, and skip a message that it has already processed. It may still receive a
	// message twice.
	EffectivelyOnce

	lastContract = EffectivelyOnce
)

func (c Contract) String() string {
	switch c {
	case AtLeastOnce:
		return "at least once"
	case AtMostOnce:
		return "at most once"
	case EffectivelyOnce:
		return "effectively once"
	}
	return fmt.Sprintf("Contract(%d)", uint8(c))
}

// Overflow determines what a queue does when it is full.
type Overflow uint8

const (
	// DropHead gives up the oldest messages.
	DropHead Overflow = iota
	// RejectPublish refuses new messages. Dead letters are still accepted, because they
	// would otherwise be lost without notice.
	RejectPublish

	lastOverflow = RejectPublish
)

// Defaults and limits of options. The lease follows SQS, the delivery limit RabbitMQ's
// quorum queues.
const (
	DefaultLease         = 30 * time.Second
	MaxLease             = 12 * time.Hour
	DefaultDeliveryLimit = 20
	NoDeliveryLimit      = math.MaxUint32
)

// QueueOptions are the properties of a queue. The zero value is a queue that delivers
// at least once.
type QueueOptions struct {
	Contract Contract
	// Lease is how long a delivered message belongs to its consumer if the receive
	// doesn't specify a time. The maximum is MaxLease. Zero means DefaultLease.
	Lease time.Duration
	// DeliveryLimit is the maximum number of deliveries of a message. If the last lease
	// ends without an acknowledgement, the queue gives up the message. Zero means
	// DefaultDeliveryLimit.
	DeliveryLimit uint32
	// DeadLetters is the name of an existing queue that receives the messages that this
	// queue gives up. If it is empty, they are discarded. So is a dead letter that would
	// circle through this queue within one command.
	DeadLetters string
	// TTL is how long a message may wait. The queue gives up a message that is still or
	// again ready for delivery at this age. Zero means no limit.
	TTL time.Duration
	// MaxLength is the maximum number of messages that are ready for delivery. Zero
	// means no limit.
	MaxLength uint64
	// Overflow determines what happens beyond MaxLength and MaxBytes.
	Overflow Overflow

	// DeadLetterExchange is the exchange to which the queue publishes the messages that it
	// gives up. Unlike DeadLetters, it may be missing and is looked up each time. Use
	// DefaultExchange for the exchange without a name.
	DeadLetterExchange string
	// DeadLetterKey replaces the keys of messages that go to DeadLetterExchange. If it is
	// empty, they keep their keys. Use EmptyKey for the empty key.
	DeadLetterKey string
	// MaxBytes is the maximum length of all bodies that are ready for delivery. Zero means
	// no limit.
	MaxBytes uint64
	// MaxPriority is the highest priority of messages. Higher ones are delivered first.
	// Zero means that the queue ignores priorities.
	MaxPriority uint8
	// Expires deletes the queue after this time without subscriptions, declarations and
	// receives. Zero means never.
	Expires time.Duration
	// AutoDelete deletes the queue when its last subscription ends.
	AutoDelete bool
	// SingleActive gives messages only to the gateway of the consumer that subscribed
	// first, until its subscription ends. The gateway gives them to that consumer.
	SingleActive bool
	// Owner is a consumer of a gateway, together with which the queue is deleted. Other
	// consumers are not refused; the gateway has to do so. Zero means none.
	Owner ConsumerID
	// Arguments are a text for the program that declares the queue. The queue itself
	// ignores them, but they must be the same in a repeated declaration.
	Arguments string
}

// DefaultExchange is the name of the exchange without a name, where an empty name means
// that there is none.
const DefaultExchange = "amq.default"

// EmptyKey is the empty key as a DeadLetterKey. No message can have it, because it isn't UTF-8.
const EmptyKey = "\xff"

// maxArgumentBytes limits Arguments and the patterns of Headers exchanges.
const maxArgumentBytes = 16 << 10

func (o QueueOptions) check() *Error {
	if o.Contract > lastContract {
		return errorf(ErrBadOption, "Contract %d: must be at most %d", o.Contract, lastContract)
	}
	if o.Overflow > lastOverflow {
		return errorf(ErrBadOption, "Overflow %d: must be at most %d", o.Overflow, lastOverflow)
	}
	if err := checkDuration("Lease", o.Lease, MaxLease); err != nil {
		return err
	}
	if err := checkDuration("Expires", o.Expires, maxAge); err != nil {
		return err
	}
	switch {
	case o.DeadLetterExchange != "" && o.DeadLetters != "":
		return errorf(ErrBadOption, "DeadLetterExchange: must be empty if DeadLetters is set")
	case o.DeadLetterExchange == "" && o.DeadLetterKey != "":
		return errorf(ErrBadOption, "DeadLetterKey: needs a DeadLetterExchange")
	case max(len(o.DeadLetterExchange), len(o.DeadLetterKey)) > MaxNameBytes:
		return errorf(ErrBadOption, "DeadLetterExchange and DeadLetterKey: must have at most %d bytes", MaxNameBytes)
	case len(o.Arguments) > maxArgumentBytes:
		return errorf(ErrBadOption, "Arguments: must have at most %d bytes", maxArgumentBytes)
	}
	return checkDuration("TTL", o.TTL, maxAge)
}

// withDefaults returns the options with defaults instead of zeros.
func (o QueueOptions) withDefaults() QueueOptions {
	if o.Lease == 0 {
		o.Lease = DefaultLease
	}
	if o.DeliveryLimit == 0 {
		o.DeliveryLimit = DefaultDeliveryLimit
	}
	return o
}

func (o QueueOptions) appendTo(b []byte) []byte {
	b = append(b, byte(o.Contract))
	b = appendDuration(b, o.Lease)
	b = binary.AppendUvarint(b, uint64(o.DeliveryLimit))
	b = appendBytes(b, o.DeadLetters)
	b = appendDuration(b, o.TTL)
	b = binary.AppendUvarint(b, o.MaxLength)
	if !o.more() {
		return append(b, byte(o.Overflow))
	}
	b = append(b, byte(o.Overflow)|moreFollows)
	b = appendBytes(appendBytes(b, o.DeadLetterExchange), o.DeadLetterKey)
	b = append(binary.AppendUvarint(b, o.MaxBytes), o.MaxPriority)
	b = appendDuration(b, o.Expires)
	b = appendBool(appendBool(b, o.AutoDelete), o.SingleActive)
	return appendBytes(binary.AppendUvarint(b, uint64(o.Owner)), o.Arguments)
}

// moreFollows marks a byte after which the fields follow that the first release didn't
// have. Without them, the encoding is as it was then.
const moreFollows = 1 << 7

// more reports whether one of the fields that may be left out is set.
func (o QueueOptions) more() bool {
	return o != QueueOptions{
		Contract: o.Contract, Lease: o.Lease, DeliveryLimit: o.DeliveryLimit, DeadLetters: o.DeadLetters,
		TTL: o.TTL, MaxLength: o.MaxLength, Overflow: o.Overflow,
	}
}

// text describes the options in a refusal. It leaves out those that the first release didn't have if they
// are zero, because saved runs contain such answers.
func (o QueueOptions) text() string {
	if o.more() {
		return fmt.Sprintf("%+v", o)
	}
	return fmt.Sprintf("{Contract:%v Lease:%v DeliveryLimit:%d DeadLetters:%s TTL:%v MaxLength:%d Overflow:%d}",
		o.Contract, o.Lease, o.DeliveryLimit, o.DeadLetters, o.TTL, o.MaxLength, o.Overflow)
}

func decodeQueueOptions(r *reader) QueueOptions {
	o := QueueOptions{
		Contract:      Contract(r.byte()),
		Lease:         r.duration(),
		DeliveryLimit: r.number32(),
		DeadLetters:   r.string(),
		TTL:           r.duration(),
		MaxLength:     r.number(),
		Overflow:      Overflow(r.byte()),
	}
	if o.Overflow&moreFollows == 0 {
		return o
	}
	o.Overflow &^= moreFollows
	o.DeadLetterExchange, o.DeadLetterKey = r.string(), r.string()
	o.MaxBytes, o.MaxPriority = r.number(), r.byte()
	o.Expires = r.duration()
	o.AutoDelete, o.SingleActive = r.bool(), r.bool()
	o.Owner, o.Arguments = ConsumerID(r.number()), r.string()
	if !o.more() {
		r.fail()
	}
	return o
}
