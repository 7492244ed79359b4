package linearizability

import (
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"math"
	"strconv"
	"time"

	"quorumlab/internal/checkers/position"
)

// Compact is a memory-efficient representation of a history with millions of operations. It uses 32
// bytes per operation and stores each distinct string once. A [History] needs four times as much
// memory, and contains pointers that the garbage collector must scan.
type Compact struct {
	operations   list[packed]
	texts        textTable
	inputs       []packedInput
	orderTracker orderTracker
	unknown      int
}

// packed is the pointer-free, 32-byte encoding of an Operation.
type packed struct {
	call, ret    int64
	key, in, out packedValue
	tag          tag
}

// tag packs an operation's client number, its index in Compact.inputs and its outcome into 32 bits.
type tag uint32

// maxClients is the number of distinct client numbers that a tag can represent.
const maxClients = 1 << 24

func newTag(client int, input uint8, o Outcome) tag { return tag(client)<<8 | tag(input)<<2 | tag(o) }

func (t tag) client() int      { return int(t >> 8) }
func (t tag) input() uint8     { return uint8(t) >> 2 }
func (t tag) outcome() Outcome { return Outcome(t & 3) }

// packedInput describes how to reconstruct one type of Input, such as Read or Enqueue, from its
// compact encoding. At most one of fixed and ofText is set.
type packedInput struct {
	name   string
	fixed  Input                   // the input itself, if it takes no argument
	ofText func(text string) Input // constructor for an input that takes a string
}

// packedValue encodes a value in 32 bits. Zero represents nil, a negative number v represents the
// integer -1-v, and a positive number v refers to entry v-1 of the string table.
type packedValue int32

// The string table stores values of every type as strings. These constants, kept in each entry's
// owner field, record the value's original type.
const (
	ownsString int32 = iota
	ownsInteger
	ownsBool
	ownsPair // the old and new values of a CompareAndSwap, four bytes each
)

// ReadCompact is like [ReadHistory], but returns the compact representation. It returns nil if the
// input is empty or invalid, or cannot be represented compactly, for example because the operations
// are not sorted by call time or include a Consume. In that case, use ReadHistory instead.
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
	c.texts.slots = nil // free the hash table, since no more strings will be added
	return c
}

// add appends a valid operation. It returns false if the compact form cannot represent the
// operation.
func (c *Compact) add(op Operation) bool {
	input, argument, fits := c.packInput(op.Input)
	if !fits || isWide(op.Output) || op.Client >= maxClients {
		return false
	}
	if !c.orderTracker.take(op.Client, op.Call, op.Return, op.Outcome != OutcomeUnknown) {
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

// addFrequent is a fast path for successful operations that send or return at most one string.
// These make up most long histories, and building an Operation for each would double the parsing
// time. addFrequent returns false for any other line, valid or not, and for the first operation of
// each input type.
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

// kind returns the index of the named input type in c.inputs, or len(c.inputs) if it is not
// present.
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

// pack encodes an input or output value of a valid operation.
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

// owner returns the constant, such as ownsString or ownsInteger, that identifies the type of the
// encoded value v. It returns none if v encodes nil.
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

// textOf returns the string table index of the string that operation i sends or returns.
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

// Unknown returns the number of operations whose outcome is unknown.
func (c *Compact) Unknown() int { return c.unknown }

// Has reports whether the history contains an operation with the given name, such as "read".
func (c *Compact) Has(name string) bool { return c.kind(name) < len(c.inputs) }

// All returns an iterator over the operations, in file order.
func (c *Compact) All() iter.Seq[Operation] {
	return func(yield func(Operation) bool) {
		for i := range c.len() {
			if !yield(c.at(int32(i))) {
				return
			}
		}
	}
}

// Check is like the package-level [Check] function. It returns an error if the history contains an
// operation that the model does not support.
func (c *Compact) Check(m Model, timeout time.Duration) (Report, error) {
	if err := m.checkArguments(nil, timeout); err != nil {
		return Report{}, err
	}
	// Validate each combination of operation kind, outcome, and input and output types only once.
	accepted := make(map[[4]int32]bool)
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
