package mqtt_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/budget"
)

func TestSubscribersShareARetainedMessage(t *testing.T) {
	simulate(t, func(c *cluster) {
		payload := strings.Repeat("x", 100_000)
		c.a.publish(message{topic: "t", payload: payload, qos: 1, retain: true})
		for qos := range byte(3) {
			require.Len(t, c.b.subscriber(hello{}, "t", qos).arrived(), 1)
		}
		c.b.set(func() { require.Less(t, c.b.bytes, len(payload), "bytes of all commands") })
	})
}

// With little memory, the server reads the retained messages in several pages, and asks twice for a long one.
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
		require.Len(t, s.connect(persistent("p")).arrived(), topics, "they were not acknowledged")
	})
}
