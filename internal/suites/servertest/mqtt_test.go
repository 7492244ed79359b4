package servertest

import (
	"cmp"
	"errors"
	"net"
	"time"
)

// connectMQTT connects a client. If the client will receive no messages, handle may be nil.
func (c *clients) connectMQTT(v clientStep, s *session, handle func(*connection, delivery)) (socket *connection, client mqttClient, err error) {
	if socket, err = v.dial(mqttPort); err != nil {
		return nil, nil, err
	}
	var present bool
	if pass := func(d delivery) { handle(socket, d) }; s.version == 3 {
		client, present, err = connect3(socket, s, pass)
	} else {
		client, present, err = connect5(socket, s, pick[uint16](v.r, 2, 20, 1000), pass)
	}
	if err != nil {
		socket.Close()
		return nil, nil, err
	}
	if s.exists && !present {
		c.violate("Sessions Stay", "the session %s was missing at %v, on %v", s.id, now(), socket)
	}
	s.exists = !s.clean
	return socket, client, nil
}

func (c *clients) cleanSession(v clientStep) *session {
	return &session{id: c.newName(), version: pick(v.r, 3, 5), clean: true}
}

// publish publishes a message, and returns a function that waits for the outcome.
func (c *clients) publish(client mqttClient, m *message, qos byte) (wait func() error) {
	m.once = qos == 2
	answer, done := client.publish(m.topic, m.body(), qos, m.topic == retainedTopic), make(chan error, 1)
	go func() {
		err := answer()
		switch {
		case err == nil && qos > 0:
			m.confirmed = now()
		case errors.Is(err, errRejected):
			m.forbidden = "the server has refused it"
		}
		done <- err
	}()
	return func() error { return <-done }
}

// publishMQTT publishes a few messages. Only the persistent session's QoS 2 messages are resent
// after a reconnect.
func (c *clients) publishMQTT(v clientStep, topic string) (err error) {
	s, qos := c.cleanSession(v), pick[byte](v.r, 0, 1, 1, 1, 2)
	if v.wellBehaved {
		qos = 1
	} else if v.r.IntN(2) == 0 {
		s, qos = c.sender, 2
	}
	socket, client, err := c.connectMQTT(v, s, nil)
	if err != nil {
		return err
	}
	defer client.close()
	var outcomes []func() error
	for range 1 + v.r.IntN(8) {
		if !v.wellBehaved && v.r.IntN(6) == 0 { // disconnect before the response arrives
			time.AfterFunc(between(v.r, 0, 10*time.Millisecond), socket.cancel)
		}
		outcomes = append(outcomes, c.publish(client, c.send(socket, topic, c.length(v.r, topic)), qos))
		if !socket.sleep(pick(v.r, 0, 0, 3*time.Millisecond, 100*time.Millisecond)) {
			break
		}
	}
	for _, wait := range outcomes {
		err = cmp.Or(err, wait())
	}
	client.disconnect()
	return err
}

// consumeMQTT consumes a session's messages until it is idle.
func (c *clients) consumeMQTT(v clientStep, s *session) error {
	if s.isNew() && !s.clean {
		v = v.withAmpleTime()
	}
	arrived := true
	socket, client, err := c.connectMQTT(v, s, func(socket *connection, d delivery) {
		arrived = true
		// The library delivers a QoS 2 message only once, even if its acknowledgement is lost.
		c.arrive(d.body, arrival{sink: s.sink, via: socket, again: d.duplicate, taken: socket.writesArrive() || d.qos != 1})
	})
	if err != nil {
		return err
	}
	defer client.close()
	if s.isNew() {
		for _, filter := range s.sink.topics {
			if s.shared {
				filter = "$share/group/" + filter
			}
			if err := client.subscribe(filter, s.qos); err != nil {
				return err
			}
		}
		if s.subscribed = true; !s.clean {
			s.sink.since = cmp.Or(s.sink.since, now())
		}
	}
	if !v.wellBehaved && v.r.IntN(2) == 0 { // disconnect while the server is fetching messages
		client.disconnect()
		return nil
	}
	for arrived {
		if arrived = false; !socket.sleep(idle) {
			return net.ErrClosed
		}
	}
	client.disconnect()
	return nil
}

// stayWithWill connects with a new will, publishes a few times to record that the connection is
// still alive, and then leaves without a DISCONNECT.
func (c *clients) stayWithWill(v clientStep, s *session, connected func()) error {
	s.will = c.send(nil, willTopic, v.r.IntN(100))
	s.will.once = true
	socket, client, err := c.connectMQTT(v, s, nil)
	if err != nil {
		return err
	}
	defer client.close()
	connected()
	for range v.r.IntN(3) {
		socket.sleep(between(v.r, 0, time.Second))
		if asked := now(); client.publish("unused", nil, 1, false)() == nil {
			s.will.notBefore = asked
		}
	}
	return nil
}

func (c *clients) leaveWill(v clientStep) error {
	s := c.cleanSession(v)
	return c.stayWithWill(v, s, func() { s.will.confirmed = now() })
}

// returnBeforeWill disconnects with a delayed will message, and reconnects with a second one. If
// the client reconnects within the delay, the first will message must not be published.
func (c *clients) returnBeforeWill(v clientStep) error {
	const delay = 2
	s := &session{id: c.newName(), version: 5, willDelay: delay}
	if err := c.stayWithWill(v, s, func() {}); err != nil {
		return err
	}
	first := s.will
	time.Sleep(between(v.r, 0, 100*time.Millisecond))
	return c.stayWithWill(randomClientStep(v.Machine, v.r), s, func() {
		if s.will.confirmed = now(); now() < max(first.sent, first.notBefore)+delay*time.Second {
			first.forbidden = "its client returned within the delay"
		}
	})
}

func (c *clients) writeRetained(v clientStep) error {
	length := c.length(v.r, retainedTopic)
	if length == hugeLength {
		return c.retainHuge(v.withAmpleTime())
	}
	return c.retain(v, length)
}

// retainHuge replaces a short retained message with a huge one, and reads it back. The short
// message ensures that losing the huge one is detected. Otherwise, the read might return an
// earlier unconfirmed message, which is legal because such a message may take effect at any time.
func (c *clients) retainHuge(v clientStep) error {
	for _, length := range []int{minLength, hugeLength} {
		if err := c.retain(v, length); err != nil {
			return err
		}
		time.Sleep(time.Millisecond) // checkRetained can't order events that have the same time
	}
	if err := c.readRetained(v); err != nil {
		return err
	}
	c.hugeUnchecked = false
	return nil
}

// retain publishes a retained message, and waits for its confirmation.
func (c *clients) retain(v clientStep, length int) error {
	socket, client, err := c.connectMQTT(v, c.cleanSession(v), nil)
	if err != nil {
		return err
	}
	defer client.close()
	wait := c.publish(client, c.send(socket, retainedTopic, length), pick[byte](v.r, 1, 2))
	return wait()
}

// readRetained subscribes to the retained topic and then sends itself a message. The retained
// message must arrive first.
func (c *clients) readRetained(v clientStep) error {
	s, began := c.cleanSession(v), now()
	var got *message
	echo := make(chan *message, 10)
	socket, client, err := c.connectMQTT(v, s, func(_ *connection, d delivery) {
		if d.topic == s.id {
			echo <- got
		} else {
			got = c.find(d.body)
		}
	})
	if err != nil {
		return err
	}
	defer client.close()
	if err := errors.Join(client.subscribe(retainedTopic, 1), client.subscribe(s.id, 1)); err != nil {
		return err
	}
	client.publish(s.id, []byte("echo"), 1, false)
	select {
	case got := <-echo:
		c.checkRetained(got, began)
		return nil
	case <-socket.ctx.Done():
		return net.ErrClosed
	}
}
