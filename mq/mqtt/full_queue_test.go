package mqtt_test

import (
	"fmt"
	"testing"
	"time"

	"quorumlab/mq"
)

// bindFullQueue binds a queue that rejects every payload of more than one byte.
func (c *cluster) bindFullQueue() {
	c.apply(mq.DeclareQueue{Queue: "full", Options: mq.QueueOptions{MaxBytes: 1, Overflow: mq.RejectPublish}})
	c.apply(mq.Bind{Exchange: "mqtt", Queue: "full", Pattern: "#"})
}

// Nobody retries a QoS 0 message or a will, so a full queue must not withhold it from subscribers.
// TestRejectedMessageIsNotAcknowledged covers the other messages.
func TestFullQueueDoesNotWithholdFinalMessage(t *testing.T) {
	senders := map[string]func(*server, hello, message){
		"QoS 0": func(s *server, h hello, m message) {
			p := s.connect(h)
			p.publish(m)
			p.sees()
		},
	}
	for qos := range byte(3) {
		senders[fmt.Sprint("will with QoS ", qos)] = func(s *server, h hello, m message) {
			m.qos, h.will = qos, &m
			s.connect(h).drop()
		}
	}
	for name, send := range senders {
		for _, v3 := range []bool{false, true} {
			for _, retain := range []bool{false, true} {
				t.Run(fmt.Sprint(name, "/v3=", v3, "/retain=", retain), func(t *testing.T) {
					simulate(t, func(c *cluster) {
						reader := c.b.subscriber(hello{}, "t", 0)
						c.bindFullQueue()
						send(c.a, hello{client: "p", v3: v3, clean: true}, message{topic: "t", payload: "long", retain: retain})
						reader.sees("t long QoS0")
						if retain {
							c.b.subscriber(hello{}, "t", 0).sees("t long QoS0 retained")
						}
					})
				})
			}
		}
	}
}

// The server crashes before each of the commands with which it closes a session. Although a full
// queue rejects the will, the subscriber must receive it exactly once.
func TestWillIsSentOnceDespiteFullQueue(t *testing.T) {
	for crashIn, crashed := 1, true; crashed; crashIn++ {
		simulate(t, func(c *cluster) {
			reader := c.b.subscriber(hello{}, "status", 0)
			c.bindFullQueue()
			device := c.a.connect(withWill("gone", 0))
			c.a.set(func() { c.a.crashIn = crashIn })
			device.drop()
			c.a.set(func() { crashed, c.a.crashIn = c.a.dead, 0 })
			time.Sleep(time.Minute)
			reader.sees("status gone QoS0")
		})
	}
}

func TestFullQueueBeforeUpgrade(t *testing.T) {
	simulate(t, func(c *cluster) {
		reader := c.b.subscriber(hello{}, "t", 0)
		c.bindFullQueue()
		m := message{topic: "t", payload: "long"}
		p := c.startWithout016().connect(hello{will: &m})
		p.publish(m)
		p.drop()
		reader.sees()
	})
}
