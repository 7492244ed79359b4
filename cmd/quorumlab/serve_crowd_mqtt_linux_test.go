package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/stretchr/testify/require"
)

// socket opens a TCP connection to the listener for a protocol.
func (c crowd) socket(protocol string) net.Conn {
	conn, err := net.Dial("tcp", c.address(protocol))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { _ = conn.Close() })
	require.NoError(c.t, conn.SetDeadline(time.Now().Add(crowdTimeout)))
	return conn
}

// device is an MQTT client that never reconnects.
type device struct {
	conn net.Conn
	in   *bufio.Reader
}

func (c crowd) dialMQTT() device {
	conn := c.socket("MQTT")
	return device{conn, bufio.NewReader(conn)}
}

func connectPacket(name string) *packets.Connect {
	lasting := &packets.Properties{SessionExpiryInterval: new(uint32(math.MaxUint32))}
	return &packets.Connect{ProtocolName: "MQTT", ProtocolVersion: 5, ClientID: name, Properties: lasting}
}

func (c crowd) connectMQTT(name string) device {
	d := c.dialMQTT()
	require.NoError(c.t, d.roundTrip(connectPacket(name), packets.CONNACK))
	return d
}

// roundTrip sends a packet, and expects a successful response of the given type.
func (d device) roundTrip(p packets.Packet, want byte) error {
	if _, err := p.WriteTo(d.conn); err != nil {
		return err
	}
	answer, err := packets.ReadPacket(d.in)
	if err != nil {
		return err
	}
	var reasons []byte
	switch answer := answer.Content.(type) {
	case *packets.Connack:
		reasons = []byte{answer.ReasonCode}
	case *packets.Puback:
		reasons = []byte{answer.ReasonCode}
	case *packets.Suback:
		reasons = answer.Reasons
	}
	for _, reason := range reasons {
		if reason >= 0x80 {
			return fmt.Errorf("rejected with reason %#x", reason)
		}
	}
	return checkResponse(nil, "packet type", answer.Type, want)
}

func (d device) publish(topic string, payload []byte, retain bool) error {
	return d.roundTrip(&packets.Publish{Topic: topic, Payload: payload, Retain: retain, QoS: 1, PacketID: 1}, packets.PUBACK)
}

func (d device) subscribe(qos byte, filters ...string) error {
	p := &packets.Subscribe{PacketID: 1}
	for _, filter := range filters {
		p.Subscriptions = append(p.Subscriptions, packets.SubOptions{Topic: filter, QoS: qos})
	}
	return d.roundTrip(p, packets.SUBACK)
}

// receive reads count messages, each of which must carry the payload.
func (d device) receive(count int, payload []byte) error {
	for range count {
		p, err := packets.ReadPacket(d.in)
		if err != nil {
			return err
		}
		if m, ok := p.Content.(*packets.Publish); !ok || !bytes.Equal(m.Payload, payload) {
			return fmt.Errorf("got a %s without the payload", p.PacketType())
		}
	}
	return nil
}

func (c crowd) publishMQTT() {
	payload := randomBytes(longBody)
	c.concurrently(func(name string) func() error {
		d := c.connectMQTT(name)
		return func() error { return d.publish("t", payload, true) }
	})
}

func (c crowd) publishLongestMQTT() {
	absent := c.connectMQTT("absent")
	require.NoError(c.t, errors.Join(absent.subscribe(1, "t"), absent.conn.Close()))
	payload := randomBytes(16<<20 - 1000)
	c.concurrently(func(name string) func() error {
		d := c.connectMQTT(name)
		return func() error { return d.publish("t", payload, false) }
	})
}

// burstToDevices publishes small messages, without waiting for acknowledgements, to devices that
// never acknowledge them.
func (c crowd) burstToDevices() {
	payload, publisher := randomBytes(100), c.connectMQTT("publisher")
	publish := sync.OnceValue(func() error {
		for i := range burstLength {
			p := packets.Publish{Topic: "t", Payload: payload, QoS: 1, PacketID: uint16(i + 1)}
			if _, err := p.WriteTo(publisher.conn); err != nil {
				return err
			}
		}
		for range burstLength {
			if _, err := packets.ReadPacket(publisher.in); err != nil {
				return err
			}
		}
		return nil
	})
	c.concurrently(func(name string) func() error {
		d := c.connectMQTT(name)
		require.NoError(c.t, d.subscribe(1, "t"))
		return func() error { return errors.Join(publish(), d.receive(4, payload)) }
	})
	c.await("throttling consumers")
}

func (c crowd) broadcastMQTT() {
	payload, publisher := randomBytes(1e6), c.connectMQTT("publisher")
	publish := sync.OnceValue(func() error { return publisher.publish("t", payload, false) })
	c.concurrently(func(name string) func() error {
		d := c.connectMQTT(name)
		require.NoError(c.t, d.subscribe(0, "t"))
		return func() error { return errors.Join(publish(), d.receive(1, payload)) }
	})
}

func (c crowd) storeForSessions() {
	const messages = 10
	c.concurrently(func(name string) func() error {
		d := c.dialMQTT()
		return func() error {
			return errors.Join(d.roundTrip(connectPacket(name), packets.CONNACK), d.subscribe(1, "t"), d.conn.Close())
		}
	})
	payload, publisher := randomBytes(30_000), c.connectMQTT("publisher")
	for range messages {
		require.NoError(c.t, publisher.publish("t", payload, false))
	}
	c.concurrently(func(name string) func() error {
		d := c.dialMQTT()
		return func() error {
			return errors.Join(d.roundTrip(connectPacket(name), packets.CONNACK), d.receive(messages, payload))
		}
	})
}

func (c crowd) subscribeToLongRetained()    { c.subscribeToRetained(1, 1e6, 1) }
func (c crowd) subscribeToLongestRetained() { c.subscribeToRetained(1, 16<<20-1000, 1) }
func (c crowd) subscribeToManyRetained()    { c.subscribeToRetained(1000, 1000, 0) }

func (c crowd) subscribeToRetained(topics, length int, qos byte) {
	payload, publisher := randomBytes(length), c.connectMQTT("publisher")
	for i := range topics {
		require.NoError(c.t, publisher.publish(fmt.Sprint(i), payload, true))
	}
	c.concurrently(func(name string) func() error {
		d := c.dialMQTT()
		return func() error {
			return errors.Join(d.roundTrip(connectPacket(name), packets.CONNACK), d.subscribe(qos, "#"), d.receive(topics, payload))
		}
	})
}

func (c crowd) subscribeToManyFilters() {
	var filters []string
	for i := range 1000 {
		filters = append(filters, fmt.Sprintf("%0100d", i))
	}
	c.concurrently(func(name string) func() error {
		d := c.connectMQTT(name)
		return func() error { return d.subscribe(1, filters...) }
	})
}

func (c crowd) connectWithWill() {
	c.concurrently(func(name string) func() error {
		d, p := c.dialMQTT(), connectPacket(name)
		p.WillFlag = true
		p.WillTopic = "t"
		p.WillMessage = randomBytes(math.MaxUint16)
		return func() error { return d.roundTrip(p, packets.CONNACK) }
	})
}
