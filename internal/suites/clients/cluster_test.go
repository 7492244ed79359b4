package clients

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
)

var (
	program   = flag.String("quorumlab", "", "the command; by default, it is built")
	python    = flag.String("python", "/usr/bin/python3", "a Python with confluent-kafka")
	newPython = flag.String("new-python", "python3", "a Python with kafka-python 2.3")
	protocol  = flag.String("protocol", "raft", "raft or paxos")
)

// waitTimeout is the timeout for any operation. It is generous, to allow for a busy machine.
const waitTimeout = 4 * time.Minute

// cluster is a group of three "quorumlab serve" processes.
type cluster struct {
	t         testing.TB
	program   string
	dir       string
	peers     []string
	addresses []string // for clients
	processes [3]*exec.Cmd
	client    *kgo.Client
	admin     *kadm.Client
}

func newCluster(t testing.TB) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), program: *program}
	if c.program == "" {
		c.program = filepath.Join(c.dir, "quorumlab")
		testflags.NeverCache()
		out, err := exec.Command("go", "-C", "../../..", "build", "-o", c.program, "./cmd/quorumlab").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	for i := range c.processes {
		c.peers = append(c.peers, fmt.Sprintf("%d=%s", i+1, testport.Address(t)))
		c.addresses = append(c.addresses, testport.Address(t))
	}
	for i := range c.processes {
		c.start(i)
		t.Cleanup(func() { c.kill(i) })
	}
	c.client = connect(t, c.addresses)
	c.admin = kadm.NewClient(c.client)
	eventually(t, "all servers are listed", func() error {
		m, err := c.metadata()
		if err == nil && len(m.Brokers) < len(c.processes) {
			err = fmt.Errorf("only %v", m.Brokers)
		}
		return err
	})
	return c
}

func (c *cluster) start(i int) {
	p := exec.Command(c.program, "serve", "--with-parent", "--protocol", *protocol, "--id", fmt.Sprint(i+1), "--dir", filepath.Join(c.dir, fmt.Sprint(i+1)),
		"--peers", strings.Join(c.peers, ","), "--kafka", c.addresses[i], "--amqp", "none", "--mqtt", "none", "--http", "none")
	p.Stderr = c.t.Output()
	_, err := p.StdinPipe() // the server exits when this process does
	require.NoError(c.t, err)
	require.NoError(c.t, p.Start())
	c.processes[i] = p
}

func (c *cluster) kill(i int) {
	_ = c.processes[i].Process.Kill()
	_ = c.processes[i].Wait()
}

// metadata requests metadata directly from a server, because package kadm would use its cache.
func (c *cluster) metadata() (*kmsg.MetadataResponse, error) {
	return kmsg.NewPtrMetadataRequest().RequestWith(c.t.Context(), c.client)
}

// leader returns the index of the server that clients use.
func (c *cluster) leader() (i int) {
	eventually(c.t, "there is a leader", func() error {
		m, err := c.metadata()
		if err == nil {
			i = int(m.ControllerID) - 1
		}
		return err
	})
	return i
}

func connect(t testing.TB, addresses []string, options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(addresses...))...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func eventually(t testing.TB, what string, try func() error) {
	t.Helper()
	deadline := time.Now().Add(waitTimeout)
	for err := try(); err != nil; err = try() {
		require.True(t, time.Now().Before(deadline), "%s: %v", what, err)
		time.Sleep(100 * time.Millisecond)
	}
}

func within(d time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	return do(ctx)
}
