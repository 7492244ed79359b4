package mqtt_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	paho3 "github.com/eclipse/paho.mqtt.golang"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq/broker"
	"quorumlab/mq/mqtt"
)

const waitTimeout = 20 * time.Second

// start starts a server for q, and returns its address.
func start(t *testing.T, q mqtt.Queue) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &mqtt.Server{Queue: q, Log: slog.New(slog.NewTextHandler(t.Output(), nil))}
	go s.Serve(l)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		assert.NoError(t, s.Shutdown(ctx))
	})
	return l.Addr().String()
}

// client3 is an MQTT 3.1.1 client.
type client3 struct {
	paho3.Client
	got chan paho3.Message
}

func connect3(t *testing.T, address, name string, clean bool) client3 {
	c := client3{got: make(chan paho3.Message, 100)}
	options := paho3.NewClientOptions().AddBroker("tcp://" + address).SetClientID(name).SetCleanSession(clean).SetAutoReconnect(false).
		SetDefaultPublishHandler(func(_ paho3.Client, m paho3.Message) { c.got <- m })
	c.Client = paho3.NewClient(options)
	c.do(t, c.Connect())
	t.Cleanup(func() { c.Disconnect(0) })
	return c
}

func (c client3) do(t *testing.T, token paho3.Token) {
	t.Helper()
	require.True(t, token.WaitTimeout(waitTimeout), "timed out waiting for a response")
	require.NoError(t, token.Error())
}

func (c client3) next(t *testing.T) paho3.Message {
	t.Helper()
	select {
	case m := <-c.got:
		return m
	case <-time.After(waitTimeout):
		require.Fail(t, "timed out waiting for a message")
		return nil
	}
}

func TestEachQoS(t *testing.T) {
	address := start(t, broker.NewMemory())
	subscriber, publisher := connect3(t, address, "subscriber", true), connect3(t, address, "publisher", true)
	subscriber.do(t, subscriber.Subscribe("home/+/temperature", 2, nil))
	for qos := range byte(3) {
		for i := range 3 {
			publisher.do(t, publisher.Publish("home/kitchen/temperature", qos, false, fmt.Sprint(qos, i)))
			publisher.do(t, publisher.Publish("home/kitchen/light", qos, false, "on"))
		}
		for i := range 3 {
			m := subscriber.next(t)
			assert.Equal(t, fmt.Sprint(qos, i), string(m.Payload()))
			assert.Equal(t, "home/kitchen/temperature", m.Topic())
			assert.Equal(t, qos, m.Qos())
		}
	}
	subscriber.do(t, subscriber.Unsubscribe("home/+/temperature"))
	publisher.do(t, publisher.Publish("home/kitchen/temperature", 1, false, "late"))
	subscriber.do(t, subscriber.Subscribe("end", 0, nil))
	publisher.do(t, publisher.Publish("end", 0, false, "end"))
	assert.Equal(t, "end", subscriber.next(t).Topic())
}

// A client with a persistent session receives the messages published while it was offline, even
// if it reconnects to a different server.
func TestPersistentSession(t *testing.T) {
	q := broker.NewMemory()
	address, other := start(t, q), start(t, q)
	first := connect3(t, address, "sleeper", false)
	first.do(t, first.Subscribe("a/#", 1, nil))
	first.Disconnect(uint(waitTimeout.Milliseconds())) // returns as soon as the client has stopped

	publisher := connect3(t, other, "publisher", true)
	publisher.do(t, publisher.Publish("a/b", 2, false, "while away"))
	second := connect3(t, other, "sleeper", false)
	m := second.next(t)
	assert.Equal(t, "while away", string(m.Payload()))
	assert.Equal(t, byte(1), m.Qos())

	third := connect3(t, address, "sleeper", false) // takes over from the second connection
	require.Eventually(t, func() bool { return !second.IsConnected() }, waitTimeout, time.Millisecond)
	publisher.do(t, publisher.Publish("a", 1, false, "now"))
	m = third.next(t)
	if m.Duplicate() { // the acknowledgement was lost with the connection
		m = third.next(t)
	}
	assert.Equal(t, "now", string(m.Payload()))

	clean := connect3(t, address, "sleeper", true)
	clean.do(t, clean.Subscribe("b", 1, nil))
	publisher.do(t, publisher.Publish("a", 1, false, "forgotten"))
	publisher.do(t, publisher.Publish("b", 1, false, "new"))
	assert.Equal(t, "new", string(clean.next(t).Payload()))
}

// A client that resets its connection during CONNECT can connect again.
func TestReconnectAfterAbortedConnect(t *testing.T) {
	address := start(t, broker.NewMemory())
	for range 20 {
		conn, err := net.Dial("tcp", address)
		require.NoError(t, err)
		_, err = conn.Write([]byte("\x10\x11\x00\x04MQTT\x04\x00\x00\x3c\x00\x05hasty"))
		require.NoError(t, err)
		require.NoError(t, conn.(*net.TCPConn).SetLinger(0)) // closes with a reset
		require.NoError(t, conn.Close())
	}
	connect3(t, address, "hasty", false)
}

func TestRetainedMessages(t *testing.T) {
	address := start(t, broker.NewMemory())
	publisher := connect3(t, address, "publisher", true)
	for _, topic := range []string{"s/1", "s/2", "$s/1"} {
		publisher.do(t, publisher.Publish(topic, 1, true, "old "+topic))
	}
	publisher.do(t, publisher.Publish("s/1", 1, true, "new"))
	publisher.do(t, publisher.Publish("s/2", 1, true, ""))
	c := connect3(t, address, "subscriber", true)
	c.do(t, c.Subscribe("#", 1, nil))
	m := c.next(t)
	assert.Equal(t, "new", string(m.Payload()))
	assert.True(t, m.Retained())
	publisher.do(t, publisher.Publish("s/3", 1, true, "live"))
	m = c.next(t)
	assert.Equal(t, "live", string(m.Payload()))
	assert.False(t, m.Retained(), "a message for an existing subscription must not be flagged as retained")
}

// connect5 connects an MQTT 5 client that sends each received message to a channel.
func connect5(t *testing.T, address string, p *paho.Connect) (*paho.Client, *paho.Connack, chan *paho.Publish) {
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	got := make(chan *paho.Publish, 100)
	c := paho.NewClient(paho.ClientConfig{Conn: packets.NewThreadSafeConn(conn), OnPublishReceived: []func(paho.PublishReceived) (bool, error){
		func(p paho.PublishReceived) (bool, error) {
			got <- p.Packet
			return true, nil
		},
	}})
	answer, err := c.Connect(t.Context(), p)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	return c, answer, got
}

func next5(t *testing.T, got chan *paho.Publish) *paho.Publish {
	t.Helper()
	select {
	case m := <-got:
		return m
	case <-time.After(waitTimeout):
		require.Fail(t, "timed out waiting for a message")
		return nil
	}
}

func TestMQTT5OptionsAndProperties(t *testing.T) {
	address := start(t, broker.NewMemory())
	c, answer, got := connect5(t, address, &paho.Connect{CleanStart: true, KeepAlive: 60})
	assert.NotEmpty(t, answer.Properties.AssignedClientID)
	identifier := 7
	_, err := c.Subscribe(t.Context(), &paho.Subscribe{
		Properties:    &paho.SubscribeProperties{SubscriptionIdentifier: &identifier},
		Subscriptions: []paho.SubscribeOptions{{Topic: "a/+", QoS: 2, RetainAsPublished: true}, {Topic: "own", NoLocal: true, QoS: 1}},
	})
	require.NoError(t, err)

	expiry := uint32(100)
	publish := func(topic string, qos byte) *paho.PublishResponse {
		r, err := c.Publish(t.Context(), &paho.Publish{Topic: topic, QoS: qos, Retain: true, Payload: []byte(topic), Properties: &paho.PublishProperties{
			ContentType: "text/plain", CorrelationData: []byte{1, 2}, ResponseTopic: "answer", MessageExpiry: &expiry, User: paho.UserProperties{{Key: "k", Value: "v"}},
		}})
		require.NoError(t, err)
		return r
	}
	assert.EqualValues(t, packets.PubackNoMatchingSubscribers, publish("nobody", 1).ReasonCode)
	publish("own", 1)
	publish("a/b", 2)
	m := next5(t, got)
	assert.Equal(t, "a/b", m.Topic, "No Local must suppress the client's own message")
	assert.True(t, m.Retain, "Retain As Published must preserve the retain flag")
	p := m.Properties
	assert.Equal(t, 7, *p.SubscriptionIdentifier)
	assert.Equal(t, "text/plain answer v", fmt.Sprint(p.ContentType, " ", p.ResponseTopic, " ", p.User.Get("k")))
	assert.Equal(t, []byte{1, 2}, p.CorrelationData)
	assert.LessOrEqual(t, *p.MessageExpiry, expiry)
}

// A will is published if the connection breaks, but not if the client sends DISCONNECT.
func TestWill(t *testing.T) {
	address := start(t, broker.NewMemory())
	c := connect3(t, address, "heir", true)
	c.do(t, c.Subscribe("will/#", 1, nil))
	with := func(name string) *paho.Connect {
		return &paho.Connect{ClientID: name, CleanStart: true, KeepAlive: 60, WillMessage: &paho.WillMessage{Topic: "will/" + name, Payload: []byte("gone"), QoS: 1}}
	}
	polite, _, _ := connect5(t, address, with("polite"))
	require.NoError(t, polite.Disconnect(&paho.Disconnect{}))
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	_, err = paho.NewClient(paho.ClientConfig{Conn: conn}).Connect(t.Context(), with("broken"))
	require.NoError(t, err)
	require.NoError(t, conn.Close())
	m := c.next(t)
	assert.Equal(t, "will/broken", m.Topic())
	assert.Equal(t, "gone", string(m.Payload()))
}

// Each message on a shared subscription is delivered to exactly one member.
func TestSharedSubscription(t *testing.T) {
	address := start(t, broker.NewMemory())
	all := make(chan *paho.Publish, 100)
	for i := range 2 {
		c, _, got := connect5(t, address, &paho.Connect{ClientID: fmt.Sprint("worker", i), CleanStart: true, KeepAlive: 60})
		_, err := c.Subscribe(t.Context(), &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: "$share/workers/tasks/#", QoS: 1}}})
		require.NoError(t, err)
		go func() {
			for m := range got {
				all <- m
			}
		}()
	}
	publisher := connect3(t, address, "publisher", true)
	want := map[string]bool{}
	for i := range 20 {
		want[fmt.Sprint(i)] = true
		publisher.do(t, publisher.Publish("tasks/x", 1, false, fmt.Sprint(i)))
	}
	for range 20 {
		m := next5(t, all)
		assert.True(t, want[string(m.Payload)], "%s was delivered twice", m.Payload)
		delete(want, string(m.Payload))
	}
}

func TestPasswordAuthentication(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &mqtt.Server{Queue: broker.NewMemory(), Users: map[string]string{"ann": "secret"}}
	go s.Serve(l)
	defer s.Shutdown(t.Context())
	for password, ok := range map[string]bool{"secret": true, "wrong": false} {
		c := paho3.NewClient(paho3.NewClientOptions().AddBroker("tcp://" + l.Addr().String()).SetUsername("ann").SetPassword(password))
		token := c.Connect()
		require.True(t, token.WaitTimeout(waitTimeout))
		assert.Equal(t, ok, token.Error() == nil, "%v", token.Error())
		c.Disconnect(0)
	}
}
