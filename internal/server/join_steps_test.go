package server

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testtls"
	"quorumlab/node"
)

// joinSteps returns every step that a joining server performs, in order.
func joinSteps(s *Server) []func(context.Context) error {
	return append(s.startupSteps(), s.changeMembership, func(context.Context) error { return s.recordJoin() })
}

// The number of steps after which a join has reached each state.
const (
	manifestWritten = 2
	idClaimed       = 3
	startRecorded   = 5
	memberAdded     = 6
)

// interruptJoin performs the given number of steps, and then stops the server.
func (c *cluster) interruptJoin(config Config, steps int) *Server {
	c.t.Helper()
	s := newServer(config)
	defer func() { require.NoError(c.t, s.close()) }()
	for _, step := range joinSteps(s)[:steps] {
		require.NoError(c.t, step(c.t.Context()))
	}
	return s
}

// joinCase is a cluster, and a join that is valid for it.
type joinCase struct {
	prepare func(*cluster)
	listed  []node.ID // the members that the join keeps
	added   node.ID
}

func joinCases() map[string]joinCase {
	return map[string]joinCase{
		"growing": {func(c *cluster) { c.create(1) }, []node.ID{1}, 2},
		"replacing with TLS": {func(c *cluster) {
			certificates := testtls.Folder(c.t)
			c.adjust = func(config *Config) { config.TLS = certificates }
			c.create(1, 2, 3)
			c.stop(3)
		}, []node.ID{1, 2}, 4},
		"replacing after one process": {func(c *cluster) {
			c.splitProcess()
			c.stop(3)
		}, []node.ID{1, 2}, 4},
	}
}

// splitProcess creates a cluster in one process, and then runs its servers separately.
func (c *cluster) splitProcess() {
	c.create(0)
	c.stop(0)
	for id := node.ID(1); id <= 3; id++ {
		require.NoError(c.t, os.CopyFS(filepath.Join(c.dirOf(id), fmt.Sprint(id)), os.DirFS(filepath.Join(c.dirOf(0), fmt.Sprint(id)))))
		text, err := os.ReadFile(filepath.Join(c.dirOf(0), manifestFile))
		require.NoError(c.t, err)
		require.NoError(c.t, os.WriteFile(filepath.Join(c.dirOf(id), manifestFile), text, 0o600))
	}
	c.create(1, 2, 3)
}

func TestSameCommandCompletesJoinAfterEachStep(t *testing.T) {
	t.Parallel()
	for name, test := range joinCases() {
		for steps := 1; steps <= len(joinSteps(new(Server))); steps++ {
			withEachProtocol(t, fmt.Sprintf("%s/%d steps", name, steps), func(t *testing.T, c *cluster) {
				test.prepare(c)
				c.publish(1, 5, 0)
				config := c.joinFlags(test.added, test.listed...)
				c.interruptJoin(config, steps)
				c.start(config)
				c.requireWhole(append(test.listed, test.added)...)
				require.Contains(t, c.logs[test.added].String(), "take a new backup of every server, and update --peers")
			})
		}
	}
}

// The claim has reached servers 1 and 2, but not server 3.
func TestSameCommandCompletesPartialClaim(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.create(1, 2, 3)
		c.publish(1, 5, 0)
		config := c.joinFlags(4, 1, 2, 3)
		s := c.interruptJoin(config, manifestWritten)
		delete(s.members.peers, 3)
		require.NoError(t, s.claim(t.Context()))
		c.start(config)
		c.requireWhole(1, 2, 3, 4)
	})
}

// A member must be able to restart with its original command while a peer is down, even if it has not
// recorded the end of its join, because the majority may need its vote.
func TestJoinedServerRestartsWhilePeerIsDown(t *testing.T) {
	t.Parallel()
	for _, steps := range []int{memberAdded, memberAdded + 1} {
		withEachProtocol(t, fmt.Sprint(steps, " steps"), func(t *testing.T, c *cluster) {
			c.create(1, 2, 3)
			c.publish(1, 5, 0)
			c.stop(3)
			config := c.joinFlags(4, 1, 2)
			c.interruptJoin(config, steps)
			c.stop(2)
			c.start(config)
			c.awaitReady(4)
			c.publish(4, 1, 0)
			c.start(c.flags(2, 1, 2, 4))
			c.requireWhole(1, 2, 4)
		})
	}
}

// valve limits what a member sends on the connections that it accepts, which are its only way to
// reach a new server.
type valve struct {
	mu     sync.Mutex
	cost   func(written []byte) int // nil while the valve is open
	budget int
	closed chan struct{} // closed when the budget is exhausted
}

// limit discards every write after the budget is exhausted. A nil cost removes the limit.
func (v *valve) limit(budget int, cost func([]byte) int) (closed <-chan struct{}) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.budget, v.cost, v.closed = budget, cost, make(chan struct{})
	return v.closed
}

func (v *valve) passes(written []byte) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.cost == nil {
		return true
	}
	wasOpen := v.budget >= 0
	v.budget -= v.cost(written)
	if wasOpen && v.budget < 0 {
		close(v.closed)
	}
	return v.budget >= 0
}

type valveListener struct {
	net.Listener
	valve *valve
}

func (l valveListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return &valveConn{Conn: conn, valve: l.valve}, err
}

type valveConn struct {
	net.Conn
	valve *valve
	isCut bool // a stream cannot continue after a gap
}

func (c *valveConn) Write(b []byte) (int, error) {
	c.isCut = c.isCut || !c.valve.passes(b)
	if c.isCut {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// createWithValve starts a single server whose messages to new servers pass through a valve.
func (c *cluster) createWithValve() *valve {
	v, config := new(valve), c.flags(1, 1)
	config.Simulation.WrapPeers = func(l net.Listener) net.Listener { return valveListener{l, v} }
	c.start(config)
	c.awaitReady(1)
	return v
}

// joinUntil runs a join until it completes or stop is closed, and reports whether it completed.
func (c *cluster) joinUntil(config Config, stop <-chan struct{}) (completed bool) {
	ctx, cancel := context.WithTimeout(c.t.Context(), waitLimit)
	defer cancel()
	go func() {
		select {
		case <-stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	s := newServer(config)
	defer func() { require.NoError(c.t, s.close()) }()
	for _, step := range joinSteps(s) {
		if err := step(ctx); err != nil {
			require.ErrorIs(c.t, err, context.Canceled)
			return false
		}
	}
	return true
}

// The first attempt stops before the member's first write, and each later attempt receives one more
// write, so the attempts stop throughout the claim, the copy and the membership change.
func TestSameCommandCompletesJoinAfterEachMessage(t *testing.T) {
	t.Parallel()
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		v := c.createWithValve()
		c.publish(1, 5, 0)
		config, writes := c.joinFlags(2, 1), 0
		for !c.joinUntil(config, v.limit(writes, func([]byte) int { return 1 })) {
			writes++
		}
		t.Logf("the join was interrupted %d times", writes)
		require.Greater(t, writes, idClaimed)
		v.limit(0, nil)
		c.start(config)
		c.requireWhole(1, 2)
	})
}

func TestSameCommandCompletesInterruptedSnapshotCopy(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	withEachProtocol(t, "", func(t *testing.T, c *cluster) {
		c.adjust = func(config *Config) { config.Simulation.LogMemory = 8 * mib } // the log keeps only 1 MiB
		v := c.createWithValve()
		c.publish(1, 32, mib/4)
		first := c.flags(1, 1)
		require.Eventually(t, func() bool { return len(first.find("1/*-snapshot")) > 0 }, waitLimit, 10*time.Millisecond)
		config := c.joinFlags(2, 1)
		for _, budget := range []int{mib / 2, 3 * mib} {
			require.False(t, c.joinUntil(config, v.limit(budget, func(b []byte) int { return len(b) })))
		}
		v.limit(0, nil)
		c.start(config)
		c.awaitReady(2)
		c.stopAll()
		c.create(1, 2)
		c.requireWhole(1, 2)
	})
}
