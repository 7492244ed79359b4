package mq

import "encoding/binary"

// Batch applies multiple commands in order as a single log entry. It is intended for servers that
// forward commands on behalf of many clients. Each command succeeds or fails independently and has
// its own response. An empty batch only advances the state machine's clock.
//
// Once the combined responses reach [MaxBatchAnswer] bytes, the remaining commands are skipped. The
// caller should resend them in the next batch.
type Batch struct {
	change
	commands []byte // length-prefixed encoded commands
}

// MaxBatchAnswer is the combined response size, in bytes, at which a [Batch] stops applying
// commands.
const MaxBatchAnswer = 4 << 20

// batchPrefix is the size in bytes of the length prefix of each command in a batch.
const batchPrefix = 4

// Add encodes command and appends it to the batch. The caller may modify command afterwards.
func (c *Batch) Add(command Command) {
	start := len(c.commands)
	c.commands = append(c.commands, make([]byte, batchPrefix)...)
	c.commands = command.appendTo(append(c.commands, byte(command.kind())))
	binary.LittleEndian.PutUint32(c.commands[start:], uint32(len(c.commands)-start-batchPrefix))
}

// Size returns the total size of the encoded commands in bytes.
func (c Batch) Size() int { return len(c.commands) }

// Skip removes the first n commands from the batch.
func (c *Batch) Skip(n int) {
	for ; n > 0 && len(c.commands) > 0; n-- {
		_, c.commands = cutBatched(c.commands)
	}
}

// Commands decodes and returns the commands in the batch. A malformed command is returned as nil.
func (c Batch) Commands() []Command {
	var list []Command
	for rest := c.commands; len(rest) > 0; {
		var command []byte
		command, rest = cutBatched(rest)
		list = append(list, decodeBatched(command, new(Machine).decode))
	}
	return list
}

// cutBatched splits an encoded batch into its first command and the remaining commands.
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

// decodeBatched decodes one command from a batch. Batches cannot be nested, so it returns nil for a
// nested batch.
func decodeBatched(command []byte, decode func([]byte) Command) Command {
	if len(command) > 0 && kind(command[0]) == kindBatch {
		return nil
	}
	return decode(command)
}

// Result splits the batch's response into one response per applied command, in order. There may be
// fewer responses than commands. The returned slices alias response.
func (c Batch) Result(response []byte) ([][]byte, error) {
	r, err := readResponse(response)
	if err != nil {
		return nil, err
	}
	var responses [][]byte
	for rest := c.commands; len(r.rest) > 0; {
		if len(rest) == 0 {
			return nil, errorf(ErrMalformed, "more responses than commands")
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
