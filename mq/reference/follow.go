package reference

import (
	"encoding/binary"
	"time"

	"quorumlab/mq"
)

// Follow advances the clock to the timestamp in the first 16 bytes of an encoded command, and then
// applies the command. It returns the decoded command and the result of [Machine.Apply], or nil,
// nil if the command is malformed.
func (m *Machine) Follow(command []byte) (c mq.Command, want any) {
	c, err := mq.Decode(command)
	if err != nil {
		return nil, nil
	}
	m.Tick(binary.LittleEndian.Uint64(command), time.Duration(binary.LittleEndian.Uint64(command[8:])))
	return c, m.Apply(c)
}

// Ask evaluates an encoded read-only command without advancing the clock. It returns the decoded
// command and its result, or nil, nil if the command is malformed or not read-only.
func (m *Machine) Ask(query []byte) (c mq.Command, want any) {
	c, err := mq.Decode(query)
	if err != nil || !c.ReadOnly() {
		return nil, nil
	}
	return c, m.Apply(c)
}
