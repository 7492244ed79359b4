package mq

import (
	"fmt"
	"slices"
)

// ExchangeType determines how an exchange matches messages against its bindings.
type ExchangeType uint8

const (
	// Direct matches a binding whose pattern equals the routing key.
	Direct ExchangeType = iota
	// Fanout matches every binding, regardless of the routing key.
	Fanout
	// Topic matches dot-separated words, as in AMQP 0-9-1. In a pattern, * matches one word and #
	// matches zero or more.
	Topic
	// MQTT matches slash-separated levels (MQTT 5 §4.7). In a pattern, + matches one level and a
	// final # matches zero or more.
	MQTT
	// Headers matches message headers against a pattern that is an encoded field table (AMQP 0-9-1
	// §3.1.3.4).
	Headers

	lastExchangeType = Headers
)

func (t ExchangeType) String() string {
	switch t {
	case Direct:
		return "direct"
	case Fanout:
		return "fanout"
	case Topic:
		return "topic"
	case MQTT:
		return "MQTT"
	case Headers:
		return "headers"
	}
	return fmt.Sprintf("ExchangeType(%d)", uint8(t))
}

// ExchangeOptions contains the optional settings of an exchange.
type ExchangeOptions struct {
	// Alternate, if non-empty, names the exchange that receives messages that match no binding.
	// That exchange does not have to exist.
	Alternate string
	// AutoDelete causes the exchange to be deleted when its last binding is removed.
	AutoDelete bool
	// Internal prevents clients from publishing directly to the exchange. It can still receive dead
	// letters and messages from other exchanges.
	Internal bool
	// Arguments is an opaque string for use by the program that declares the exchange, like
	// QueueOptions.Arguments.
	Arguments string
}

// exchange routes messages to the queues, logs and exchanges that are bound to it.
type exchange struct {
	name     string
	kind     ExchangeType
	options  ExchangeOptions
	bindings ordered[boundTarget]
	index    *trie // index of the bindings; nil for exchange types without wildcards
}

func newExchange(name string, kind ExchangeType, options ExchangeOptions) *exchange {
	return &exchange{name: name, kind: kind, options: options, index: newTrie(kind)}
}

func (x *exchange) getName() string { return x.name }

// route appends to targets the final destinations of a message published to x, following
// exchange-to-exchange bindings. The result is sorted by name and has no duplicates. Most messages
// have only one routing key.
func (m *Machine) route(x *exchange, targets []target, keys []string, properties []byte) []target {
	targets = m.match(x, targets, keys, properties)
	seen := []*exchange{x}
	for {
		i := slices.IndexFunc(targets, func(t target) bool { return t.exchange != nil })
		if i < 0 {
			break
		}
		next := targets[i].exchange
		targets = slices.Delete(targets, i, i+1)
		if !slices.Contains(seen, next) && slices.ContainsFunc(keys, next.kind.accepts) {
			seen = append(seen, next)
			targets = m.match(next, targets, keys, properties)
		}
	}
	if len(seen) > 1 || len(keys) > 1 {
		slices.SortFunc(targets, compareTargets)
		targets = slices.Compact(targets)
	}
	return targets
}

// match appends the targets of x's matching bindings, or x's alternate exchange if no binding
// matches. At least one of the keys must be valid for x.
func (m *Machine) match(x *exchange, targets []target, keys []string, properties []byte) []target {
	n := len(targets)
	for _, key := range keys {
		if len(keys) == 1 || x.kind.accepts(key) {
			targets = x.matching(targets, key, properties)
		}
	}
	if len(targets) == n && x.options.Alternate != "" {
		if alternate, ok := m.exchanges.get(x.options.Alternate); ok {
			targets = append(targets, target{exchange: alternate})
		}
	}
	return targets
}

func (x *exchange) matching(targets []target, key string, properties []byte) []target {
	n := len(targets)
	if x.kind == Direct {
		first, _ := x.search(key, "", "")
		for b := range x.bindings.from(first) {
			if b.pattern != key {
				break
			}
			if len(targets) == n || targets[len(targets)-1] != b.target { // skip bindings that differ only in label
				targets = append(targets, b.target)
			}
		}
		return targets
	}
	switch x.kind {
	case Headers:
		targets = x.matchingHeaders(targets, properties)
	case Fanout:
		for b := range x.bindings.all() {
			targets = append(targets, b.target)
		}
	default:
		targets = x.index.match(targets, key)
	}
	slices.SortFunc(targets[n:], compareTargets)
	// deduplicate only the appended targets, because the caller detects a match by the slice
	// growing
	return targets[:n+len(slices.Compact(targets[n:]))]
}

// DeclareExchange creates an exchange. It also succeeds if the exchange already exists with the
// same type and options.
//
// Errors: ErrBadName, ErrBadOption, ErrMismatch.
type DeclareExchange struct {
	change
	Exchange string
	Type     ExchangeType
	Options  ExchangeOptions
}

func (c DeclareExchange) kind() kind { return kindDeclareExchange }

func (c DeclareExchange) appendTo(b []byte) []byte {
	return appendExchange(appendBytes(b, c.Exchange), c.Type, c.Options)
}

// appendExchange encodes an exchange's type and options. If no options are set, the encoding
// matches that of the first release.
func appendExchange(b []byte, kind ExchangeType, o ExchangeOptions) []byte {
	if o == (ExchangeOptions{}) {
		return append(b, byte(kind))
	}
	b = appendBytes(append(b, byte(kind)|moreFollows), o.Alternate)
	return appendBytes(appendBool(appendBool(b, o.AutoDelete), o.Internal), o.Arguments)
}

func decodeExchange(r *reader) (kind ExchangeType, o ExchangeOptions) {
	kind = ExchangeType(r.byte())
	if kind&moreFollows == 0 {
		return kind, o
	}
	o = ExchangeOptions{Alternate: r.string(), AutoDelete: r.bool(), Internal: r.bool(), Arguments: r.string()}
	if o == (ExchangeOptions{}) {
		r.fail()
	}
	return kind &^ moreFollows, o
}

func decodeDeclareExchange(r *reader) DeclareExchange {
	c := DeclareExchange{Exchange: r.string()}
	c.Type, c.Options = decodeExchange(r)
	return c
}

// Result decodes the response to the command.
func (c DeclareExchange) Result(response []byte) (Declared, error) { return readDeclared(response) }

func (m *Machine) applyDeclareExchange(c DeclareExchange) ([]byte, *Error) {
	if err := checkName("Exchange", c.Exchange); err != nil {
		return nil, err
	}
	if c.Type > lastExchangeType {
		return nil, errorf(ErrBadOption, "Type %d: must be at most %d", c.Type, lastExchangeType)
	}
	if err := c.Options.check(); err != nil {
		return nil, err
	}
	if x, exists := m.exchanges.get(c.Exchange); exists {
		switch {
		case x.kind != c.Type:
			return nil, errorf(ErrMismatch, "exchange %q has type %v", c.Exchange, x.kind)
		case x.options != c.Options:
			return nil, errorf(ErrMismatch, "exchange %q has options %+v", c.Exchange, x.options)
		}
		return declaredResponse(false), nil
	}
	m.exchanges.add(newExchange(c.Exchange, c.Type, c.Options))
	return declaredResponse(true), nil
}

func (o ExchangeOptions) check() *Error {
	if len(o.Alternate) > MaxNameBytes || len(o.Arguments) > maxArgumentBytes {
		return errorf(ErrBadOption, "Alternate and Arguments: must have at most %d and %d bytes", MaxNameBytes, maxArgumentBytes)
	}
	return nil
}

// DescribeExchange returns the type and options of an exchange.
//
// Errors: ErrUnknownExchange.
type DescribeExchange struct {
	question
	Exchange string
}

// ExchangeState is the result of [DescribeExchange].
type ExchangeState struct {
	Type    ExchangeType
	Options ExchangeOptions
}

func (c DescribeExchange) kind() kind               { return kindDescribeExchange }
func (c DescribeExchange) appendTo(b []byte) []byte { return appendBytes(b, c.Exchange) }

// Result decodes the response to the command.
func (c DescribeExchange) Result(response []byte) (s ExchangeState, err error) {
	r, err := readResponse(response)
	if err != nil {
		return s, err
	}
	s.Type, s.Options = decodeExchange(&r)
	return s, r.finish()
}

func (m *Machine) applyDescribeExchange(c DescribeExchange) ([]byte, *Error) {
	x, ok := m.exchanges.get(c.Exchange)
	if !ok {
		return nil, errorf(ErrUnknownExchange, "%q", c.Exchange)
	}
	return appendExchange([]byte{0}, x.kind, x.options), nil
}

// DeleteExchange deletes an exchange and its bindings.
//
// Errors: ErrUnknownExchange, ErrInUse.
type DeleteExchange struct {
	change
	Exchange string
	IfUnused bool // fail if the exchange has bindings
}

func (c DeleteExchange) kind() kind {
	if c.IfUnused {
		return kindDeleteExchangeIf
	}
	return kindDeleteExchange
}

func (c DeleteExchange) appendTo(b []byte) []byte { return appendBytes(b, c.Exchange) }

// Result decodes the response to the command.
func (c DeleteExchange) Result(response []byte) error { return readDone(response) }

func (m *Machine) applyDeleteExchange(c DeleteExchange) ([]byte, *Error) {
	x, ok := m.exchanges.get(c.Exchange)
	if !ok {
		return nil, errorf(ErrUnknownExchange, "%q", c.Exchange)
	}
	if c.IfUnused && x.bindings.length > 0 {
		return nil, errorf(ErrInUse, "exchange %q has %d bindings", c.Exchange, x.bindings.length)
	}
	m.deleteExchange(x)
	return doneResponse, nil
}
