package amqp

import (
	"fmt"
	"math"
	"slices"
	"time"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/server/unsupported"
	"quorumlab/internal/server/vhost"
	"quorumlab/mq"
)

// queueType is a bit set of RabbitMQ queue types. This server implements all types in the same way,
// but restricts each type to the features that RabbitMQ allows for it, so that a program that works
// here also works with RabbitMQ.
type queueType int

const (
	classic queueType = 1 << iota
	quorum
)

// typeOf returns the queue type selected by the arguments of a queue declaration.
func typeOf(arguments []table.Field) queueType {
	if v, _ := table.Find(arguments, "x-queue-type"); v.String() == "quorum" {
		return quorum
	}
	return classic
}

func isQuorum(o mq.QueueOptions) bool { return typeOf(decodeArguments(o.Arguments)) == quorum }

// queueArgument describes an optional argument of queue.declare.
type queueArgument struct {
	name  string
	types queueType // queue types that accept the argument
	// set stores the argument's value in the queue options and reports whether the value is valid.
	set func(o *mq.QueueOptions, v table.Value) (ok bool)
}

// queueArguments lists the supported arguments, in the order in which RabbitMQ compares them for a
// classic queue. The arguments that set no option control how RabbitMQ stores and places a queue.
// They have no effect here, because every queue is replicated and stored on disk. Package
// unsupported also lists these names.
var queueArguments = []queueArgument{
	{"x-expires", classic | quorum, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		n, ok := integer(v, 1, maxMilliseconds)
		o.Expires = time.Duration(n) * time.Millisecond
		return ok
	}},
	{"x-message-ttl", classic | quorum, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		n, ok := integer(v, 0, maxMilliseconds)
		o.TTL = timeToLive(n)
		return ok
	}},
	{"x-dead-letter-exchange", classic | quorum, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		o.DeadLetterExchange, ok = v.Text()
		if o.DeadLetterExchange == "" {
			o.DeadLetterExchange = mq.DefaultExchange
		}
		return ok
	}},
	{"x-dead-letter-routing-key", classic | quorum, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		o.DeadLetterKey, ok = v.Text()
		if o.DeadLetterKey == "" {
			o.DeadLetterKey = mq.EmptyKey
		}
		return ok && o.DeadLetterExchange != "" && !vhost.IsQualified(o.DeadLetterKey)
	}},
	{"x-max-length", classic | quorum, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		n, ok := integer(v, 1, math.MaxInt64)
		o.MaxLength = uint64(n)
		return ok
	}},
	{"x-max-length-bytes", classic | quorum, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		n, ok := integer(v, 1, math.MaxInt64)
		o.MaxBytes = uint64(n)
		return ok
	}},
	{"x-max-priority", classic, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		n, ok := integer(v, 0, math.MaxUint8)
		o.MaxPriority = uint8(max(n, 1))
		return ok
	}},
	{"x-overflow", classic | quorum, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		o.Overflow, ok = overflows[v.String()]
		return ok
	}},
	{"x-queue-mode", classic, oneOf("default", "lazy")},
	{"x-queue-version", classic, between(1, 2)},
	{"x-single-active-consumer", classic | quorum, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		o.SingleActive, ok = v.Bool()
		return ok
	}},
	{"x-queue-type", classic | quorum, oneOf("classic", "quorum")},
	{"x-queue-master-locator", classic, func(*mq.QueueOptions, table.Value) bool { return true }},
	{"x-queue-leader-locator", classic | quorum, oneOf("client-local", "balanced", "random", "least-leaders", "min-masters")},
	{"x-delivery-limit", quorum, func(o *mq.QueueOptions, v table.Value) (ok bool) {
		n, ok := v.Int()
		if n >= 0 && n < countOnly {
			o.DeliveryLimit = uint32(n) + 1 // RabbitMQ's limit counts only redeliveries
		} else {
			o.DeliveryLimit = countOnly
		}
		return ok
	}},
	{"x-dead-letter-strategy", quorum, oneOf("at-most-once", "at-least-once")},
	{"x-max-in-memory-length", quorum, between(0, math.MaxInt64)},
	{"x-max-in-memory-bytes", quorum, between(0, math.MaxInt64)},
	{"x-quorum-initial-group-size", quorum, between(1, math.MaxInt64)},
}

var overflows = map[string]mq.Overflow{"drop-head": mq.DropHead, "reject-publish": mq.RejectPublish}

const (
	// maxMilliseconds is the maximum time to live. As in RabbitMQ, it is ten years.
	maxMilliseconds = 10 * 365 * 24 * 60 * 60 * 1000
	// countOnly is a delivery limit that is too high to reach. Unlike with mq.NoDeliveryLimit,
	// redelivered messages still carry a count of their failed deliveries.
	countOnly = mq.NoDeliveryLimit - 1
	// quorumDeliveryLimit is RabbitMQ 4's default limit for quorum queues: the first delivery plus
	// 20 redeliveries. This server applies it only to queues with a dead-letter exchange, because
	// other queues would discard the message.
	quorumDeliveryLimit = 21
)

func integer(v table.Value, lowest, highest int64) (int64, bool) {
	n, ok := v.Int()
	return n, ok && n >= lowest && n <= highest
}

func between(lowest, highest int64) func(*mq.QueueOptions, table.Value) bool {
	return func(_ *mq.QueueOptions, v table.Value) bool {
		_, ok := integer(v, lowest, highest)
		return ok
	}
}

func oneOf(texts ...string) func(*mq.QueueOptions, table.Value) bool {
	return func(_ *mq.QueueOptions, v table.Value) bool { return slices.Contains(texts, v.String()) }
}

// queueOptions converts a queue.declare method to the options for a new queue. It does not set the
// owner.
func queueOptions(name string, m queueDeclare) (mq.QueueOptions, *exception) {
	o := mq.QueueOptions{AutoDelete: m.AutoDelete, Arguments: encodeArguments(m.Arguments, m.Durable)}
	if e := rejectUnsupported(queueText(name), m.Arguments, unsupported.QueueArgument); e != nil {
		return o, e
	}
	kind := typeOf(m.Arguments)
	for _, a := range queueArguments {
		if v, given := table.Find(m.Arguments, a.name); given && a.types&kind != 0 && !a.set(&o, v) {
			return o, invalidArgument(queueText(name), table.Field{Name: a.name, Value: v})
		}
	}
	for _, f := range m.Arguments {
		i := slices.IndexFunc(queueArguments, func(a queueArgument) bool { return a.name == f.Name })
		if i >= 0 && queueArguments[i].types&kind == 0 {
			module := map[queueType]string{classic: "rabbit_classic_queue", quorum: "rabbit_quorum_queue"}[kind]
			return o, newException(preconditionFailed, "invalid arg '%s' for %s of queue type %s", f.Name, queueText(name), module)
		}
	}
	switch {
	case kind == classic:
		o.DeliveryLimit = mq.NoDeliveryLimit
	case m.AutoDelete:
		return o, newException(preconditionFailed, "invalid property 'auto-delete' for %s", queueText(name))
	case m.Exclusive:
		return o, newException(preconditionFailed, "invalid property 'exclusive-owner' for %s", queueText(name))
	case !m.Durable:
		return o, newException(preconditionFailed, "invalid property 'non-durable' for %s", queueText(name))
	case o.DeliveryLimit == 0 && o.DeadLetterExchange != "":
		o.DeliveryLimit = quorumDeliveryLimit
	case o.DeliveryLimit == 0:
		o.DeliveryLimit = countOnly
	}
	return o, nil
}

// rejectUnsupported returns an exception for the first argument for which reasonAgainst returns a
// non-empty reason, or nil if all arguments are supported.
func rejectUnsupported(what string, arguments []table.Field, reasonAgainst func(name, value string) string) *exception {
	for _, a := range arguments {
		if reason := reasonAgainst(a.Name, a.Value.String()); reason != "" {
			return newException(preconditionFailed, "invalid arg '%s' for %s: %s", a.Name, what, reason)
		}
	}
	return nil
}

func invalidArgument(what string, a table.Field) *exception {
	return newException(preconditionFailed, "invalid arg '%s' for %s: %s", a.Name, what, describeValue(a.Value))
}

// describeValue formats a value for an error message. It includes the type, so that the string
// "1000" can be distinguished from the number 1000.
func describeValue(v table.Value) string {
	return fmt.Sprintf("the value '%v' of type '%s'", v, v.TypeName())
}
