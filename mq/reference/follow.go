package reference

import (
	"encoding/binary"
	"time"

	"quorumlab/mq"
)

// Follow applies an encoded command at the time of its timestamp, which takes up the
// first sixteen bytes. It returns the command and the result of Apply, or nil if the
// command is malformed.
func (m *Machine) Follow(command []byte) (c mq.Command, want any) {
	c, err := mq.Decode(command)
	if err != nil {
		return nil, nil
	}
	m.Tick(binary.LittleEndian.Uint64(command), time.Duration(binary.LittleEndian.Uint64(command[8:])))
	return c, m.Apply(c)
}

// Ask answers an encoded read-only command. It doesn't advance time.
func (m *Machine) Ask(query []byte) (c mq.Command, want any) {
	c, err := mq.Decode(query)
	if err != nil || !c.ReadOnly() {
		return nil, nil
	}
	return c, m.Apply(c)
}
