package broker_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/broker"
)

// Maximum-size messages must pass unchanged through a follower and through snapshot files.
func TestMaximumSizeMessages(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		t.Run(protocol, func(t *testing.T) {
			c := newCluster(t, protocol, false)
			c.do(1, mq.DeclareQueue{Queue: "q"})
			body := func(i byte) []byte { return bytes.Repeat([]byte{i, 1, 2, 3}, mq.MaxMessageBytes/4) }
			for i := range byte(3) {
				c.do(2, mq.Publish{Key: "q", Messages: [][]byte{body(i)}})
			}
			receive := mq.Receive{Queue: "q", Max: 1, Remove: true}
			for i := range byte(3) {
				received, err := receive.Result(c.do(3, receive))
				require.NoError(t, err)
				require.True(t, bytes.Equal(body(i), received.Deliveries[0].Body))
			}
		})
	}
}
