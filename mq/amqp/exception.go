package amqp

import (
	"fmt"
	"strings"
)

// exception is a reason for closing a channel or a connection.
type exception struct {
	code   replyCode
	text   string
	method uint32 // the method that has caused it
}

func (e *exception) Error() string { return e.text }

// causedBy notes the method that has caused the exception.
func (e *exception) causedBy(method uint32) *exception {
	e.method = method
	return e
}

// newException returns an exception with the text that clients know from RabbitMQ: the name of
// the code, then the explanation.
func newException(code replyCode, format string, arguments ...any) *exception {
	text := replyNames[code] + " - " + fmt.Sprintf(format, arguments...)
	if len(text) > 255 {
		text = strings.ToValidUTF8(text[:252], "") + "..."
	}
	return &exception{code: code, text: text}
}
