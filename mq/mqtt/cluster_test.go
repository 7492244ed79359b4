package mqtt_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/budget"
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/mq/mqtt"
)

// cluster is a pair of servers that share an in-memory queue and run in virtual time.
type cluster struct {
	*testing.T
	queue   *broker.Memory
	a, b    *server
	servers []*server
	noExits atomic.Bool // if set, the servers report that no server has crashed recently
}

func simulate(t *testing.T, test func(c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t, queue: broker.NewMemory()}
		c.a, c.b = c.start(), c.start()
		defer func() {
			for _, s := range c.servers {
				s.stop()
			}
			time.Sleep(time.Minute)
		}()
		test(c)
	})
}

// server combines an MQTT server, its listener, and a link to the queue that can inject faults.
type server struct {
	mqtt.Server
	*cluster
	accepted chan net.Conn
	closed   chan struct{}

	mu        sync.Mutex
	sockets   []net.Conn
	dead      bool
	cut       bool
	held      []func()              // commands held back while the link is cut
	fails     func(mq.Command) bool // if not nil, selects the commands that fail
	crashIn   int                   // if positive, counts down with each command, and the server crashes at zero
	before016 bool                  // whether the cluster has yet to reach upgrade.Release016
	bytes     int                   // total size of all commands so far
	blocked   chan struct{}         // non-nil while publishers are blocked
}

func (c *cluster) start() *server { return c.startWith(budget.New(budget.DefaultMemory)) }

func (c *cluster) startWith(b *budget.Budget) *server { return c.serve(new(server), b) }

// startWithout016 starts a server that must not use the commands of upgrade.Release016.
func (c *cluster) startWithout016() *server {
	return c.serve(&server{before016: true}, budget.New(budget.DefaultMemory))
}

func (c *cluster) serve(s *server, b *budget.Budget) *server {
	s.cluster, s.accepted, s.closed = c, make(chan net.Conn), make(chan struct{})
	s.Server = mqtt.Server{Queue: s, Log: slog.New(slog.DiscardHandler)}
	c.servers = append(c.servers, s)
	go s.Serve(b.Attach(s))
	synctest.Wait()
	return s
}

func (s *server) stop() {
	s.reconnect()
	require.NoError(s, s.Shutdown(context.Background()))
	synctest.Wait()
}

func (s *server) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *server) Close() error   { close(s.closed); return nil }
func (s *server) Addr() net.Addr { return nil }

// set waits until the server is idle, and then calls change with its lock held.
func (s *server) set(change func()) {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *server) Reached(level upgrade.Level) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return level < upgrade.Release016 || !s.before016
}

func (s *server) ExitedWithin(time.Duration) bool { return !s.noExits.Load() }

func (s *server) Watch(queue string, ready func()) func() { return s.queue.Watch(queue, ready) }

func (s *server) Do(c mq.Command, done func([]byte, error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	encoded := mq.Encode(c)
	s.bytes += len(encoded)
	c, err := mq.Decode(encoded)
	require.NoError(s, err)
	commands := []mq.Command{c}
	if fenced, ok := c.(mq.Fenced); ok {
		commands = fenced.Batch.Commands()
	}
	if s.crashIn--; s.crashIn == 0 {
		s.die()
	}
	switch {
	case s.dead || s.fails != nil && slices.ContainsFunc(commands, s.fails):
		s.queue.Do(mq.DescribeProducer{}, func([]byte, error) { done(nil, errors.New("stopped")) })
	case s.cut:
		s.held = append(s.held, func() { s.queue.Do(c, done) })
	default:
		s.queue.Do(c, done)
	}
}

func (s *server) die() {
	s.dead = true
	for _, conn := range s.sockets {
		conn.Close()
	}
}

func (s *server) crash()     { s.set(s.die) }
func (s *server) partition() { s.set(func() { s.cut = true }) }

func (s *server) reconnect() {
	s.set(func() {
		for _, do := range s.held {
			do()
		}
		s.cut, s.held = false, nil
	})
}

// failing makes every command of type C fail without being applied.
func failing[C mq.Command](s *server) {
	s.set(func() { s.fails = func(c mq.Command) bool { _, is := c.(C); return is } })
}

// apply applies a command directly to the queue, as an AMQP client could.
func (c *cluster) apply(command mq.Command) {
	c.queue.Do(command, func(answer []byte, _ error) { require.Zero(c, answer[0], "%s", answer) })
	synctest.Wait()
}

// names returns the names of the values that match a filter.
func (c *cluster) names(filter string) (names []string) {
	synctest.Wait()
	find := mq.FindValues{Filter: filter}
	c.queue.Do(find, func(answer []byte, _ error) {
		found, _ := find.Result(answer)
		for _, v := range found.Values {
			names = append(names, v.Name)
		}
	})
	synctest.Wait()
	return names
}

func (s *server) dial() net.Conn {
	ours, theirs := net.Pipe()
	s.mu.Lock()
	if s.sockets = append(s.sockets, theirs); s.dead {
		theirs.Close()
	}
	s.mu.Unlock()
	s.accepted <- theirs
	return ours
}

// peer is a client with assertion helpers.
type peer struct {
	*client
	t       *testing.T
	present bool
}

// greet opens a connection and sends a CONNECT packet, without waiting for the CONNACK.
func (s *server) greet(h hello) *peer {
	p := &peer{client: newClient(s.dial(), h), t: s.T}
	go p.listen()
	return p
}

func (s *server) connect(h hello) *peer {
	s.Helper()
	p := s.greet(h)
	answer := <-p.packets
	require.Contains(s, []string{"CONNACK 0000", "CONNACK 0100"}, answer.String())
	p.present = answer.codes[0] == 1
	return p
}

// subscriber connects a client with one subscription.
func (s *server) subscriber(h hello, filter string, qos byte) *peer {
	s.Helper()
	p := s.connect(h)
	p.subscribe(filter, qos)
	require.Equal(s, fmt.Sprintf("SUBACK %02x", qos), (<-p.packets).String())
	return p
}

// publish publishes messages from a new client, and checks that they are accepted.
func (s *server) publish(messages ...message) {
	s.Helper()
	p := s.connect(hello{clean: true, v3: messages[0].properties == ""})
	for _, m := range messages {
		p.publish(m)
		for _, answer := range p.drain() {
			require.Less(s, answer.codes, "\x80")
			require.NotEqual(s, "closed", answer.String())
		}
	}
	p.Close()
}

func persistent(name string) hello { return hello{client: name, properties: sessionExpiry(3600)} }

// arrived returns the packets that arrive without advancing virtual time.
func (p *peer) arrived() (all []packet) {
	for synctest.Wait(); len(p.packets) > 0; synctest.Wait() {
		for len(p.packets) > 0 {
			all = append(all, <-p.packets)
		}
	}
	return all
}

// drain is like arrived, but also acknowledges the packets.
func (p *peer) drain() (all []packet) {
	for more := p.arrived(); len(more) > 0; more = p.arrived() {
		for _, packet := range more {
			p.respond(packet)
		}
		all = append(all, more...)
	}
	return all
}

// sees checks that exactly the given packets have arrived, without acknowledging them.
func (p *peer) sees(want ...string) []packet {
	p.t.Helper()
	all := p.arrived()
	require.Equal(p.t, want, texts(all))
	return all
}

// gets is like sees, but also acknowledges the packets.
func (p *peer) gets(want ...string) {
	p.t.Helper()
	require.Equal(p.t, want, texts(p.drain()))
}

// drop closes the connection without a DISCONNECT packet.
func (p *peer) drop() {
	p.Close()
	synctest.Wait()
}

func texts(packets []packet) (all []string) {
	for _, p := range packets {
		all = append(all, p.String())
	}
	return all
}
