package host

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testport"
	"quorumlab/node"
)

// followingProbe is a probe that implements the follower interface.
type followingProbe struct {
	probe
	alive chan node.ID
}

func (p *followingProbe) Alive(peer node.ID)      { p.alive <- peer }
func (p *followingProbe) LeaderTimer() node.Timer { return 0 }

func startFollower(t *testing.T, c Config) (*Server, *followingProbe) {
	p := &followingProbe{probe{calls: make(chan string, 100)}, make(chan node.ID, 100)}
	c.Log, c.Handler = testLog(t), func(env node.Env) node.Handler { p.env = env; return p }
	s, err := Start(c)
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Stop() })
	return s, p
}

func TestPeersSeeBusyServerAsAlive(t *testing.T) {
	t.Parallel()
	listeners := map[node.ID]net.Listener{1: testport.Listen(t), 2: testport.Listen(t)}
	peers := map[node.ID]string{1: listeners[1].Addr().String(), 2: listeners[2].Addr().String()}
	leader, _ := startFollower(t, Config{ID: 1, Listener: listeners[1], Peers: peers})
	_, p := startFollower(t, Config{ID: 2, Listener: listeners[2], Peers: peers})
	leader.Do(func(node.Handler) {
		select {
		case peer := <-p.alive:
			assert.EqualValues(t, 1, peer)
		case <-time.After(waitTimeout):
			assert.Fail(t, "the follower was not notified that the busy leader is alive")
		}
	})
}

func TestLeaderTimerIsPausedWhileHandlerIsBusy(t *testing.T) {
	t.Parallel()
	s, p := startFollower(t, Config{ID: 1})
	s.Do(func(node.Handler) {
		p.env.SetTimer(0, time.Millisecond)
		p.env.SetTimer(1, longCall)
		time.Sleep(2 * longCall)
	})
	assert.Equal(t, "timer 1", <-p.calls)
	assert.Equal(t, "timer 0", <-p.calls)
}
