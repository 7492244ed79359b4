package mqtt_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/budget"
)

func TestRetainedMessageIsNotCopiedPerSubscriber(t *testing.T) {
	simulate(t, func(c *cluster) {
		payload := strings.Repeat("x", 100_000)
		c.a.publish(message{topic: "t", payload: payload, qos: 1, retain: true})
		for qos := range byte(3) {
			require.Len(t, c.b.subscriber(hello{}, "t", qos).arrived(), 1)
		}
		c.b.set(func() {
			require.Less(t, c.b.bytes, len(payload), "the commands must not contain a copy of the payload")
		})
	})
}

// With little memory, the server reads retained messages in multiple pages, and needs a second
// request for a large message.
func TestRetainedMessagesWithLittleMemory(t *testing.T) {
	simulate(t, func(c *cluster) {
		const topics = 30
		for i := range topics {
			c.a.publish(message{topic: fmt.Sprint(i), payload: strings.Repeat("x", 50_000/(1+i)), qos: 1, retain: true})
		}
		s := c.startWith(budget.New(1 << 20))
		p := s.subscriber(persistent("p"), "#", 1)
		require.Len(t, p.arrived(), topics)
		p.drop()
		require.Len(t, s.connect(persistent("p")).arrived(), topics, "unacknowledged retained messages must be resent")
	})
}
