package mqtt_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func withWill(payload string, delay uint32) hello {
	h := persistent("device")
	h.will = &message{topic: "status", payload: payload, retain: true, properties: willDelay(delay)}
	return h
}

func TestDelayedWill(t *testing.T) {
	simulate(t, func(c *cluster) {
		heir := c.b.subscriber(hello{}, "status", 0)
		c.a.connect(withWill("first", 3)).drop()
		time.Sleep(time.Second)
		device := c.b.connect(withWill("second", 3))
		time.Sleep(5 * time.Second)
		device.drop()
		time.Sleep(2 * time.Second)
		heir.sees()
		time.Sleep(time.Second)
		heir.sees("status second QoS0")

		c.a.connect(withWill("third", 3)).drop()
		c.a.connect(hello{client: "device", clean: true})
		heir.sees("status third QoS0")
	})
}

func TestEmptyDisconnectDiscardsWill(t *testing.T) {
	simulate(t, func(c *cluster) {
		heir, device := c.b.subscriber(hello{}, "status", 0), c.a.connect(withWill("gone", 0))
		device.send(disconnect<<4, "")
		device.sees("closed")
		heir.sees()
	})
}

func TestWillDelayAndSessionExpirySurviveCrash(t *testing.T) {
	simulate(t, func(c *cluster) {
		heir := c.b.subscriber(hello{}, "status", 0)
		h := withWill("gone", 20)
		h.properties = sessionExpiry(60)
		c.a.connect(h)
		c.a.crash()
		time.Sleep(25 * time.Second)
		heir.sees()
		time.Sleep(10 * time.Second)
		heir.sees("status gone QoS0")
		c.b.subscriber(hello{}, "status", 0).sees("status gone QoS0 retained")
		require.NotEmpty(t, c.names("mqtt-session/device"))
		time.Sleep(time.Minute)
		require.Empty(t, c.names("mqtt-session/device"))
	})
}

func TestTakeOverFromClientThatDoesNotRead(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.a.subscriber(persistent("p"), "t", 1).drop()
		for _, s := range c.servers {
			newClient(c.a.dial(), persistent("p"))
			synctest.Wait()
			began := time.Now()
			s.connect(persistent("p")).drop()
			require.Less(t, time.Since(began), time.Second)
		}
	})
}

func TestTakeOverFromDeadServer(t *testing.T) {
	simulate(t, func(c *cluster) {
		heir, device := c.b.subscriber(hello{}, "status", 0), c.a.subscriber(withWill("gone", 0), "t", 1)
		c.b.publish(task)
		device.sees("t x QoS1")
		c.a.crash()
		began := time.Now()
		c.b.connect(withWill("again", 0)).sees("t x QoS1 dup")
		require.Less(t, time.Since(began), time.Second)
		time.Sleep(time.Minute)
		heir.sees("status gone QoS0")
	})
}

func TestTakeOverFromSlowServerLeavesOtherClientsConnected(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.noExits.Store(true)
		other := c.a.subscriber(hello{}, "t", 1)
		c.a.subscriber(persistent("p"), "u", 1)
		c.a.partition()
		p := c.b.greet(persistent("p"))
		time.Sleep(3 * time.Second)
		c.a.reconnect()
		require.Equal(t, "CONNACK 0100", (<-p.packets).String())
		time.Sleep(time.Minute)
		c.b.publish(task)
		other.sees("t x QoS1")
	})
}

// Commands from a partitioned server may arrive after another server has taken over the session.
// They must have no effect.
func TestStaleCommandsAfterTakeOverAreIgnored(t *testing.T) {
	simulate(t, func(c *cluster) {
		p := c.a.subscriber(persistent("p"), "t", 1)
		c.a.partition()
		p.unsubscribe("t")
		p.drop()
		c.b.subscriber(persistent("p"), "t", 1).drop()
		c.a.reconnect()
		c.b.publish(task)
		c.b.connect(persistent("p")).sees("t x QoS1")
	})
}
