package server

import (
	"bytes"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
	"quorumlab/internal/wal"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// TestMain raises the default number of parallel tests, because these tests mostly wait for timeouts.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "16"); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

// waitLimit limits the wait for an expected event. It is generous enough for a very slow machine.
const waitLimit = 2 * time.Minute

// cluster runs each server as if it had a separate process, without client listeners.
type cluster struct {
	t         *testing.T
	protocol  string
	dir       string
	addresses map[node.ID]string
	running   map[node.ID]*Server
	logs      map[node.ID]*logBuffer
	adjust    func(*Config) // if non-nil, changes every server's flags
	confirmed []string      // the messages that the cluster has acknowledged
}

func newCluster(t *testing.T, protocol string) *cluster {
	c := &cluster{
		t: t, protocol: protocol, dir: t.TempDir(),
		addresses: make(map[node.ID]string), running: make(map[node.ID]*Server), logs: make(map[node.ID]*logBuffer),
	}
	t.Cleanup(c.stopAll)
	return c
}

// withEachProtocol runs a slow test with a new cluster for each protocol.
func withEachProtocol(t *testing.T, name string, test func(t *testing.T, c *cluster)) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		t.Run(strings.TrimPrefix(name+"/"+protocol, "/"), func(t *testing.T) {
			t.Parallel()
			test(t, newCluster(t, protocol))
		})
	}
}

// logBuffer collects a server's log while the test reads it.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// flags returns the configuration of a server whose --peers lists the given servers.
func (c *cluster) flags(id node.ID, peers ...node.ID) Config {
	if c.logs[id] == nil {
		c.logs[id] = new(logBuffer)
	}
	config := Config{
		ID:         int(id),
		Dir:        c.dirOf(id),
		Protocol:   c.protocol,
		Log:        slog.New(slog.NewTextHandler(io.MultiWriter(c.t.Output(), c.logs[id]), nil)),
		Simulation: new(Simulation), // leave the test process's runtime settings alone
	}
	if id == 0 { // one process runs all servers
		peers = nil
	}
	for _, peer := range peers {
		if c.addresses[peer] == "" {
			c.addresses[peer] = testport.Address(c.t)
		}
		config.Peers = append(config.Peers, fmt.Sprintf("%d=%s", peer, c.addresses[peer]))
	}
	if c.adjust != nil {
		c.adjust(&config)
	}
	return config
}

// joinFlags returns the configuration of a new server that joins the given members.
func (c *cluster) joinFlags(id node.ID, members ...node.ID) Config {
	config := c.flags(id, append([]node.ID{id}, members...)...)
	config.Join = true
	return config
}

func (c *cluster) dirOf(id node.ID) string { return filepath.Join(c.dir, fmt.Sprint("data", id)) }

func (c *cluster) start(config Config) {
	c.t.Helper()
	s, err := Start(c.t.Context(), config)
	require.NoError(c.t, err)
	c.running[node.ID(config.ID)] = s
}

// create starts all servers of a cluster, and waits until they are ready.
func (c *cluster) create(servers ...node.ID) {
	c.t.Helper()
	for _, id := range servers {
		c.start(c.flags(id, servers...))
	}
	for _, id := range servers {
		c.awaitReady(id)
	}
}

// join adds a new server to the given surviving servers, and waits until all of them know the new
// membership. A server that still has the joint configuration could reject the next join.
func (c *cluster) join(id node.ID, survivors ...node.ID) {
	c.t.Helper()
	c.start(c.joinFlags(id, survivors...))
	c.awaitReady(id)
	c.awaitReplicas(append(slices.Sorted(slices.Values(survivors)), id)...)
}

func (c *cluster) awaitReady(id node.ID) {
	c.t.Helper()
	require.NoError(c.t, c.outcome(c.running[id]), "server %d", id)
}

// outcome waits until a server is ready or has failed, and returns its error.
func (c *cluster) outcome(s *Server) error {
	c.t.Helper()
	select {
	case <-s.Ready():
	case err := <-s.Failed():
		return err
	case <-time.After(waitLimit):
		c.t.Errorf("server %d is neither ready nor stopped", s.config.ID)
	}
	return nil
}

// awaitExit starts a server, and returns the error with which it exits. The server must not become
// ready, which it does as soon as the queue has acknowledged its first command.
func (c *cluster) awaitExit(config Config) error {
	c.t.Helper()
	s, err := Start(c.t.Context(), config)
	if err == nil {
		err = c.outcome(s)
		_ = s.Stop() // returns the same error
	}
	require.Error(c.t, err, "server %d must exit", config.ID)
	return err
}

func (c *cluster) awaitLog(id node.ID, text string) {
	c.t.Helper()
	isLogged := func() bool { return strings.Contains(c.logs[id].String(), text) }
	require.Eventually(c.t, isLogged, waitLimit, 10*time.Millisecond, "server %d did not log %q", id, text)
}

func (c *cluster) stop(servers ...node.ID) {
	c.t.Helper()
	for _, id := range servers {
		assert.NoError(c.t, c.running[id].Stop())
		delete(c.running, id)
	}
}

func (c *cluster) stopAll() {
	for id := range c.running {
		c.stop(id)
	}
}

func (c *cluster) do(id node.ID, command mq.Command) []byte {
	c.t.Helper()
	var response []byte
	done := make(chan error, 1)
	c.running[id].Queue().Do(command, func(r []byte, err error) {
		response = r
		done <- err
	})
	select {
	case err := <-done:
		require.NoError(c.t, err)
	case <-time.After(waitLimit):
		c.t.Fatalf("server %d did not respond", id)
	}
	return response
}

// publish stores messages of at least the given length through a server.
func (c *cluster) publish(id node.ID, count, length int) {
	c.t.Helper()
	c.do(id, mq.DeclareQueue{Queue: "q"})
	for range count {
		body := fmt.Sprintf("%d%s", len(c.confirmed), strings.Repeat(".", length))
		publish := mq.Publish{Key: "q", Messages: [][]byte{[]byte(body)}}
		_, err := publish.Result(c.do(id, publish))
		require.NoError(c.t, err)
		c.confirmed = append(c.confirmed, body)
	}
}

// awaitState waits until a server's replica satisfies a condition.
func (c *cluster) awaitState(id node.ID, what string, holds func(*mq.Machine, broker.Status) bool) {
	c.t.Helper()
	queue := c.running[id].Queue()
	require.Eventually(c.t, func() (ok bool) {
		err := queue.Inspect(func(m *mq.Machine, s broker.Status) { ok = holds(m, s) })
		return ok && err == nil
	}, waitLimit, 10*time.Millisecond, "server %d: %s", id, what)
}

// awaitReplicas waits until the given servers are the members, and have applied every acknowledged command.
// The server through which a command was sent may lag, because it only relays the leader's response.
func (c *cluster) awaitReplicas(members ...node.ID) {
	c.t.Helper()
	var applied uint64
	for _, id := range members {
		c.awaitState(id, "cannot be inspected", func(_ *mq.Machine, s broker.Status) bool {
			applied = max(applied, uint64(s.Applied))
			return true
		})
	}
	for _, id := range members {
		c.awaitState(id, "has different members or lags behind", func(_ *mq.Machine, s broker.Status) bool {
			return assert.ObjectsAreEqual(members, s.Members) && uint64(s.Applied) >= applied
		})
	}
}

// requireWhole checks that the given servers are the members, that all of them apply a new message,
// and that the queue delivers every acknowledged message exactly once. It empties the queue.
func (c *cluster) requireWhole(members ...node.ID) {
	c.t.Helper()
	last := members[len(members)-1]
	c.awaitReady(last)
	c.publish(last, 1, 0)
	c.awaitReplicas(members...)
	var delivered []string
	for {
		receive := mq.Receive{Queue: "q", Consumer: 1, Max: 10}
		received, err := receive.Result(c.do(last, receive))
		require.NoError(c.t, err)
		if len(received.Deliveries) == 0 {
			break
		}
		for _, d := range received.Deliveries {
			delivered = append(delivered, string(d.Body))
		}
	}
	require.Len(c.t, delivered, len(c.confirmed))
	require.Equal(c.t, c.confirmed, delivered)
	c.do(last, mq.DeleteQueue{Queue: "q"})
	c.confirmed = nil
}

// awaitWitnesses waits until each of the given servers has stored the current length of another server's log.
// Servers report their lengths periodically, so an earlier report may not exceed a backup's length.
func (c *cluster) awaitWitnesses(id node.ID, witnesses ...node.ID) {
	c.t.Helper()
	length := max(1, c.counter(id, wal.EndName(c.protocol)))
	for _, witness := range witnesses {
		hasLength := func() bool { return c.counter(witness, fmt.Sprint("seen-", id)) >= length }
		require.Eventually(c.t, hasLength, waitLimit, 10*time.Millisecond)
	}
}

// counter returns the value in one of a server's counter files, or zero if the file has not been written.
func (c *cluster) counter(id node.ID, name string) uint64 {
	content, _ := os.ReadFile(filepath.Join(c.dirOf(id), fmt.Sprint(id), "."+name))
	if len(content) < 8 {
		return 0
	}
	return binary.LittleEndian.Uint64(content)
}

func (c *cluster) wipe(id node.ID) { require.NoError(c.t, os.RemoveAll(c.dirOf(id))) }

// backUp copies the directory of a stopped server, and returns a function that restores the copy.
func (c *cluster) backUp(id node.ID) (restore func()) {
	backup := filepath.Join(c.t.TempDir(), "backup")
	require.NoError(c.t, os.CopyFS(backup, os.DirFS(c.dirOf(id))))
	return func() {
		c.wipe(id)
		require.NoError(c.t, os.CopyFS(c.dirOf(id), os.DirFS(backup)))
	}
}

// These phrases identify the remedies that errors advise. The tests follow them with cluster.join and
// cluster.rebuild.
const (
	replaceAdvice = "stop it permanently, start a server with --join, a new ID and an empty --dir, and omit this server from its --peers"
	rebuildAdvice = "stop all servers and copy that --dir to each of them. In each copy, rename the numbered subdirectory to that server's ID and delete the dotfiles in it"
)

// rebuild follows rebuildAdvice, and restarts the members.
func (c *cluster) rebuild(intact node.ID, members ...node.ID) {
	c.t.Helper()
	c.stopAll()
	source := filepath.Join(c.t.TempDir(), "intact")
	require.NoError(c.t, os.Rename(c.dirOf(intact), source))
	for _, id := range members {
		c.wipe(id)
		require.NoError(c.t, os.CopyFS(c.dirOf(id), os.DirFS(source)))
		own := filepath.Join(c.dirOf(id), fmt.Sprint(id))
		if id != intact {
			require.NoError(c.t, os.Rename(filepath.Join(c.dirOf(id), fmt.Sprint(intact)), own))
		}
		dotfiles, err := filepath.Glob(filepath.Join(own, ".*"))
		require.NoError(c.t, err)
		for _, file := range dotfiles {
			require.NoError(c.t, os.Remove(file))
		}
	}
	c.create(members...)
}
