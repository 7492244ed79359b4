package amqp

import (
	"fmt"
	"strings"
)

// exception is an AMQP error that closes a channel or a connection.
type exception struct {
	code   replyCode
	text   string
	method uint32 // ID of the method that caused the exception
}

func (e *exception) Error() string { return e.text }

// causedBy records the method that caused the exception, and returns e.
func (e *exception) causedBy(method uint32) *exception {
	e.method = method
	return e
}

// newException returns an exception whose text follows RabbitMQ's format: the name of the reply
// code, followed by an explanation.
func newException(code replyCode, format string, arguments ...any) *exception {
	text := replyNames[code] + " - " + fmt.Sprintf(format, arguments...)
	if len(text) > 255 {
		text = strings.ToValidUTF8(text[:252], "") + "..."
	}
	return &exception{code: code, text: text}
}
