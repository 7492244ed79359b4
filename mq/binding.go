package mq

// binding holds the fields that Bind and Unbind have in common.
type binding struct {
	change
	Exchange   string
	Queue      string
	Pattern    string
	ToExchange bool
	Label      string
}

// Bind makes an exchange route messages whose routing key matches Pattern to a queue or log. A
// queue receives each message only once, even if multiple bindings match.
//
// Errors: ErrUnknownExchange, ErrUnknownQueue, ErrBadPattern.
type Bind struct {
	change
	Exchange string
	// Queue is the destination: a queue name, a log name, or [TopicPrefix] followed by a Kafka
	// topic name.
	Queue   string
	Pattern string // ignored by Fanout exchanges
	// ToExchange specifies that Queue names another exchange, which then routes the messages
	// according to its own bindings.
	ToExchange bool
	// Label distinguishes bindings that are otherwise identical, so that [Unbind] can remove them
	// individually. It has no effect on routing.
	Label string
}

// Unbind removes a binding.
//
// Errors: ErrUnknownExchange, ErrUnknownBinding.
type Unbind struct {
	change
	Exchange   string
	Queue      string
	Pattern    string
	ToExchange bool
	// Label selects one of multiple bindings that differ only in their labels. If Label is empty,
	// all of them are removed.
	Label string
}

// NoLabel is a value for Unbind.Label that removes only the unlabelled binding. It is not a valid
// value for Bind.Label.
const NoLabel = "\x00"

func (c Bind) kind() kind {
	if c.Label != "" {
		return kindBindLabelled
	}
	if c.ToExchange {
		return kindBindExchange
	}
	return kindBind
}

func (c Unbind) kind() kind {
	if c.Label != "" {
		return kindUnbindLabelled
	}
	if c.ToExchange {
		return kindUnbindExchange
	}
	return kindUnbind
}

func (c Bind) appendTo(b []byte) []byte   { return binding(c).appendTo(b) }
func (c Unbind) appendTo(b []byte) []byte { return binding(c).appendTo(b) }

func (c binding) appendTo(b []byte) []byte {
	b = appendBytes(appendBytes(appendBytes(b, c.Exchange), c.Queue), c.Pattern)
	if c.Label != "" {
		b = appendBytes(appendBool(b, c.ToExchange), c.Label)
	}
	return b
}

func decodeBinding(r *reader) binding {
	return binding{Exchange: r.string(), Queue: r.string(), Pattern: r.string()}
}

func decodeBindingToExchange(r *reader) binding {
	c := decodeBinding(r)
	c.ToExchange = true
	return c
}

func decodeLabelledBinding(r *reader) binding {
	c := decodeBinding(r)
	c.ToExchange = r.bool()
	c.Label = r.string()
	if c.Label == "" {
		r.fail()
	}
	return c
}

func checkLabel(label string) *Error {
	if len(label) > maxArgumentBytes || label == NoLabel {
		return errorf(ErrBadPattern, "Label: must have at most %d bytes, and not be NoLabel", maxArgumentBytes)
	}
	return nil
}

// target looks up the destination of a binding by name.
func (m *Machine) target(name string, toExchange bool) (t target, err *Error) {
	if toExchange {
		x, ok := m.exchanges.get(name)
		if !ok {
			return t, errorf(ErrUnknownExchange, "%q", name)
		}
		return target{exchange: x}, nil
	}
	if q, ok := m.queues.get(name); ok {
		return target{queue: q}, nil
	}
	if l, ok := m.logs.get(name); ok {
		return target{log: l}, nil
	}
	if marked, ok := markTopic(name); ok && m.hasTopic(marked) {
		return target{topic: marked}, nil
	}
	return t, errorf(ErrUnknownQueue, "%q", name)
}

// Result decodes the response. Declared.Created reports whether the binding is new.
func (c Bind) Result(response []byte) (Declared, error) { return readDeclared(response) }

// Result decodes the response to the command.
func (c Unbind) Result(response []byte) error { return readDone(response) }

func (m *Machine) applyBind(c Bind) ([]byte, *Error) {
	x, ok := m.exchanges.get(c.Exchange)
	if !ok {
		return nil, errorf(ErrUnknownExchange, "%q", c.Exchange)
	}
	if err := x.kind.checkPattern(c.Pattern); err != nil {
		return nil, err
	}
	if err := checkLabel(c.Label); err != nil {
		return nil, err
	}
	t, err := m.target(c.Queue, c.ToExchange)
	if err != nil {
		return nil, err
	}
	p, bound := x.search(c.Pattern, t.name(), c.Label)
	if !bound {
		m.bind(x, p, boundTarget{c.Pattern, c.Label, t})
	}
	return declaredResponse(!bound), nil
}

func (m *Machine) applyUnbind(c Unbind) ([]byte, *Error) {
	x, ok := m.exchanges.get(c.Exchange)
	if !ok {
		return nil, errorf(ErrUnknownExchange, "%q", c.Exchange)
	}
	name := c.Queue
	if c.ToExchange {
		name = exchangePrefix + name
	}
	chosen := x.matchingBindings(c, name)
	if marked, ok := markTopic(name); ok && chosen == nil {
		chosen = x.matchingBindings(c, marked)
	}
	if chosen == nil {
		return nil, errorf(ErrUnknownBinding, "of %q to %q by %q", c.Queue, c.Exchange, c.Pattern)
	}
	for _, b := range chosen {
		m.unbind(x, b)
	}
	if x.unused() {
		m.deleteExchange(x)
	}
	return doneResponse, nil
}

// matchingBindings returns the bindings to the named target that c should remove.
func (x *exchange) matchingBindings(c Unbind, name string) (all []boundTarget) {
	label := c.Label
	if label == NoLabel {
		label = ""
	}
	first, _ := x.search(c.Pattern, name, label)
	for b := range x.bindings.from(first) {
		labelMatches := c.Label == "" || b.label == label
		if b.pattern != c.Pattern || b.name() != name || !labelMatches {
			break
		}
		all = append(all, b)
	}
	return all
}
