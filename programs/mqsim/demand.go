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

// Each front end reports to the replicated queue every two seconds that it is alive. That is most of the work of
// an idle broker, and most systems use only one of the three protocols. So the front ends of a protocol start
// only when the first program connects to one of them.

// demand says whether a program has used a protocol in this run.
type demand struct {
	once sync.Once
	used chan struct{} // closed by the first connection
}

// newDemands returns a demand for each port of the broker.
func newDemands() map[int]*demand {
	return map[int]*demand{
		server.AMQP.Port:  {used: make(chan struct{})},
		server.MQTT.Port:  {used: make(chan struct{})},
		server.Kafka.Port: {used: make(chan struct{})},
	}
}

// onDemand makes a port wait for the first use of its protocol. Its listener must come from watchDemand.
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

// watchDemand accepts the first connection of a listener ahead of its front end.
func (r *run) watchDemand(l net.Listener) net.Listener {
	d := r.demands[l.Addr().(*net.TCPAddr).Port]
	first := make(chan net.Conn, 1)
	go func() {
		defer close(first)
		conn, err := l.Accept()
		if err != nil {
			return // the front end gets the error when it tries again
		}
		first <- conn
		d.once.Do(func() { close(d.used) })
	}()
	return watchedListener{Listener: l, first: first}
}

type watchedListener struct {
	net.Listener
	first <-chan net.Conn // closed after the first connection
}

// Accept implements net.Listener.
func (l watchedListener) Accept() (net.Conn, error) {
	if conn, ok := <-l.first; ok {
		return conn, nil
	}
	return l.Listener.Accept()
}

// declareMQTTExchange does what the front end of MQTT would do at its start. A program may bind an AMQP queue
// to this exchange before any MQTT client has connected.
func declareMQTTExchange(_ context.Context, queue *broker.Server) error {
	_, err := front.Ask(queue, mq.DeclareExchange{Exchange: mqttExchange, Type: mq.MQTT})
	return err
}
