package host

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/memnet"
	"quorumlab/node"
)

// fakePeer is machine 1's end of a connection to machine 2.
type fakePeer struct {
	net.Conn
	t          *testing.T
	types      *messageTypes
	server     *Server
	probe      *followingProbe
	keepAlives atomic.Int32 // number of keepalives received
	closed     atomic.Bool
}

// withFakePeer runs test in virtual time, once for each kind of connection that machine 2 can
// have: accepted from a client, accepted from a server, and dialled.
func withFakePeer(t *testing.T, test func(t *testing.T, p *fakePeer)) {
	for _, role := range []string{"accepted from client", "accepted from server", "dialled"} {
		t.Run(role, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newFakePeer(t, role)) })
		})
	}
}

func newFakePeer(t *testing.T, role string) *fakePeer {
	near, far := memnet.Pipe(&net.TCPAddr{})
	p := &fakePeer{Conn: near, t: t}
	p.server, p.probe = startFollower(t, Config{ID: 2, Messages: []node.Message{ping{}}})
	synctest.Wait()
	n := p.server.machine.network
	p.types = n.types
	l := n.newLink(1)
	if role != "accepted from client" {
		n.peers[1] = l
	}
	if role == "dialled" {
		go n.runOutbound(&connection{Conn: far, expectsResponse: l.expectsResponse}, l)
	} else {
		go n.serve(&connection{Conn: far})
	}
	go func() {
		defer p.closed.Store(true)
		for r := n.types.newFrameReader(near); ; {
			f, err := r.read()
			if err != nil {
				return
			}
			if f.message == (keepAlive{}) {
				p.keepAlives.Add(1)
			}
		}
	}()
	return p
}

func (p *fakePeer) send(m node.Message) {
	_, err := p.Write(encoded(p.t, p.types, m))
	require.NoError(p.t, err)
}

// isOpenAfter reports whether the connection is still open after d.
func (p *fakePeer) isOpenAfter(d time.Duration) bool {
	time.Sleep(d)
	synctest.Wait()
	return !p.closed.Load()
}

func TestSilentConnectionTimesOut(t *testing.T) {
	withFakePeer(t, func(t *testing.T, p *fakePeer) {
		p.send(keepAlive{})
		require.True(t, p.isOpenAfter(4*time.Second))
		require.False(t, p.isOpenAfter(time.Second))
		assert.Empty(t, p.probe.calls, "a timeout must not be reported as the peer's exit")
	})
}

func TestIdleConnectionStaysOpen(t *testing.T) {
	withFakePeer(t, func(t *testing.T, p *fakePeer) {
		for range 10 {
			p.send(keepAlive{})
			require.True(t, p.isOpenAfter(3*time.Second))
		}
		assert.EqualValues(t, 31, p.keepAlives.Load())
		assert.Empty(t, p.probe.alive, "a keepalive must not postpone an election")
	})
}

func TestSlowConnectionStaysOpen(t *testing.T) {
	withFakePeer(t, func(t *testing.T, p *fakePeer) {
		p.send(keepAlive{})
		for _, b := range encoded(t, p.types, ping{"slow"}) {
			require.True(t, p.isOpenAfter(3*time.Second))
			_, err := p.Write([]byte{b})
			require.NoError(t, err)
		}
		assert.Equal(t, `"slow" from 1`, <-p.probe.calls)
	})
}

func TestBlockedHandlerDoesNotCauseReadTimeout(t *testing.T) {
	withFakePeer(t, func(t *testing.T, p *fakePeer) {
		p.probe.calls = make(chan string) // blocks the handler, which runs on the reading goroutine
		p.send(keepAlive{})
		p.send(ping{"blocking"})
		assert.True(t, p.isOpenAfter(time.Minute))
		assert.Equal(t, `"blocking" from 1`, <-p.probe.calls)
		assert.False(t, p.isOpenAfter(5*time.Second+keepAliveInterval))
	})
}

func TestConnectionToOlderPeerHasNoReadTimeout(t *testing.T) {
	for _, first := range []node.Message{hello{}, greeting{"0.7"}} {
		withFakePeer(t, func(t *testing.T, p *fakePeer) {
			p.send(first)
			require.True(t, p.isOpenAfter(time.Minute))
			assert.EqualValues(t, 1, p.keepAlives.Load(), "an older peer would mistake additional keepalives for hellos")
		})
	}
}

func TestFirstResponseTimeoutDependsOnPeerRelease(t *testing.T) {
	for _, c := range []struct {
		name, greeting string
		earlier        node.Message // the first message of the peer's previous connection
		open           bool
	}{
		{name: "unknown peer", open: true},
		{name: "unknown peer when a greeting is expected", greeting: "text"},
		{name: "current peer", earlier: keepAlive{}},
		{name: "older peer without a greeting", greeting: "text", earlier: hello{}, open: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newFakePeer(t, "dialled")
			p.server.machine.Greet(c.greeting)
			if c.earlier != nil {
				p.server.machine.network.peers[1].noteOpening(frame{message: c.earlier})
			}
			assert.Equal(t, c.open, p.isOpenAfter(5*time.Second), c.name)
		})
	}
}

// TestOlderReleaseDecodesKeepAlive decodes a keepalive in the way that releases up to 0.7 do.
func TestOlderReleaseDecodesKeepAlive(t *testing.T) {
	types, err := newMessageTypes(Config{})
	require.NoError(t, err)
	number, payload, err := types.newEncoder().encode(keepAlive{})
	require.NoError(t, err)
	assert.EqualValues(t, helloNumber, number)
	assert.Len(t, payload, 1, "a longer payload would be decoded as a greeting")
	d := types.newDecoder().decoder
	d.ResetBytes(payload)
	assert.NoError(t, d.Decode(new(hello)))
}
