package servertest

import (
	"errors"
	"net"
	"net/url"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/eclipse/paho.golang/paho"
	"github.com/eclipse/paho.golang/paho/session/state"
	paho3 "github.com/eclipse/paho.mqtt.golang"
)

// session holds an MQTT client's connection options and the state that it keeps between connections.
type session struct {
	id        string
	version   int  // 3 or 5; each version uses a different library
	clean     bool // the session ends with the connection
	maxPacket uint32
	will      *message
	willDelay uint32 // seconds

	sink   *sink // the sink for its subscription, or nil
	qos    byte
	shared bool

	state      *state.State // in-flight messages; MQTT 5 only
	exists     bool         // the server has confirmed that the session exists
	subscribed bool
}

func (s *session) isNew() bool { return !s.subscribed }

// mqttClient is the common interface to the two client libraries.
type mqttClient interface {
	// publish returns a function that waits for the acknowledgement.
	publish(topic string, body []byte, qos byte, retain bool) (wait func() error)
	subscribe(filter string, qos byte) error
	disconnect()
	// close closes the socket, and waits for the library to notice.
	close()
}

// delivery is a message received through a client library.
type delivery struct {
	topic     string
	body      []byte
	qos       byte
	duplicate bool
}

// errRejected indicates that the server explicitly rejected a request.
var errRejected = errors.New("refused")

const keepAlive = 2 // seconds

type client3 struct {
	paho3.Client
	socket *connection
}

func connect3(socket *connection, s *session, handle func(delivery)) (c client3, present bool, err error) {
	options := paho3.NewClientOptions().AddBroker("tcp://unused:1").SetProtocolVersion(4).SetAutoReconnect(false).
		SetClientID(s.id).SetCleanSession(s.clean).SetKeepAlive(keepAlive * time.Second).
		SetCustomOpenConnectionFn(func(*url.URL, paho3.ClientOptions) (net.Conn, error) { return socket, nil }).
		SetDefaultPublishHandler(func(_ paho3.Client, m paho3.Message) {
			handle(delivery{m.Topic(), m.Payload(), m.Qos(), m.Duplicate()})
		})
	if s.will != nil {
		options.SetBinaryWill(s.will.topic, s.will.body(), 2, false)
	}
	c = client3{paho3.NewClient(options), socket}
	token := c.Connect()
	if err := c.wait(token); err != nil {
		return c, false, err
	}
	return c, token.(*paho3.ConnectToken).SessionPresent(), nil
}

func (c client3) wait(t paho3.Token) error {
	select {
	case <-t.Done():
		return t.Error()
	case <-c.socket.ctx.Done():
		return net.ErrClosed
	}
}

func (c client3) publish(topic string, body []byte, qos byte, retain bool) func() error {
	token := c.Publish(topic, qos, retain, body)
	return func() error { return c.wait(token) }
}

func (c client3) subscribe(filter string, qos byte) error {
	token := c.Subscribe(filter, qos, nil)
	if err := c.wait(token); err != nil {
		return err
	}
	for _, granted := range token.(*paho3.SubscribeToken).Result() {
		if granted != qos {
			return errRejected
		}
	}
	return nil
}

func (c client3) disconnect() { c.Disconnect(100) }

func (c client3) close() { c.socket.Close() }

type client5 struct {
	*paho.Client
	socket *connection
}

func connect5(socket *connection, s *session, window uint16, handle func(delivery)) (c client5, present bool, err error) {
	if s.state == nil {
		s.state = state.NewInMemory()
	}
	c = client5{paho.NewClient(paho.ClientConfig{
		Conn: packets.NewThreadSafeConn(socket), Session: s.state,
		OnPublishReceived: []func(paho.PublishReceived) (bool, error){func(r paho.PublishReceived) (bool, error) {
			handle(delivery{r.Packet.Topic, r.Packet.Payload, r.Packet.QoS, r.Packet.Duplicate()})
			return true, nil
		}},
	}), socket}
	p := &paho.Connect{ClientID: s.id, CleanStart: s.clean, KeepAlive: keepAlive, Properties: &paho.ConnectProperties{ReceiveMaximum: &window}}
	if !s.clean {
		p.Properties.SessionExpiryInterval = new(uint32(3600))
	}
	if s.maxPacket > 0 {
		p.Properties.MaximumPacketSize = &s.maxPacket
	}
	if s.will != nil {
		p.WillMessage = &paho.WillMessage{Topic: s.will.topic, Payload: s.will.body(), QoS: 2}
		p.WillProperties = &paho.WillProperties{WillDelayInterval: &s.willDelay}
	}
	answer, err := c.Connect(socket.ctx, p)
	return c, err == nil && answer.SessionPresent, err
}

// publish waits for the acknowledgement before it returns, because the library does not order
// concurrent calls.
func (c client5) publish(topic string, body []byte, qos byte, retain bool) func() error {
	answer, err := c.Publish(c.socket.ctx, &paho.Publish{Topic: topic, Payload: body, QoS: qos, Retain: retain})
	if err != nil && answer != nil && answer.ReasonCode == packets.PubackQuotaExceeded {
		err = errRejected
	}
	return func() error { return err }
}

func (c client5) subscribe(filter string, qos byte) error {
	_, err := c.Subscribe(c.socket.ctx, &paho.Subscribe{Subscriptions: []paho.SubscribeOptions{{Topic: filter, QoS: qos}}})
	return err
}

func (c client5) disconnect() { c.Disconnect(&paho.Disconnect{}) }

func (c client5) close() {
	c.socket.Close()
	<-c.Done()
}
