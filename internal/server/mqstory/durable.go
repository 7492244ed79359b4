package mqstory

import (
	"time"

	"quorumlab/internal/queue/table"
)

// DeclaredWith reports whether the arguments that package amqp stores with a queue or exchange
// contain the given name and value.
func DeclaredWith(arguments, name, value string) bool {
	fields, _, _ := table.Cut([]byte(arguments))
	v, ok := table.Find(fields, name)
	return ok && v.String() == value
}

// IsDurable reports whether a queue or exchange with these arguments would survive a RabbitMQ
// restart.
func IsDurable(arguments string) bool { return !DeclaredWith(arguments, "durable", "false") }

// ConsumerTimeout returns the value of a queue's x-consumer-timeout argument. If the argument is
// missing or not positive, ok is false.
func ConsumerTimeout(arguments string) (timeout time.Duration, ok bool) {
	fields, _, _ := table.Cut([]byte(arguments))
	v, ok := table.Find(fields, "x-consumer-timeout")
	if !ok {
		return 0, false
	}
	milliseconds, ok := v.Int()
	const maxMilliseconds = 1 << 40 // about 35 years; prevents the multiplication from overflowing
	return time.Duration(min(milliseconds, maxMilliseconds)) * time.Millisecond, ok && milliseconds > 0
}

// LossInRestart returns the reason why RabbitMQ would lose a message in a restart, or "" if the
// message would survive. It takes the arguments of the message's queue, and message properties that
// the server has already validated.
func LossInRestart(arguments string, properties []byte) string {
	const contentType, contentEncoding, headers, deliveryMode, persistent = 1 << 7, 1 << 6, 1 << 5, 1 << 4, 2
	if !IsDurable(arguments) {
		return "because its queue isn't durable"
		// a message without properties was not published over AMQP
	} else if len(properties) == 0 || DeclaredWith(arguments, "x-queue-type", "quorum") {
		return ""
	}
	flags, rest := properties[0], fields(properties[2:])
	for _, text := range []byte{contentType, contentEncoding} {
		if flags&text != 0 {
			rest.text(1)
		}
	}
	if flags&headers != 0 {
		rest.text(4)
	}
	if flags&deliveryMode == 0 || rest.number(1) != persistent {
		return "because it isn't persistent"
	}
	return ""
}
