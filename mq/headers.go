package mq

import (
	"encoding/binary"
	"strings"

	"quorumlab/mq/table"
)

// HeadersOf returns the headers of a message from its Properties, or nil.
func HeadersOf(properties []byte) []table.Field {
	fields, _, _ := table.Cut(headersIn(properties))
	return fields
}

// headersIn returns the properties from the headers on, or nil if there are none.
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

// MatchTypes is a field in the pattern of a binding to a Headers exchange. With it, a header must also
// have the kind of type that the pattern has, as in RabbitMQ. Without it, 1 matches "1".
const MatchTypes = "x-quorumlab-match-types"

// checkArguments checks the pattern of a binding to a Headers exchange: a table of the
// headers that a message must have. Its field x-match is "all" or "any", with "-with-x" to
// compare headers that begin with x-, too.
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

// matchHeaders compares the arguments of a binding with the headers of a message. An
// argument without a value matches any value.
func matchHeaders(arguments, headers []table.Field) bool {
	mode := "all"
	if v, ok := table.Find(arguments, "x-match"); ok {
		mode = v.String()
	}
	mode, withX := strings.CutSuffix(mode, "-with-x")
	_, typed := table.Find(arguments, MatchTypes)
	for _, a := range arguments {
		if a.Name == "x-match" || a.Name == MatchTypes || !withX && strings.HasPrefix(a.Name, "x-") {
			continue
		}
		v, ok := table.Find(headers, a.Name)
		matches := ok && (a.Void() || a.Value.String() == v.String() && (!typed || kindOf(a.Value) == kindOf(v)))
		if matches != (mode == "all") {
			return matches
		}
	}
	return mode == "all"
}

// kindOf returns the same type for all integers, for all floats, and for strings and byte arrays.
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
