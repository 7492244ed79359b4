package host

import (
	"log/slog"
	"maps"
	"net"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
)

// waitTimeout is the timeout for conditions that the tests wait for. Only a failing test reaches it.
const waitTimeout = 2 * time.Minute

var servers = []node.ID{1, 2, 3}

var protocols = map[string]node.Factory{
	"raft": func(env node.Env) node.Handler {
		return raft.New(env, raft.DefaultConfig(servers), rsm.NewKeyValue())
	},
	"paxos": func(env node.Env) node.Handler {
		return paxos.New(env, paxos.DefaultConfig(servers), rsm.NewKeyValue())
	},
}

// workload is a group of clients that send requests to a cluster.
type workload struct {
	clients  []*Server
	answered atomic.Int64
	done     chan linearizability.History
}

// startClients starts the clients, each of which performs the given number of operations.
func startClients(t *testing.T, peers map[node.ID]string, clients, operations int) *workload {
	l := &workload{done: make(chan linearizability.History, clients)}
	for i := range clients {
		s, err := Start(Config{ID: node.ID(1001 + i), Peers: peers, Log: testLog(t), Handler: func(env node.Env) node.Handler {
			config := rsm.ClientConfig{Servers: servers, Timeout: 200 * time.Millisecond, Pause: 10 * time.Millisecond}
			return &client{env: env, number: i, left: operations, session: rsm.NewClient(config, i%len(servers)), done: l.done, step: func() { l.answered.Add(1) }}
		}})
		require.NoError(t, err)
		t.Cleanup(func() { assert.NoError(t, s.Stop()) })
		l.clients = append(l.clients, s)
	}
	return l
}

// awaitResponses waits until the clients have received the given number of responses in total.
func (l *workload) awaitResponses(t *testing.T, number int64) {
	require.Eventually(t, func() bool { return l.answered.Load() >= number }, waitTimeout, time.Millisecond)
}

// check waits for the clients to finish and checks that their history is linearizable.
func (l *workload) check(t *testing.T, operations int) {
	var history linearizability.History
	for range l.clients {
		select {
		case h := <-l.done:
			history = append(history, h...)
		case <-time.After(waitTimeout):
			require.Fail(t, "timed out waiting for the clients' responses", "%d so far", l.answered.Load())
		}
	}
	require.Len(t, history, operations)
	report, err := linearizability.Check(linearizability.KeyValue(), history, waitTimeout)
	require.NoError(t, err)
	require.Equal(t, linearizability.VerdictOK, report.Verdict, report)
}

func testLog(t *testing.T) *slog.Logger { return slog.New(slog.NewTextHandler(t.Output(), nil)) }

// TestCluster runs Raft and Paxos on real connections and files. One server is stopped while
// clients are sending requests, and is then restarted from its data directory.
func TestCluster(t *testing.T) {
	testflags.OnlySlow(t)
	for name, protocol := range protocols {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			listeners, peers := make(map[node.ID]net.Listener), make(map[node.ID]string)
			for _, id := range servers {
				listeners[id] = testport.Listen(t)
				peers[id] = listeners[id].Addr().String()
			}
			running := make(map[node.ID]*Server)
			boot := func(id node.ID) {
				s, err := Start(Config{
					ID: id, Dir: filepath.Join(dir, strconv.Itoa(int(id))), Handler: protocol,
					Listener: listeners[id], Peers: peers, Log: testLog(t),
				})
				require.NoError(t, err)
				running[id] = s
			}
			for _, id := range servers {
				boot(id)
			}
			defer func() {
				for s := range maps.Values(running) {
					assert.NoError(t, s.Stop())
				}
			}()

			l := startClients(t, peers, 4, 75)
			l.awaitResponses(t, 100)
			require.NoError(t, running[1].Stop())
			assert.False(t, running[1].Do(func(node.Handler) {}), "Do must not run a function on a stopped server")
			l.awaitResponses(t, 150)
			reopened, err := Listen(peers[1])
			require.NoError(t, err)
			listeners[1] = reopened
			boot(1)
			l.check(t, 300)

			applied := func(id node.ID) (index uint64) {
				require.True(t, running[id].Do(func(h node.Handler) { index = h.(node.StatusReporter).Status().Applied }))
				return index
			}
			require.Eventually(t, func() bool { return applied(1) >= 300 && applied(1) == applied(2) }, waitTimeout, time.Millisecond,
				"the restarted server must catch up")
		})
	}
}
