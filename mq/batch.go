package mq

import "encoding/binary"

// Batch applies several commands, in order, as one log entry. It is for servers that pass
// on the commands of many clients. Each command is applied or refused by itself, with its
// own answer. An empty batch only lets time pass.
//
// If the answers become longer than MaxBatchAnswer, the remaining commands are not
// applied. Send them again in the next batch.
type Batch struct {
	change
	commands []byte // each follows its length
}

// MaxBatchAnswer is the length of the answers to a Batch after which it ends.
const MaxBatchAnswer = 4 << 20

// batchPrefix is the number of bytes of a command's length.
const batchPrefix = 4

// Add adds a command, which may be changed afterwards.
func (c *Batch) Add(command Command) {
	start := len(c.commands)
	c.commands = append(c.commands, make([]byte, batchPrefix)...)
	c.commands = command.appendTo(append(c.commands, byte(command.kind())))
	binary.LittleEndian.PutUint32(c.commands[start:], uint32(len(c.commands)-start-batchPrefix))
}

// Size returns the length of the encoded commands.
func (c Batch) Size() int { return len(c.commands) }

// Skip removes the first n commands.
func (c *Batch) Skip(n int) {
	for ; n > 0 && len(c.commands) > 0; n-- {
		_, c.commands = cutBatched(c.commands)
	}
}

// Commands decodes the commands. A malformed one is nil.
func (c Batch) Commands() []Command {
	var list []Command
	for rest := c.commands; len(rest) > 0; {
		var command []byte
		command, rest = cutBatched(rest)
		list = append(list, decodeBatched(command, new(Machine).decode))
	}
	return list
}

// cutBatched returns the first command of a batch and the others.
func cutBatched(b []byte) (command, rest []byte) {
	end := batchPrefix + binary.LittleEndian.Uint32(b)
	return b[batchPrefix:end:end], b[end:]
}

func (c Batch) kind() kind { return kindBatch }

func (c Batch) appendTo(b []byte) []byte { return append(b, c.commands...) }

func decodeBatch(r *reader) Batch {
	c := Batch{commands: r.rest}
	for !r.failed && len(r.rest) > 0 {
		if len(r.rest) < batchPrefix || uint64(binary.LittleEndian.Uint32(r.rest)) > uint64(len(r.rest)-batchPrefix) {
			r.fail()
			break
		}
		_, r.rest = cutBatched(r.rest)
	}
	return c
}

// decodeBatched decodes a command of a batch. A batch in a batch is malformed.
func decodeBatched(command []byte, decode func([]byte) Command) Command {
	if len(command) > 0 && kind(command[0]) == kindBatch {
		return nil
	}
	return decode(command)
}

// Result returns the answers to the first commands, in order. They share the memory of
// the answer.
func (c Batch) Result(response []byte) ([][]byte, error) {
	r, err := readResponse(response)
	if err != nil {
		return nil, err
	}
	var responses [][]byte
	for rest := c.commands; len(r.rest) > 0; {
		if len(rest) == 0 {
			return nil, errorf(ErrMalformed, "more answers than commands")
		}
		_, rest = cutBatched(rest)
		responses = append(responses, r.bytes())
	}
	return responses, r.finish()
}

func (m *Machine) applyBatch(c Batch) ([]byte, *Error) {
	responses := append(m.responses[:0], 0)
	for rest := c.commands; len(rest) > 0 && len(responses) < MaxBatchAnswer; {
		var command []byte
		command, rest = cutBatched(rest)
		responses = appendResponse(responses, m.executeNested(decodeBatched(command, m.decodeOnce)))
	}
	return m.finishResponse(responses, &m.responses), nil
}
