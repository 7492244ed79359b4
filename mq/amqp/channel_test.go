package amqp

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/budget"
)

// A client starts a maximum-size message on one channel after another, and never finishes any.
// The server must reject the header that takes the connection's total over the limit.
func TestIncompleteMessagesAreLimitedPerConnection(t *testing.T) {
	const maxHeld = 256 << 20
	c := &connection{channels: map[uint16]*channel{}, client: budget.New(budget.DefaultMemory).Connect(nil, nil)}
	header := append(binary.BigEndian.AppendUint64([]byte{0, basicClass, 0, 0}, maxMessage), 0, 0)
	for number := range uint16(maxHeld/maxMessage + 1) {
		ch := newChannel(c, number)
		c.channels[number], ch.content.waiting = ch, true
		require.Equal(t, number == maxHeld/maxMessage, ch.header(header) != nil, "channel %d", number)
	}
}
