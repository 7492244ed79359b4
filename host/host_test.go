package host

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testport"
	"quorumlab/node"
	"quorumlab/rsm"
)

// ping is a message type that only these tests use.
type ping struct{ Text string }

// probe is a handler that reports each callback on its calls channel.
type probe struct {
	env   node.Env
	start func(env node.Env)
	calls chan string
}

func (p *probe) Start() {
	if p.start != nil {
		p.start(p.env)
	}
}
func (p *probe) Receive(from node.ID, m node.Message) {
	p.calls <- fmt.Sprintf("%q from %d", m.(ping).Text, from)
}
func (p *probe) Timeout(t node.Timer)          { p.calls <- fmt.Sprintf("timer %d", t) }
func (p *probe) Disconnected(peer node.ID)     { p.calls <- fmt.Sprintf("disconnected from %d", peer) }
func (p *probe) Synced(s node.Sync, err error) { p.calls <- fmt.Sprintf("sync %d, error %v", s, err) }

// startProbe starts a server whose handler is a probe.
func startProbe(t *testing.T, c Config, start func(env node.Env)) (*Server, *probe) {
	p := &probe{start: start, calls: make(chan string, 100)}
	c.Handler = func(env node.Env) node.Handler { p.env = env; return p }
	c.Messages = []node.Message{ping{}}
	if c.Log == nil {
		c.Log = testLog(t)
	}
	s, err := Start(c)
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Stop() })
	return s, p
}

// A timer with zero delay fires after the messages that are already in the inbox. Resetting a
// timer replaces its deadline, and a stopped timer never fires.
func TestTimers(t *testing.T) {
	_, p := startProbe(t, Config{ID: 1}, func(env node.Env) {
		env.Send(1, ping{"first"})
		env.SetTimer(0, 0)
		env.Send(1, ping{"second"})
		env.SetTimer(1, 0)
		env.SetTimer(1, 20*time.Millisecond)
		env.SetTimer(2, 0)
		env.StopTimer(2)
		env.SetTimer(3, time.Millisecond)
		env.SetTimer(4, never)
	})
	for _, want := range []string{`"first" from 1`, "timer 0", `"second" from 1`, "timer 3", "timer 1"} {
		require.Equal(t, want, <-p.calls)
	}
	time.Sleep(10 * time.Millisecond)
	require.Empty(t, p.calls)
}

// When a peer stops, the handler receives the peer's last message before Disconnected is called.
func TestDisconnectedFollowsLastMessage(t *testing.T) {
	listeners := map[node.ID]net.Listener{1: testport.Listen(t), 2: testport.Listen(t)}
	peers := map[node.ID]string{1: listeners[1].Addr().String(), 2: listeners[2].Addr().String()}
	_, p := startProbe(t, Config{ID: 1, Listener: listeners[1], Peers: peers}, nil)
	peer, _ := startProbe(t, Config{ID: 2, Listener: listeners[2], Peers: peers}, nil)
	for len(p.calls) == 0 { // messages are dropped until the connection is established
		peer.Do(func(h node.Handler) { h.(*probe).env.Send(1, ping{"hello"}) })
		time.Sleep(time.Millisecond)
	}
	peer.Do(func(h node.Handler) { h.(*probe).env.Send(1, ping{"farewell"}) })
	require.NoError(t, peer.Stop())
	var last string
	for call := range p.calls {
		if call == "disconnected from 2" {
			break
		}
		last = call
	}
	require.Equal(t, `"farewell" from 2`, last)
}

// After a handler calls Exit, its sends and writes have no effect, but those that preceded the
// call still take effect.
func TestExit(t *testing.T) {
	dir := t.TempDir()
	reason := errors.New("tired")
	listener := testport.Listen(t)
	_, peer := startProbe(t, Config{ID: 2, Listener: listener}, nil)
	s, _ := startProbe(t, Config{ID: 1, Dir: dir, Peers: map[node.ID]string{2: listener.Addr().String()}}, nil)
	assert.True(t, s.Do(func(h node.Handler) { h.(*probe).env.Send(2, ping{"hello"}) }))
	require.Equal(t, `"hello" from 1`, <-peer.calls)
	s.Do(func(h node.Handler) {
		env := h.(*probe).env
		env.Send(2, ping{"farewell"})
		assert.NoError(t, env.Disk().Append("file", []byte("kept")))
		env.Exit(reason)
		env.Send(2, ping{"too late"})
		assert.ErrorIs(t, env.Disk().Append("file", []byte("too late")), node.ErrIO)
	})
	<-s.Done()
	assert.ErrorIs(t, s.Err(), reason)
	require.Equal(t, `"farewell" from 1`, <-peer.calls)
	d, _ := testDisk(t, dir)
	assert.Equal(t, map[string]string{"file": "kept"}, contents(t, d))
	require.NoError(t, d.shutdown())
	assert.Empty(t, peer.calls)
}

// A peer that accepts a connection but never reads must not block the sender or make its send
// buffer grow without limit.
func TestPeerThatNeverReadsDoesNotBlockSender(t *testing.T) {
	listener := testport.Listen(t)
	defer listener.Close()
	accepted := make(chan net.Conn, 1)
	go func() {
		conn, _ := listener.Accept()
		accepted <- conn
	}()
	s, _ := startProbe(t, Config{ID: 1, Peers: map[node.ID]string{2: listener.Addr().String()}}, nil)
	conn := <-accepted
	m := rsm.Request{Command: make([]byte, 1<<20)}
	require.True(t, s.Do(func(h node.Handler) {
		for range 100_000 { // 100 GB
			h.(*probe).env.Send(2, m)
		}
	}))
	l := s.machine.network.peers[2]
	l.mu.Lock()
	assert.LessOrEqual(t, l.bytes, maxLinkBytes+m.Size())
	l.mu.Unlock()
	require.NoError(t, conn.Close())
}

// A server rejects a message that is addressed to another server, and logs the reason.
func TestMisaddressedMessageIsRejected(t *testing.T) {
	var log lockedBuffer
	listener := testport.Listen(t)
	_, p := startProbe(t, Config{ID: 3, Listener: listener, Log: slog.New(slog.NewTextHandler(&log, nil))}, nil)
	s, _ := startProbe(t, Config{ID: 1, Peers: map[node.ID]string{2: listener.Addr().String()}}, nil)
	require.Eventually(t, func() bool {
		s.Do(func(h node.Handler) { h.(*probe).env.Send(2, ping{"hello"}) })
		return bytes.Contains(log.content(), []byte("machine 1 sent a message for machine 2, but this is machine 3; check the peer addresses"))
	}, waitTimeout, time.Millisecond)
	assert.Empty(t, p.calls)
}

// lockedBuffer is a bytes.Buffer that is safe for concurrent use.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) content() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return bytes.Clone(l.b.Bytes())
}

func TestListen(t *testing.T) {
	for _, address := range []string{"", ":0", "127.0.0.1:0"} {
		l, err := Listen(address)
		require.NoError(t, err)
		assert.True(t, l.Addr().(*net.TCPAddr).IP.IsLoopback(), "%q listens on %v", address, l.Addr())
		require.NoError(t, l.Close())
	}
	_, err := Listen("7001")
	assert.EqualError(t, err, `invalid address "7001"; want HOST:PORT, such as 127.0.0.1:7001`)
}

// A client still receives responses after a newer connection with the same ID has closed.
func TestClientConnectionSurvivesDuplicateID(t *testing.T) {
	l, err := Listen("")
	require.NoError(t, err)
	server, called := startProbe(t, Config{ID: 1, Listener: l}, nil)
	call := func(text string) (*Server, *probe) {
		s, p := startProbe(t, Config{ID: 9, Peers: map[node.ID]string{1: l.Addr().String()}}, nil)
		require.Eventually(t, func() bool {
			for len(called.calls) > 0 {
				if strings.Contains(<-called.calls, text) {
					return true
				}
			}
			s.Post(func(node.Handler) { p.env.Send(1, ping{text}) })
			return false
		}, time.Minute, 10*time.Millisecond)
		return s, p
	}
	_, first := call("first")
	second, _ := call("second")
	require.NoError(t, second.Stop())
	require.Eventually(t, func() bool {
		server.Post(func(node.Handler) { called.env.Send(9, ping{"answer"}) })
		return len(first.calls) > 0
	}, time.Minute, 10*time.Millisecond)
}
