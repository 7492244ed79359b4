package mq

import (
	"encoding/binary"
	"strings"

	"quorumlab/internal/queue/table"
)

// HeadersOf returns the headers in a message's encoded properties, or nil if there are none.
func HeadersOf(properties []byte) []table.Field {
	fields, _, _ := table.Cut(headersIn(properties))
	return fields
}

// headersIn returns the suffix of properties that starts at the header table, or nil if there are
// no headers.
func headersIn(properties []byte) []byte {
	const (
		contentType     = 1 << 15
		contentEncoding = 1 << 14
		headers         = 1 << 13
	)
	if len(properties) < 2 {
		return nil
	}
	flags, rest := binary.BigEndian.Uint16(properties), properties[2:]
	for _, before := range []uint16{contentType, contentEncoding} {
		if flags&before != 0 {
			if len(rest) == 0 || int(rest[0]) >= len(rest) {
				return nil
			}
			rest = rest[1+rest[0]:]
		}
	}
	if flags&headers == 0 {
		return nil
	}
	return rest
}

// MatchTypes is the name of an optional field in the pattern of a Headers binding. If the field is
// present, a header matches only if its type is of the same kind as in the pattern, as in RabbitMQ.
// Otherwise, values are compared as strings, so 1 matches "1".
const MatchTypes = "x-quorumlab-match-types"

// checkArguments validates the pattern of a Headers binding, which is a field table of the headers
// to match. The optional x-match field must be "all" or "any". With the suffix "-with-x", headers
// whose names start with "x-" are also compared.
func checkArguments(pattern string) *Error {
	fields, rest, ok := table.Cut([]byte(pattern))
	if !ok || len(rest) > 0 || len(pattern) > maxArgumentBytes {
		return errorf(ErrBadPattern, "Pattern: must be a table of at most %d bytes", maxArgumentBytes)
	}
	if v, ok := table.Find(fields, "x-match"); ok {
		switch v.String() {
		case "all", "any", "all-with-x", "any-with-x":
		default:
			return errorf(ErrBadPattern, "x-match %q: must be all, any, all-with-x or any-with-x", v)
		}
	}
	return nil
}

func (x *exchange) matchingHeaders(targets []target, properties []byte) []target {
	headers := HeadersOf(properties)
	for b := range x.bindings.all() {
		arguments, _, _ := table.Cut([]byte(b.pattern))
		if matchHeaders(arguments, headers) {
			targets = append(targets, b.target)
		}
	}
	return targets
}

// matchHeaders reports whether a message's headers match a binding's arguments. A void argument
// matches a header with any value.
func matchHeaders(arguments, headers []table.Field) bool {
	mode := "all"
	if v, ok := table.Find(arguments, "x-match"); ok {
		mode = v.String()
	}
	mode, withX := strings.CutSuffix(mode, "-with-x")
	_, typed := table.Find(arguments, MatchTypes)
	for _, a := range arguments {
		isOption := a.Name == "x-match" || a.Name == MatchTypes
		isIgnored := !withX && strings.HasPrefix(a.Name, "x-")
		if isOption || isIgnored {
			continue
		}
		v, ok := table.Find(headers, a.Name)
		matches := ok && matchHeader(a, v, typed)
		if matches != (mode == "all") {
			return matches
		}
	}
	return mode == "all"
}

// matchHeader reports whether a header's value matches a binding argument. If typed is set, the two
// values must also be of the same kind.
func matchHeader(argument table.Field, value table.Value, typed bool) bool {
	if argument.Void() {
		return true
	}
	if argument.Value.String() != value.String() {
		return false
	}
	return !typed || kindOf(argument.Value) == kindOf(value)
}

// kindOf returns a canonical type tag for v. All integer types share one tag, as do all
// floating-point types, and strings share a tag with byte arrays.
func kindOf(v table.Value) byte {
	switch _, integer := v.Int(); {
	case integer:
		return 'l'
	case v.Type == 'f':
		return 'd'
	case v.Type == 'x':
		return 'S'
	}
	return v.Type
}
