package mqtest

import (
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
	"time"

	"quorumlab/internal/queue/table"
	"quorumlab/mq"
)

// In AMQP 0-9-1 (§4.2.6.1), a 16-bit field of flags indicates which properties a message has. The
// property values follow in the same order as these flags.
const (
	hasContentType uint16 = 1 << (15 - iota)
	hasContentEncoding
	hasHeaders
	hasDeliveryMode
	hasPriority
	hasCorrelationID
	hasReplyTo
	hasExpiration
	hasMessageID
	hasTimestamp
	hasType
)

// persistent is the delivery mode of a message that survives a restart.
const persistent = 2

// propertyWriter encodes AMQP message properties, omitting those with zero values.
type propertyWriter struct {
	flags  uint16
	values []byte
	err    error
}

func (w *propertyWriter) text(flag uint16, field, text string) {
	if len(text) > math.MaxUint8 {
		w.err = fmt.Errorf("%s is %d bytes long; AMQP allows at most 255", field, len(text))
	}
	if text != "" {
		w.number(flag, uint8(len(text)))
		w.values = append(w.values, text...)
	}
}

func (w *propertyWriter) number(flag uint16, n uint8) {
	if n != 0 {
		w.flags |= flag
		w.values = append(w.values, n)
	}
}

func (w *propertyWriter) headers(fields ...table.Field) {
	if len(fields) > 0 {
		w.flags |= hasHeaders
		w.values = table.Append(w.values, fields...)
	}
}

func (w *propertyWriter) bytes() []byte {
	return append(binary.BigEndian.AppendUint16(nil, w.flags), w.values...)
}

// encodeProperties encodes p as the AMQP properties of a persistent message.
func encodeProperties(p Properties) ([]byte, error) {
	if p.Expiration < 0 || p.Expiration%time.Millisecond != 0 {
		return nil, fmt.Errorf("invalid Expiration %v; want a non-negative whole number of milliseconds, such as 5*time.Second", p.Expiration)
	}
	var headers []table.Field
	for _, name := range p.headerNames() {
		if len(name) > math.MaxUint8 {
			return nil, fmt.Errorf("header name is %d bytes long; AMQP allows at most 255", len(name))
		}
		headers = append(headers, table.Field{Name: name, Value: table.Text(p.Headers[name])})
	}
	var w propertyWriter
	w.text(hasContentType, "ContentType", p.ContentType)
	w.headers(headers...)
	w.number(hasDeliveryMode, persistent)
	w.number(hasPriority, p.Priority)
	w.text(hasCorrelationID, "CorrelationID", p.CorrelationID)
	w.text(hasReplyTo, "ReplyTo", p.ReplyTo)
	if p.Expiration > 0 {
		w.text(hasExpiration, "Expiration", fmt.Sprint(p.Expiration.Milliseconds()))
	}
	w.text(hasMessageID, "MessageID", p.MessageID)
	w.text(hasType, "Type", p.Type)
	return w.bytes(), w.err
}

// propertyReader decodes AMQP message properties. It assumes that the server has already validated
// them.
type propertyReader struct {
	flags uint16
	rest  []byte
}

func (r *propertyReader) take(flag uint16, length int) []byte {
	if r.flags&flag == 0 {
		return make([]byte, length)
	}
	value := r.rest[:length]
	r.rest = r.rest[length:]
	return value
}

func (r *propertyReader) number(flag uint16) uint8 { return r.take(flag, 1)[0] }

func (r *propertyReader) text(flag uint16) string {
	length := r.number(flag)
	return string(r.take(flag, int(length)))
}

func decodeProperties(encoded []byte) (p Properties) {
	if len(encoded) == 0 {
		return p
	}
	for _, h := range mq.HeadersOf(mq.WithoutHeaders(encoded, mq.HeaderBCC)) {
		p.setHeader(h.Name, h.String())
	}
	r := propertyReader{flags: binary.BigEndian.Uint16(encoded), rest: encoded[2:]}
	p.ContentType = r.text(hasContentType)
	r.text(hasContentEncoding)
	if r.flags&hasHeaders != 0 {
		r.rest, _ = table.Skip(r.rest)
	}
	r.number(hasDeliveryMode)
	p.Priority = r.number(hasPriority)
	p.CorrelationID = r.text(hasCorrelationID)
	p.ReplyTo = r.text(hasReplyTo)
	milliseconds, _ := strconv.ParseInt(r.text(hasExpiration), 10, 64)
	p.Expiration = time.Duration(milliseconds) * time.Millisecond
	p.MessageID = r.text(hasMessageID)
	r.take(hasTimestamp, 8)
	p.Type = r.text(hasType)
	return p
}
