package amqp

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strconv"
	"time"

	"quorumlab/internal/queue/table"
)

// properties holds a message's properties in encoded form, with nil for an absent property. Most
// properties pass through the server without being decoded.
type properties [propertyCount][]byte

// cutProperties splits an encoded property list, which consists of flags followed by values, into
// individual properties.
func cutProperties(b []byte) (p properties, ok bool) {
	if len(b) < 2 {
		return p, false
	}
	flags, rest := binary.BigEndian.Uint16(b), b[2:]
	if flags&1 != 0 { // the continuation bit is invalid, because the basic class has no more properties
		return p, false
	}
	for i, kind := range propertyTypes {
		if flags&(1<<(15-i)) == 0 {
			continue
		}
		n := 0
		switch kind {
		case "octet":
			n = 1
		case "timestamp":
			n = 8
		case "shortstr":
			if len(rest) > 0 {
				n = 1 + int(rest[0])
			}
		case "table":
			after, ok := table.Skip(rest)
			if !ok {
				return p, false
			}
			n = len(rest) - len(after)
		}
		if n == 0 || n > len(rest) {
			return p, false
		}
		p[i], rest = rest[:n:n], rest[n:]
	}
	return p, len(rest) == 0
}

func (p *properties) encode() []byte {
	b := []byte{0, 0}
	var flags uint16
	for i, value := range p {
		if value != nil {
			flags |= 1 << (15 - i)
			b = append(b, value...)
		}
	}
	binary.BigEndian.PutUint16(b, flags)
	return b
}

// text returns the value of a short string property, or "" if the property is absent.
func (p *properties) text(property int) string {
	if p[property] == nil {
		return ""
	}
	return string(p[property][1:])
}

func (p *properties) setText(property int, text string) { p[property] = appendShort(nil, text) }

func (p *properties) priority() uint8 {
	if p[propertyPriority] == nil {
		return 0
	}
	return p[propertyPriority][0]
}

func (p *properties) headers() []table.Field {
	fields, _, _ := table.Cut(p[propertyHeaders])
	return fields
}

// timeToLive converts a TTL in milliseconds to a duration. A TTL of zero means that a message may
// go only to a consumer that is already waiting. It is mapped to 100 ms, to give such a consumer
// time to fetch the message.
func timeToLive(milliseconds int64) time.Duration {
	return time.Duration(cmp.Or(milliseconds, 100)) * time.Millisecond
}

// expiration parses the expiration property, a decimal number of milliseconds, as a time to live.
// It returns zero if the property is absent.
func (p *properties) expiration() (time.Duration, *exception) {
	if p[propertyExpiration] == nil {
		return 0, nil
	}
	text := p.text(propertyExpiration)
	ms, err := strconv.ParseInt(text, 10, 64)
	if err != nil || ms < 0 || ms > maxMilliseconds {
		return 0, newException(preconditionFailed, "invalid expiration '%s': must be a number of milliseconds, 0 to %d", text, int64(maxMilliseconds))
	}
	return timeToLive(ms), nil
}

// setHeaders adds the given headers, replacing any existing headers with the same names.
func (p *properties) setHeaders(fields ...table.Field) {
	headers := slices.DeleteFunc(p.headers(), func(old table.Field) bool {
		return slices.ContainsFunc(fields, func(f table.Field) bool { return f.Name == old.Name })
	})
	p[propertyHeaders] = table.Append(nil, append(headers, fields...)...)
}
