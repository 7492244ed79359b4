package mqsim

import (
	"context"
	"net"
	"sync"

	"quorumlab/internal/server"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/front"
)

// Each of the broker's protocol servers (AMQP, MQTT and Kafka) sends a keep-alive command to the
// replicated queue every two seconds. These commands are most of an idle broker's work, and most
// systems use only one protocol, so we start the servers for a protocol only when a program first
// connects to one of them.

// demand tracks whether any program has connected to the broker with one protocol (AMQP, MQTT or
// Kafka), so that the server for that protocol is started only if needed.
type demand struct {
	once sync.Once
	used chan struct{} // closed when the first connection arrives
}

// newDemands returns a tracker for each of the broker's ports, which records whether any program
// has connected to it.
func newDemands() map[int]*demand {
	return map[int]*demand{
		server.AMQP.Port:  {used: make(chan struct{})},
		server.MQTT.Port:  {used: make(chan struct{})},
		server.Kafka.Port: {used: make(chan struct{})},
	}
}

// onDemand delays starting the broker's AMQP, MQTT or Kafka server on a port until a program first
// uses that protocol. The port's listener must be wrapped by watchDemand.
func (r *run) onDemand(port server.Port) server.Port {
	newFrontend := port.New
	port.New = func(b server.Backend) server.Frontend {
		return waitingFrontend{Frontend: newFrontend(b), demand: r.demands[port.Port]}
	}
	return port
}

type waitingFrontend struct {
	server.Frontend
	demand *demand
}

// Serve implements server.Frontend.
func (f waitingFrontend) Serve(l net.Listener) error {
	<-f.demand.used
	return f.Frontend.Serve(l)
}

// watchDemand wraps a listener so that it accepts the first connection before the protocol's server
// has started. That connection signals the server to start, and is then handed to it.
func (r *run) watchDemand(l net.Listener) net.Listener {
	d := r.demands[l.Addr().(*net.TCPAddr).Port]
	first := make(chan net.Conn, 1)
	go func() {
		defer close(first)
		conn, err := l.Accept()
		if err != nil {
			return // the front end gets the same error when it calls Accept
		}
		first <- conn
		d.once.Do(func() { close(d.used) })
	}()
	return watchedListener{Listener: l, first: first}
}

type watchedListener struct {
	net.Listener
	first <-chan net.Conn // delivers the first connection, and is then closed
}

// Accept implements net.Listener.
func (l watchedListener) Accept() (net.Conn, error) {
	if conn, ok := <-l.first; ok {
		return conn, nil
	}
	return l.Listener.Accept()
}

// declareMQTTExchange declares the exchange that the MQTT front end would normally declare at
// startup. A program may bind an AMQP queue to this exchange before any MQTT client has connected.
func declareMQTTExchange(_ context.Context, queue *broker.Server) error {
	_, err := front.Ask(queue, mq.DeclareExchange{Exchange: mqttExchange, Type: mq.MQTT})
	return err
}
