package mq

import "encoding/binary"

// Fenced applies a batch of commands only if the given gateway is still alive. A server that is
// partitioned from the cluster cannot recall the commands that it has in flight. Without fencing,
// those commands could overwrite changes that another server has since made for the same clients.
//
// The commands are applied in a single step, so a crash cannot interrupt them. Processing stops at
// the first command that fails, but earlier commands are not rolled back. The batch must not
// contain Batch or Fenced commands.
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

// Result returns one response per command, up to and including the first command that failed.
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
