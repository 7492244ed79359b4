package broker_test

import (
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/host"
	"quorumlab/internal/system/cputime"
	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/testing/testport"
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// cluster is a group of three servers in this process.
type cluster struct {
	t       testing.TB
	config  broker.Config // shared by all servers
	peers   map[node.ID]string
	servers map[node.ID]*broker.Server
}

// newCluster starts three servers. If near is set, they communicate in memory instead of over TCP.
func newCluster(t testing.TB, protocol string, near bool) *cluster {
	c := &cluster{
		t: t, config: broker.Config{Protocol: protocol, Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Dir: t.TempDir(), Cluster: "test"},
		peers: make(map[node.ID]string), servers: make(map[node.ID]*broker.Server),
	}
	if near {
		c.config.Neighbours = new(host.Neighbours)
	}
	listeners := make(map[node.ID]net.Listener)
	for id := node.ID(1); id <= 3; id++ {
		l := testport.Listen(t)
		listeners[id], c.peers[id] = l, l.Addr().String()
	}
	for id, l := range listeners {
		c.start(id, l)
	}
	t.Cleanup(func() {
		for _, s := range c.servers {
			assert.NoError(t, s.Stop())
		}
	})
	return c
}

func (c *cluster) start(id node.ID, l net.Listener) {
	config := c.config
	config.ID, config.Dir, config.Listener, config.Peers = id, filepath.Join(c.config.Dir, fmt.Sprint(id)), l, c.peers
	s, err := broker.Start(config)
	require.NoError(c.t, err)
	c.servers[id] = s
}

func (c *cluster) stop(id node.ID) {
	require.NoError(c.t, c.servers[id].Stop())
	delete(c.servers, id)
}

func (c *cluster) do(id node.ID, command mq.Command) []byte {
	answers := make(chan []byte, 1)
	c.servers[id].Do(command, func(answer []byte, err error) {
		assert.NoError(c.t, err)
		answers <- answer
	})
	return <-answers
}

// Messages are published through every server. A consumer must receive each message exactly once,
// and each server's messages in the order in which they were published.
func TestPublishThroughEveryServerPreservesOrder(t *testing.T) {
	for _, protocol := range broker.Protocols() {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, protocol, true)
			c.do(1, mq.DeclareQueue{Queue: "q"})

			const each = 200
			confirmed := make(chan error, 3*each)
			publish := func(id node.ID, i int) {
				message := mq.Publish{Key: "q", Messages: [][]byte{fmt.Append(nil, id, " ", i)}}
				c.servers[id].Do(message, func(answer []byte, err error) {
					if err == nil {
						_, err = message.Result(answer)
					}
					confirmed <- err
				})
			}
			wake := make(chan struct{}, 1)
			defer c.servers[1].Watch("q", func() {
				select {
				case wake <- struct{}{}:
				default:
				}
			})()

			next := map[string]int{}
			for i := range each {
				for id := range c.servers {
					publish(id, i)
				}
			}
			for total := 0; total < 3*each; {
				receive := mq.Receive{Queue: "q", Consumer: 1, Max: 50}
				received, err := receive.Result(c.do(1, receive))
				require.NoError(t, err)
				if len(received.Deliveries) == 0 {
					<-wake
				}
				for _, d := range received.Deliveries {
					var from string
					var i int
					_, err := fmt.Sscan(string(d.Body), &from, &i)
					require.NoError(t, err)
					require.Equal(t, next[from], i, "messages from server %s must arrive in order", from)
					next[from]++
					total++
				}
			}
			for range 3 * each {
				require.NoError(t, <-confirmed)
			}
		})
	}
}

func TestStoppedServerReturnsErrStopped(t *testing.T) {
	testflags.OnlySlow(t)
	c := newCluster(t, "raft", true)
	c.do(1, mq.DeclareQueue{Queue: "q"})
	require.NoError(t, c.servers[2].Stop())
	require.NoError(t, c.servers[3].Stop())
	failed := make(chan error, 2)
	c.servers[1].Do(mq.Purge{Queue: "q"}, func(_ []byte, err error) { failed <- err })
	require.NoError(t, c.servers[1].Stop())
	c.servers[1].Do(mq.Purge{Queue: "q"}, func(_ []byte, err error) { failed <- err })
	require.ErrorIs(t, <-failed, broker.ErrStopped)
	require.ErrorIs(t, <-failed, broker.ErrStopped)
}

// BenchmarkFailover stops the leader and measures the time until the next response.
func BenchmarkFailover(b *testing.B) {
	for _, protocol := range broker.Protocols() {
		b.Run(protocol, func(b *testing.B) {
			var outage time.Duration
			for range b.N {
				c := newCluster(b, protocol, false)
				c.do(1, mq.DeclareQueue{Queue: "q"})
				time.Sleep(50 * time.Millisecond) // lets the other servers catch up
				var leader, other node.ID
				for id, s := range c.servers {
					if s.Leads() {
						leader = id
					} else {
						other = id
					}
				}
				began := time.Now()
				require.NoError(b, c.servers[leader].Stop())
				c.do(other, mq.Publish{Key: "q", Messages: [][]byte{nil}})
				outage += time.Since(began)
			}
			b.ReportMetric(float64(outage.Milliseconds())/float64(b.N), "ms/failover")
		})
	}
}

// BenchmarkOneByOne publishes one message at a time.
func BenchmarkOneByOne(b *testing.B) {
	for _, protocol := range broker.Protocols() {
		b.Run(protocol, func(b *testing.B) {
			c := newCluster(b, protocol, true)
			c.do(1, mq.DeclareQueue{Queue: "q"})
			message := mq.Publish{Key: "q", Messages: [][]byte{make([]byte, 100)}}
			measure(b, func() {
				for b.Loop() {
					c.do(1, message)
				}
			})
		})
	}
}

// measure reports the throughput and the servers' total CPU time per message.
func measure(b *testing.B, publish func()) {
	began, used := time.Now(), cputime.Total()
	publish()
	b.ReportMetric(float64(b.N)/time.Since(began).Seconds(), "messages/s")
	b.ReportMetric(float64((cputime.Total()-used).Microseconds())/float64(b.N), "cpu-µs/message")
}

// BenchmarkOutstanding publishes with 1000 messages outstanding.
func BenchmarkOutstanding(b *testing.B) {
	for _, protocol := range broker.Protocols() {
		b.Run(protocol, func(b *testing.B) {
			c := newCluster(b, protocol, true)
			c.do(1, mq.DeclareQueue{Queue: "q"})
			message := mq.Publish{Key: "q", Messages: [][]byte{make([]byte, 100)}}
			room := make(chan struct{}, 1000)
			measure(b, func() {
				for b.Loop() {
					room <- struct{}{}
					c.servers[1].Do(message, func([]byte, error) { <-room })
				}
				for range cap(room) {
					room <- struct{}{}
				}
			})
		})
	}
}

// If the protocol cannot open its data directory, the server stops with an error instead of panicking.
func TestFailedStartReturnsError(t *testing.T) {
	testflags.OnlySlow(t)
	for _, protocol := range broker.Protocols() {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, protocol, true)
			c.do(1, mq.DescribeProducer{})
			c.stop(1)
			l, err := host.Listen("")
			require.NoError(t, err)
			c.config.Cluster = "another"
			c.start(1, l)
			failed := c.servers[1]
			delete(c.servers, 1)
			<-failed.Done()
			assert.ErrorContains(t, failed.Err(), "another")
		})
	}
}
