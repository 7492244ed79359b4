package client

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/url"
	"sync"
	"time"

	mqtt "github.com/eclipse/paho.mqtt.golang"
)

// mqttOptions returns client options for MQTT 3.1.1, which every broker supports.
func mqttOptions(e Endpoint) *mqtt.ClientOptions {
	dial := func(*url.URL, mqtt.ClientOptions) (net.Conn, error) {
		c, err := e.Dial(e.Address)
		if err != nil {
			return nil, err
		}
		return eofOnClose{c}, nil
	}
	return mqtt.NewClientOptions().AddBroker("tcp://" + e.Address).SetProtocolVersion(4).SetAutoReconnect(false).
		SetClientID(e.Name).SetUsername(e.User).SetPassword(e.Password).SetCustomOpenConnectionFn(dial).
		SetWriteTimeout(3 * time.Second) // Otherwise a call blocks for 30 seconds if the connection breaks.
}

// eofOnClose is a net.Conn whose Read returns io.EOF instead of net.ErrClosed. The MQTT library
// ignores net.ErrClosed, so its calls would otherwise keep blocking after we close the connection.
type eofOnClose struct{ net.Conn }

func (c eofOnClose) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer)
	if errors.Is(err, net.ErrClosed) {
		return n, io.EOF
	}
	return n, err
}

// await waits until t completes or ctx is done. If both have happened, it returns the result of t.
func await(ctx context.Context, t mqtt.Token) error {
	select {
	case <-t.Done():
	case <-ctx.Done():
	}
	select {
	case <-t.Done():
		return t.Error()
	default:
		return ctx.Err()
	}
}

func connectMQTT(ctx context.Context, e Endpoint) (Publish, error) {
	c := mqtt.NewClient(mqttOptions(e))
	publish := func(body string) func() (int64, error) {
		token := c.Publish(e.Queue, 1, false, body)
		return func() (int64, error) { return NoOffset, await(ctx, token) }
	}
	return publish, await(ctx, c.Connect())
}

// consumeMQTT consumes messages through a persistent session, which acts as the queue. It keeps
// accepting messages while it disconnects, because some brokers wait a long time before
// redelivering.
func consumeMQTT(ctx context.Context, e Endpoint, deliver Deliver) error {
	var mu sync.Mutex
	closed := false // The library may still call receive after Disconnect.
	defer func() {
		mu.Lock()
		defer mu.Unlock()
		closed = true
	}()
	receive := func(_ mqtt.Client, m mqtt.Message) {
		mu.Lock()
		acknowledge := !closed && deliver(string(m.Payload()), NoOffset)
		mu.Unlock()
		if acknowledge {
			m.Ack()
		}
	}
	lost := make(chan error, 1)
	c := mqtt.NewClient(mqttOptions(e).SetCleanSession(false).SetAutoAckDisabled(true).
		SetConnectionLostHandler(func(_ mqtt.Client, err error) { lost <- err }).
		SetDefaultPublishHandler(receive))
	if err := await(ctx, c.Connect()); err != nil {
		return err
	}
	defer c.Disconnect(1000)
	subscription := c.Subscribe(e.Queue, 1, nil)
	if err := await(ctx, subscription); err != nil || subscription.(*mqtt.SubscribeToken).Result()[e.Queue] != 1 {
		return cmp.Or(err, errors.New("the broker rejected a QoS 1 subscription"))
	}
	select {
	case err := <-lost:
		return err
	case <-ctx.Done():
	}
	// Wait for a round trip, which proves that the broker has read our acknowledgements. Closing
	// the connection earlier could discard them.
	select {
	case <-c.Unsubscribe("drill-nothing").Done():
	case <-lost:
	}
	return nil
}
