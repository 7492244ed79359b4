package linearizability

import (
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"math"
	"strconv"
	"time"

	"quorumlab/internal/history/position"
)

// Compact is a history in memory of its own, which needs 32 bytes for each operation and
// has each text only once. It is meant for millions of operations: a [History] needs four
// times as much, and the garbage collector has to look into it.
type Compact struct {
	operations   list[packed]
	texts        textTable
	inputs       []packedInput
	orderTracker orderTracker
	unknown      int
}

// packed is an operation.
type packed struct {
	call, ret    int64
	key, in, out packedValue
	tag          tag
}

// tag packs the client, the index in inputs and the outcome of an operation.
type tag uint32

// maxClients is the number of clients that fit into a tag.
const maxClients = 1 << 24

func newTag(client int, input uint8, o Outcome) tag { return tag(client)<<8 | tag(input)<<2 | tag(o) }

func (t tag) client() int      { return int(t >> 8) }
func (t tag) input() uint8     { return uint8(t) >> 2 }
func (t tag) outcome() Outcome { return Outcome(t & 3) }

// packedInput is a kind of input. Either none or one of the constructors is set.
type packedInput struct {
	name   string
	fixed  Input                   // an input without an argument
	ofText func(text string) Input // an input with a text
}

// packedValue is nil if it is zero, a small integer if it is negative, and otherwise the
// number of a text plus one.
type packedValue int32

// Owners of texts that are not strings.
const (
	ownsString int32 = iota
	ownsInteger
	ownsBool
	ownsPair // the two values of a CompareAndSwap, of four bytes each
)

// ReadCompact reads a history like [ReadHistory]. It returns nil for histories that need a
// History, which may be invalid: if operations are not in the order of their calls, and if
// there is a Consume.
func ReadCompact(r io.Reader) *Compact {
	c := &Compact{orderTracker: newOrderTracker(), texts: newTextTable()}
	var p lineParser
	err := readLines(r, false, func(line []byte) error {
		p.line++
		f, err := p.parseFields(line)
		if err != nil {
			return err
		}
		if c.addFrequent(&f) {
			return nil
		}
		op, err := p.valid(f)
		if err == nil && !c.add(op) {
			return errNotSimple
		}
		return err
	})
	if err != nil || c.operations.len == 0 {
		return nil
	}
	c.texts.slots = nil // no more texts will come
	return c
}

// add adds a valid operation. It returns false if there is no room for it here.
func (c *Compact) add(op Operation) bool {
	input, argument, fits := c.packInput(op.Input)
	if !fits || isWide(op.Output) || op.Client >= maxClients || !c.orderTracker.take(op.Client, op.Call, op.Return, op.Outcome != OutcomeUnknown) {
		return false
	}
	if op.Outcome == OutcomeUnknown {
		c.unknown++
	}
	c.append(op.Key, packed{
		call: op.Call, ret: op.Return, tag: newTag(op.Client, input, op.Outcome), in: argument, out: c.pack(op.Output),
	})
	return true
}

func (c *Compact) append(key string, o packed) {
	if key != "" {
		o.key = c.number(ownsString, []byte(key))
	}
	c.operations.add(o)
}

// addFrequent adds an answered operation that sends or returns a text, or nothing. Most long histories
// consist of these, and creating them first would take twice as long. It returns false for all others, valid
// or not, and for the first of each kind.
func (c *Compact) addFrequent(f *fields) bool {
	kind := c.kind(f.op)
	if kind == len(c.inputs) || f.outcome != "ok" || !f.hasClient || !f.hasCall || !f.hasReturn || f.ret < f.call ||
		f.client < 0 || f.client >= maxClients {
		return false
	}
	o := packed{call: f.call, ret: f.ret, tag: newTag(f.client, uint8(kind), OutcomeOK)}
	sent, returned := f.in, f.out
	switch {
	case f.op == "enqueue" || f.op == "write":
		if !isPlainText(sent) || !isNull(returned) {
			return false
		}
		o.in = c.number(ownsString, sent[1:len(sent)-1])
	case c.inputs[kind].fixed != nil && isNull(sent) && isPlainText(returned):
		o.out = packedValue(c.texts.recall(ownsString, returned[1:len(returned)-1]) + 1)
	case c.inputs[kind].fixed == nil || !isNull(sent) || string(returned) != "null":
		return false
	}
	if !c.orderTracker.take(f.client, f.call, f.ret, true) {
		return false
	}
	c.append(f.key, o)
	return true
}

// kind returns the index of a kind of input, or the length of the list.
func (c *Compact) kind(name string) int {
	for i := range c.inputs {
		if c.inputs[i].name == name {
			return i
		}
	}
	return len(c.inputs)
}

func (c *Compact) packInput(in Input) (kind uint8, argument packedValue, fits bool) {
	name := in.op()
	kind = uint8(c.kind(name))
	if int(kind) == len(c.inputs) {
		c.inputs = append(c.inputs, packedInput{name, nullaryInputs[name], stringInputs[name]})
	}
	switch in := in.(type) {
	case Consume:
		return kind, 0, false
	case Write:
		argument = c.pack(in.Value)
	case CompareAndSwap:
		pair := binary.LittleEndian.AppendUint32(nil, uint32(c.pack(in.Old)))
		argument = c.number(ownsPair, binary.LittleEndian.AppendUint32(pair, uint32(c.pack(in.New))))
	case Add:
		argument = c.pack(in.Delta)
	case Poll:
		argument = c.pack(in.Offset)
	default:
		text, has := text(in)
		if !has {
			return kind, 0, c.inputs[kind].fixed != nil
		}
		argument = c.pack(text)
	}
	return kind, argument, true
}

func (c *Compact) input(o *packed) Input {
	kind := &c.inputs[o.tag.input()]
	switch {
	case kind.fixed != nil:
		return kind.fixed
	case kind.ofText != nil:
		return kind.ofText(c.texts.text(int32(o.in - 1)))
	}
	switch kind.name {
	case "write":
		return Write{c.unpack(o.in)}
	case "cas":
		pair := []byte(c.texts.text(int32(o.in - 1)))
		value := func(b []byte) any { return c.unpack(packedValue(binary.LittleEndian.Uint32(b))) }
		return CompareAndSwap{value(pair), value(pair[4:])}
	case "add":
		return Add{c.unpack(o.in).(int64)}
	case "poll":
		return Poll{c.unpack(o.in).(int64)}
	}
	panic(fmt.Sprintf("linearizability: unexpected input %q", kind.name))
}

// pack returns a value of a valid operation as a number.
func (c *Compact) pack(value any) packedValue {
	var digits [20]byte
	switch v := value.(type) {
	case string:
		return c.number(ownsString, []byte(v))
	case bool:
		return c.number(ownsBool, strconv.AppendBool(digits[:0], v))
	case int64:
		if v >= 0 && v < math.MaxInt32 {
			return packedValue(-1 - v)
		}
		return c.number(ownsInteger, strconv.AppendInt(digits[:0], v, 10))
	}
	return 0
}

func (c *Compact) number(owner int32, text []byte) packedValue {
	i, _ := c.texts.number(owner, text)
	return packedValue(i + 1)
}

// owner returns the type of a value.
func (c *Compact) owner(v packedValue) int32 {
	switch {
	case v == 0:
		return none
	case v < 0:
		return ownsInteger
	}
	return c.texts.rows.at(int32(v - 1)).owner
}

func (c *Compact) unpack(v packedValue) any {
	if v == 0 {
		return nil
	}
	if v < 0 {
		return int64(-1 - v)
	}
	text := c.texts.text(int32(v - 1))
	switch c.owner(v) {
	case ownsInteger:
		n, _ := strconv.ParseInt(text, 10, 64)
		return n
	case ownsBool:
		return text == "true"
	}
	return text
}

func (c *Compact) packed(i int32) *packed { return c.operations.at(i) }

func (c *Compact) at(i int32) Operation {
	o := c.packed(i)
	return Operation{
		Client: o.tag.client(), Key: c.key(i), Input: c.input(o), Output: c.unpack(o.out),
		Call: o.call, Return: o.ret, Outcome: o.tag.outcome(),
	}
}

func (c *Compact) when(i int32) times {
	o := c.packed(i)
	return times{o.call, o.ret, o.tag.outcome()}
}

func (c *Compact) shape(i int32) (sends, returned bool) {
	o := c.packed(i)
	return c.inputs[o.tag.input()].ofText != nil, o.out != 0
}

func (c *Compact) key(i int32) string {
	if key := c.packed(i).key; key != 0 {
		return c.texts.text(int32(key - 1))
	}
	return ""
}

// textOf returns the number of the text that an operation sends or returns.
func (c *Compact) textOf(i int32) int32 {
	o := c.packed(i)
	if c.inputs[o.tag.input()].ofText != nil {
		return int32(o.in - 1)
	}
	return int32(o.out - 1)
}

func (c *Compact) len() int { return c.operations.len }

// Len returns the number of operations.
func (c *Compact) Len() int { return c.len() }

// Unknown returns the number of operations with unknown outcome.
func (c *Compact) Unknown() int { return c.unknown }

// Has reports whether there are operations with a name, such as "read".
func (c *Compact) Has(name string) bool { return c.kind(name) < len(c.inputs) }

// All returns the operations in their order.
func (c *Compact) All() iter.Seq[Operation] {
	return func(yield func(Operation) bool) {
		for i := range c.len() {
			if !yield(c.at(int32(i))) {
				return
			}
		}
	}
}

// Check is like the function [Check]. An operation that the model doesn't have is an error.
func (c *Compact) Check(m Model, timeout time.Duration) (Report, error) {
	if err := m.checkArguments(nil, timeout); err != nil {
		return Report{}, err
	}
	accepted := make(map[[4]int32]bool) // a model accepts operations by their types
	for i := range int32(c.len()) {
		o := c.packed(i)
		types := [4]int32{int32(o.tag.input()), int32(o.tag.outcome()), c.owner(o.in), c.owner(o.out)}
		if accepted[types] {
			continue
		}
		if err := m.accepts(c.at(i)); err != nil {
			return Report{}, position.Errorf("%v: %w", position.Operation(int(i)), err)
		}
		accepted[types] = true
	}
	return m.check(c, timeout)
}
