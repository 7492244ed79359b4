package mqstory

import (
	"time"

	"quorumlab/mq/table"
)

// DeclaredWith looks into the arguments that package amqp keeps with a queue or an exchange.
func DeclaredWith(arguments, name, value string) bool {
	fields, _, _ := table.Cut([]byte(arguments))
	v, ok := table.Find(fields, name)
	return ok && v.String() == value
}

// IsDurable reports whether a queue or an exchange with these arguments survives a restart of RabbitMQ.
func IsDurable(arguments string) bool { return !DeclaredWith(arguments, "durable", "false") }

// ConsumerTimeout returns the x-consumer-timeout in the arguments of a queue.
func ConsumerTimeout(arguments string) (timeout time.Duration, ok bool) {
	fields, _, _ := table.Cut([]byte(arguments))
	v, ok := table.Find(fields, "x-consumer-timeout")
	if !ok {
		return 0, false
	}
	milliseconds, ok := v.Int()
	const maxMilliseconds = 1 << 40 // 35 years, so the product doesn't overflow
	return time.Duration(min(milliseconds, maxMilliseconds)) * time.Millisecond, ok && milliseconds > 0
}

// LossInRestart says why a restart of RabbitMQ loses a message, or returns "". The arguments are those
// of its queue, and the server has checked its properties.
func LossInRestart(arguments string, properties []byte) string {
	const contentType, contentEncoding, headers, deliveryMode, persistent = 1 << 7, 1 << 6, 1 << 5, 1 << 4, 2
	if !IsDurable(arguments) {
		return "because its queue isn't durable"
	} else if len(properties) == 0 || DeclaredWith(arguments, "x-queue-type", "quorum") { // the first is not from AMQP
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
