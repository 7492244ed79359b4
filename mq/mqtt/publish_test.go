package mqtt_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

func TestRejectedMessageIsNotAcknowledged(t *testing.T) {
	for qos, refusal := range map[byte]string{1: "PUBACK 97", 2: "PUBREC 97"} {
		simulate(t, func(c *cluster) {
			reader := c.a.subscriber(hello{}, "#", 0)
			c.apply(mq.DeclareQueue{Queue: "full", Options: mq.QueueOptions{MaxBytes: 1, Overflow: mq.RejectPublish}})
			c.apply(mq.Bind{Exchange: "mqtt", Queue: "full", Pattern: "t"})
			refused := message{topic: "t", payload: "long", qos: qos, retain: true}
			old := c.a.connect(hello{v3: true, clean: true})
			old.publish(refused)
			old.sees("closed")

			p := c.a.connect(hello{})
			c.a.partition() // ensures that the second message is sent before the first is rejected
			p.publish(refused)
			p.publish(message{topic: "u", payload: "x", qos: qos})
			c.a.reconnect()
			p.sees(refusal, refusal[:6])
			reader.sees("u x QoS0")
			c.a.subscriber(hello{}, "t", 0).sees()
		})
	}
}

func TestNothingIsAcknowledgedBeforeItIsStored(t *testing.T) {
	for name, test := range map[string]struct {
		fail func(*server)
		do   func(p *peer)
	}{
		"PUBACK":   {failing[mq.Publish], func(p *peer) { p.publish(message{topic: "u", qos: 1}) }},
		"retained": {failing[mq.SetValue], func(p *peer) { p.publish(message{topic: "u", payload: "x", qos: 1, retain: true}) }},
		"PUBREC":   {failing[mq.SetValue], func(p *peer) { p.publish(message{topic: "u", qos: 2}) }},
		"PUBREL":   {failing[mq.SetValue], nil},
		"PUBCOMP":  {failing[mq.SetValue], func(p *peer) { p.acknowledge(pubrel, 7) }},
		"SUBACK":   {failing[mq.SetValue], func(p *peer) { p.subscribe("u", 1) }},
		"UNSUBACK": {failing[mq.SetValue], func(p *peer) { p.unsubscribe("t") }},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				p := c.a.subscriber(hello{client: "p", v3: true}, "t", 2)
				p.publish(message{topic: "t", qos: 2, id: 7})
				got := p.arrived()
				test.fail(c.a)
				if test.do == nil {
					p.acknowledge(pubrec, got[0].id+got[1].id-7)
				} else {
					test.do(p)
				}
				p.sees("closed")
			})
		})
	}
	simulate(t, func(c *cluster) {
		failing[mq.SetValue](c.a)
		c.a.greet(hello{}).sees("CONNACK 0088", "closed")
	})
}

func TestLargeRetainedMessage(t *testing.T) {
	simulate(t, func(c *cluster) {
		long := message{topic: "t", payload: strings.Repeat("x", 13<<20), qos: 1, retain: true}
		c.a.publish(long)
		require.Len(t, c.a.subscriber(hello{}, "t", 0).arrived()[0].payload, 13<<20)
	})
}

func TestRetainedMessageExpires(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.a.publish(message{topic: "t", payload: "x", retain: true, properties: messageExpiry(10)})
		time.Sleep(4 * time.Second)
		require.Equal(t, 6, c.a.subscriber(hello{}, "t", 0).arrived()[0].expiry)
		time.Sleep(6 * time.Second)
		c.a.subscriber(hello{}, "t", 0).sees()
	})
}

// TestExactlyOnce crashes a server before each of its commands in turn. The clients then continue
// on the other server, and each QoS 2 message must be delivered exactly once.
func TestExactlyOnce(t *testing.T) {
	for _, filter := range []string{"t", "$share/g/t"} {
		for crashIn, crashed := 1, true; crashed; crashIn++ {
			simulate(t, func(c *cluster) {
				reader, writer := c.a.subscriber(persistent("reader"), filter, 2), c.a.connect(persistent("writer"))
				c.a.set(func() { c.a.crashIn = crashIn })
				var got []string
				unreleased := map[int]bool{}
				read := func() {
					for _, p := range reader.drain() {
						switch {
						case p.kind == closed:
							reader = c.b.connect(persistent("reader"))
						case p.kind == pubrel:
							delete(unreleased, p.id)
						case !unreleased[p.id]:
							got, unreleased[p.id] = append(got, p.payload), true
						}
					}
				}
				complete := func(send func(), want byte) {
					for send(); writer.arrived()[0].kind != want; send() {
						writer = c.b.connect(persistent("writer"))
					}
					if read(); len(writer.packets) > 0 || c.a.dead {
						writer = c.b.connect(persistent("writer"))
					}
				}
				for i := range 3 {
					complete(func() { writer.publish(message{topic: "t", payload: fmt.Sprint(i), qos: 2, id: 1}) }, pubrec)
					complete(func() { writer.acknowledge(pubrel, 1) }, pubcomp)
				}
				read()
				read()
				require.Equal(t, []string{"0", "1", "2"}, got, "%s, crash before command %d", filter, crashIn)
				c.a.set(func() { crashed = c.a.dead })
			})
		}
	}
}
