package mq

import "encoding/binary"

// Fenced applies commands for a gateway, unless it has ended. A server that was cut off can't
// take back the commands that are on their way. Without a fence, they could overwrite what
// another server has done for its clients since.
//
// The commands are applied in one step, so a crash never separates them. The first one that is
// refused is the last; those before it stay applied. They must not be batches or fenced.
//
// Errors: ErrUnknownGateway.
type Fenced struct {
	change
	Gateway GatewayID
	Batch   Batch
}

func (c Fenced) kind() kind { return kindFenced }

func (c Fenced) appendTo(b []byte) []byte {
	return c.Batch.appendTo(binary.AppendUvarint(b, uint64(c.Gateway)))
}

func decodeFenced(r *reader) Fenced {
	return Fenced{Gateway: GatewayID(r.number32()), Batch: decodeBatch(r)}
}

// Result returns the answers to the commands, up to the first refusal.
func (c Fenced) Result(response []byte) ([][]byte, error) { return c.Batch.Result(response) }

func (m *Machine) applyFenced(c Fenced) ([]byte, *Error) {
	if _, alive := m.findGateway(c.Gateway); !alive {
		return nil, errorf(ErrUnknownGateway, "%d", c.Gateway)
	}
	responses := append(m.fenced[:0], 0)
	for rest := c.Batch.commands; len(rest) > 0; {
		var encoded []byte
		var command Command
		if encoded, rest = cutBatched(rest); len(encoded) > 0 && kind(encoded[0]) != kindFenced {
			command = decodeBatched(encoded, m.decode)
		}
		response := m.executeNested(command)
		if responses = appendResponse(responses, response); response[0] != 0 {
			break
		}
	}
	return m.finishResponse(responses, &m.fenced), nil
}
