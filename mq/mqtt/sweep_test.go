package mqtt_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// sweepDelay is the maximum time until a gateway performs a sweep that has become due.
const sweepDelay = 16 * time.Second

func expiring(topic string, seconds uint32) message {
	return message{topic: topic, payload: "x", qos: 1, retain: true, properties: messageExpiry(seconds)}
}

// retainedTopics returns the topics whose retained messages are stored, even if they have expired.
func (c *cluster) retainedTopics() (topics []string) {
	for _, name := range c.names("mqtt-retained/#") {
		topics = append(topics, strings.TrimPrefix(name, "mqtt-retained/"))
	}
	return topics
}

// storeOld stores a retained message with its payload in the JSON, as release 0.14 did.
func (c *cluster) storeOld(topic, payload string, expires time.Time) {
	value, err := json.Marshal(map[string]any{"properties": nil, "payload": []byte(payload), "expires": expires})
	require.NoError(c, err)
	c.apply(mq.SetValue{Name: "mqtt-retained/" + topic, Value: value})
}

func (c *cluster) retainedValue(topic string) string {
	found, err := front.Ask(c.queue, mq.FindValues{Filter: "mqtt-retained/" + topic})
	require.NoError(c, err)
	require.Len(c, found.Values, 1)
	return string(found.Values[0].Value)
}

// countSearches returns a function that reports how many pages of heads the server has requested.
func (s *server) countSearches() (count func() int) {
	searches := 0
	s.set(func() {
		s.fails = func(command mq.Command) bool {
			if _, ok := command.(mq.FindHeads); ok {
				searches++
			}
			return false
		}
	})
	return func() (n int) {
		s.set(func() { n = searches })
		return n
	}
}

// MQTT 5 §3.3.1.3 discards an expired retained message. A message without an interval never expires
// (§3.3.2.3.3).
func TestExpiredRetainedMessagesAreDeleted(t *testing.T) {
	simulate(t, func(c *cluster) {
		will := expiring("will", 60)
		c.a.connect(hello{will: &will}).drop()
		atMostOnce := expiring("qos0", 60)
		atMostOnce.qos = 0
		c.a.publish(expiring("$zero", 0), expiring("minute", 60), expiring("later", 600), atMostOnce, expiring("renewed", 60))
		c.b.publish(message{topic: "renewed", payload: "forever", qos: 1, retain: true})

		time.Sleep(59 * time.Second)
		require.Equal(t, []string{"later", "minute", "qos0", "renewed", "will"}, c.retainedTopics())
		time.Sleep(time.Second + sweepDelay)
		require.Equal(t, []string{"later", "renewed"}, c.retainedTopics())
		time.Sleep(540 * time.Second)
		require.Equal(t, []string{"renewed"}, c.retainedTopics())
	})
}

func TestSweepReadsEveryPage(t *testing.T) {
	simulate(t, func(c *cluster) {
		for i := range 60 {
			c.storeOld(fmt.Sprint(i), strings.Repeat("x", 4000), time.Time{})
		}
		c.start()
		for i := range 60 {
			require.Contains(t, c.retainedValue(fmt.Sprint(i)), "\x00xxx")
		}
	})
}

func TestSweepsAreRare(t *testing.T) {
	simulate(t, func(c *cluster) {
		searches := c.a.countSearches()
		c.a.publish(message{topic: "forever", payload: "x", retain: true}, expiring("later", 3600))
		time.Sleep(2 * time.Minute)
		require.Zero(t, searches(), "nothing has expired")
		for i := range 60 {
			c.a.publish(expiring(fmt.Sprint(i), 1))
			time.Sleep(time.Second)
		}
		require.LessOrEqual(t, searches(), 6)
		time.Sleep(sweepDelay)
		require.Equal(t, []string{"forever", "later"}, c.retainedTopics())
		before := searches()
		time.Sleep(2 * time.Minute)
		require.Equal(t, before, searches())
	})
}

func TestAnotherServerDeletesRetainedMessage(t *testing.T) {
	for name, end := range map[string]func(*cluster){
		"crash":            func(c *cluster) { c.a.crash() },
		"shutdown":         func(c *cluster) { c.a.stop() },
		"restart of both":  func(c *cluster) { c.a.crash(); c.b.crash(); c.start() },
		"failure of sweep": func(c *cluster) { c.a.crash(); c.b.failBriefly() },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(c *cluster) {
				c.a.publish(expiring("t", 120))
				end(c)
				time.Sleep(119 * time.Second)
				require.Equal(t, []string{"t"}, c.retainedTopics())
				time.Sleep(time.Second + sweepDelay)
				require.Empty(t, c.retainedTopics())
			})
		})
	}
}

// failBriefly makes the server's searches for heads fail for a minute.
func (s *server) failBriefly() {
	failing[mq.FindHeads](s)
	time.AfterFunc(time.Minute, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.fails = nil
	})
}

// A client changes a topic after a sweep has read its head, but before the sweep deletes or converts
// the value.
func TestSweepKeepsConcurrentChange(t *testing.T) {
	for _, expires := range []time.Time{{}, time.Unix(0, 0)} {
		for payload, want := range map[string][]string{"new": {"t new QoS1 retained"}, "": nil} {
			simulate(t, func(c *cluster) {
				c.storeOld("t", "old", expires)
				c.a.stop() // makes the other server sweep
				c.b.partitionAfterSearch()
				other := c.startWithout016()
				time.Sleep(10 * time.Second) // the minimum interval between sweeps
				c.b.set(func() {
					c.b.fails = nil
					require.True(t, c.b.cut, "the sweep must be in progress")
				})
				other.publish(message{topic: "t", payload: payload, qos: 1, retain: true})
				c.b.reconnect()
				c.b.subscriber(hello{}, "t", 1).sees(want...)
			})
		}
	}
}

// A server's estimate of the queue's time runs ahead while the queue's clock is stopped.
func TestSweepUsesReportedTime(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.a.publish(expiring("t", 30))
		failing[mq.Receive](c.a) // the responses report the queue's time
		time.Sleep(time.Minute)
		require.Equal(t, []string{"t"}, c.retainedTopics())
		c.a.set(func() { c.a.fails = nil })
		time.Sleep(sweepDelay)
		require.Empty(t, c.retainedTopics())
	})
}

// Release 0.3 stored wall clock dates, and this server's clock may be wrong.
func TestSweepAllowsMarginForWallClockDates(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.storeOld("t", "old", time.Now().Add(time.Minute-24*time.Hour))
		s := c.start()
		s.subscriber(hello{}, "t", 1).sees()
		time.Sleep(59 * time.Second)
		require.Equal(t, []string{"t"}, c.retainedTopics())
		time.Sleep(time.Second + sweepDelay)
		require.Empty(t, c.retainedTopics())
	})
}

// A converted message keeps its properties, and its remaining expiry interval (MQTT-3.3.2-6).
func TestConversionKeepsMessage(t *testing.T) {
	simulate(t, func(c *cluster) {
		const contentType = "\x03\x00\x04text"
		c.a.publish(message{topic: "t", payload: "a\x00b", qos: 2, retain: true, properties: messageExpiry(100) + contentType})
		want := c.a.subscriber(hello{}, "t", 2).arrived()
		value := c.retainedValue("t")
		head, payload, _ := strings.Cut(value, "\x00")
		var fields map[string]any
		require.NoError(t, json.Unmarshal([]byte(head), &fields))
		fields["payload"] = []byte(payload)
		old, err := json.Marshal(fields)
		require.NoError(t, err)
		require.NotContains(t, string(old), "\x00", "the sweep's condition must cover the whole of an old value")
		c.apply(mq.SetValue{Name: "mqtt-retained/t", Value: old})

		time.Sleep(40 * time.Second)
		s := c.start()
		require.Equal(t, value, c.retainedValue("t"))
		want[0].expiry = 60
		require.Equal(t, want, s.subscriber(hello{}, "t", 2).arrived())
	})
}

// The topic is cleared after the subscriber's server has found a message that release 0.14 stored,
// but before that server copies it to the session's queue.
func TestOldRetainedMessageIsNotDeliveredAfterDeletion(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.storeOld("t", "old", time.Time{})
		s := c.start()
		p := s.connect(hello{})
		s.partitionAfterSearch()
		p.subscribe("t", 1)
		s.set(func() { s.fails = nil })
		c.a.publish(message{topic: "t", qos: 1, retain: true})
		s.reconnect()
		p.gets("SUBACK 01", "t  QoS1")
	})
}

// A subscriber's server has read a message that release 0.14 stored, but has not yet copied it, when
// another server converts the value. The topic may then be cleared too.
func TestSubscriptionDuringConversion(t *testing.T) {
	for _, cleared := range []bool{false, true} {
		simulate(t, func(c *cluster) {
			c.storeOld("t", "old", time.Time{})
			p := c.b.connect(hello{})
			c.b.partitionAfterSearch()
			p.subscribe("t", 1)
			c.b.set(func() { c.b.fails = nil })
			require.NotContains(t, c.retainedValue("t"), "\x00")
			c.start()
			require.Contains(t, c.retainedValue("t"), "\x00")

			want := "t old QoS1 retained"
			if cleared {
				c.a.publish(message{topic: "t", qos: 1, retain: true})
				want = "t  QoS1"
			}
			c.b.reconnect()
			p.gets("SUBACK 01", want)
		})
	}
}

// Release 0.2 stored values of up to mq.MaxMessageBytes, so a command cannot contain both versions.
func TestLongestOldValueIsConverted(t *testing.T) {
	testflags.OnlySlow(t)
	simulate(t, func(c *cluster) {
		payload := strings.Repeat("x", mq.MaxMessageBytes/4*3-100) // base64 adds a third
		c.storeOld("long", payload, time.Time{})
		s := c.start()
		s.set(func() { require.Less(t, s.bytes, mq.MaxMessageBytes) })
		require.True(t, strings.HasSuffix(c.retainedValue("long"), "\x00"+payload), "the value was not converted")
		require.Len(t, s.subscriber(hello{}, "long", 0).arrived()[0].payload, len(payload))
	})
}

func TestSweepWaitsForUpgrade(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.a.stop()
		c.b.stop()
		c.storeOld("old", "x", time.Time{})
		s := c.startWithout016()
		s.publish(expiring("t", 1))
		s.subscriber(hello{}, "old", 1).sees("old x QoS1 retained")
		time.Sleep(time.Minute)
		require.Equal(t, []string{"old", "t"}, c.retainedTopics())
		require.NotContains(t, c.retainedValue("old"), "\x00")

		s.set(func() { s.before016 = false })
		time.Sleep(sweepDelay)
		require.Equal(t, []string{"old"}, c.retainedTopics())
		require.Contains(t, c.retainedValue("old"), "\x00")
	})
}
