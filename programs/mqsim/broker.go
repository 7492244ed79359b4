package mqsim

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"time"

	"quorumlab/internal/server"
	"quorumlab/internal/server/roster"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/programs"
	"quorumlab/sim"
)

const (
	brokerName    = "broker"
	brokerServers = 3 // the fewest that can go on when one crashes
)

func isBroker(host string) bool { return host == "broker1" || host == "broker2" || host == "broker3" }

// wholeBroker returns the target for all servers of the broker.
func wholeBroker(hosts []string) sim.Target {
	first := serverID(slices.IndexFunc(hosts, isBroker))
	return sim.Machines(first, first+1, first+2)
}

// inspectInterval is how often the leader describes its queues.
const inspectInterval = 250 * ms

// heartbeatInterval is eight times that of a real server. A failing run waits long for a recovery, and
// heartbeats would be most of its work.
const heartbeatInterval = 400 * ms

// serveBroker is the program of the broker's machines. It runs a real server, and reports its state to the
// checks.
func (r *run) serveBroker(m *programs.Machine) error {
	setupAddress := m.Servers()[0]
	queue := newAMQPQueue(r)
	forAMQP := server.AMQP.At(m.Address())
	forAMQP.New = func(b server.Backend) server.Frontend {
		queue.Server = b.Queue.(*broker.Server)
		b.Queue = queue
		frontend := server.AMQP.New(b)
		r.scheduleChannelCloses(frontend.(roster.Lister))
		return frontend
	}
	forMQTT := r.withPublisherFaults(server.MQTT.At(m.Address()))
	forKafka := r.withPublisherFaults(server.Kafka.At(m.Address()))
	s, err := server.Start(context.Background(), server.Config{
		Dir:      "data",
		Protocol: "raft",
		ID:       m.Number(),
		Peers:    server.PeersOn(m.Hosts(brokerName)),
		Ports:    []server.Port{r.onDemand(forAMQP), r.onDemand(forMQTT), r.onDemand(forKafka)},
		Log:      slog.New(slog.DiscardHandler),
		Prepare:  declareMQTTExchange,
		Simulation: &server.Simulation{
			Heartbeat: heartbeatInterval,
			Wrap: func(l net.Listener) net.Listener {
				return setupListener{Listener: r.watchDemand(l), run: r, setupAddress: setupAddress}
			},
		},
	})
	if err != nil {
		return err
	}
	err = s.Queue().Inspect(func(state *mq.Machine, _ broker.Status) { state.Follow(r.losses.observe) })
	if err != nil {
		return err
	}
	if m.Number() == 1 && !r.isSetUp() {
		go r.callSetup()
	}
	for {
		select {
		case err := <-s.Failed():
			return err
		case <-time.After(inspectInterval):
		}
		if r.cancelledRecently() {
			queue.wakeConsumers()
		}
		queue.releaseConfirms()
		if s.Queue().Leads() { // a follower may be behind
			// If the server has stopped, the next round returns its error.
			_ = s.Queue().Inspect(func(state *mq.Machine, _ broker.Status) { r.inspect(state, s.Queue()) })
		}
	}
}

func (r *run) callSetup() {
	err := r.Setup()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.setupDone = true
	r.setupError = err
}

func (r *run) isSetUp() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.setupDone || r.Setup == nil
}

// setupListener makes the programs' connections wait until Setup has returned, so that they find their queues.
// They wait in Read, because waiting in Accept would also hold up the connections of Setup.
type setupListener struct {
	net.Listener
	run          *run
	setupAddress string // of the machine on which Setup runs; its connections must not wait
}

// Accept implements net.Listener.
func (l setupListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil || l.run.isSetUp() {
		return conn, err
	}
	from := conn.RemoteAddr().(*net.TCPAddr).IP
	if from.IsLoopback() || from.String() == l.setupAddress {
		return conn, nil
	}
	return earlyConn{TCPConn: conn.(*net.TCPConn), run: l.run}, nil
}

// earlyConn is a connection that a program has opened during Setup.
type earlyConn struct {
	*net.TCPConn
	run *run
}

// Read waits for the end of Setup, and then reads.
func (c earlyConn) Read(p []byte) (int, error) {
	for !c.run.isSetUp() {
		time.Sleep(10 * ms)
	}
	return c.TCPConn.Read(p)
}
