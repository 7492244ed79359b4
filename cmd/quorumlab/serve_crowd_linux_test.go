package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/broker"
)

const (
	crowdMemory = 256 << 20
	// crowdTimeout is the maximum time that any client in a crowd may wait for a response.
	crowdTimeout = 5 * time.Minute
)

// crowds lists each kind of request that can be large or can have a large response.
var crowds = []struct {
	name             string
	slow, exhaustive int // number of clients in each tier; if slow is zero, only the exhaustive tier runs the case
	run              func(crowd)
}{
	{"amqp-publish", 0, 100, crowd.publishAMQP},
	{"amqp-longest", 0, 20, crowd.publishLongestAMQP},
	{"amqp-burst", 0, 1000, crowd.burstToQueues},
	{"amqp-transaction", 0, 100, crowd.commitAMQP},
	{"amqp-consume", 0, 150, crowd.consumeAMQP},
	{"amqp-get", 0, 150, crowd.getAMQP},
	{"mqtt-publish", 0, 100, crowd.publishMQTT},
	{"mqtt-longest", 0, 20, crowd.publishLongestMQTT},
	{"mqtt-burst", 0, 1000, crowd.burstToDevices},
	{"mqtt-broadcast", 0, 500, crowd.broadcastMQTT},
	{"mqtt-absent-sessions", 0, 2000, crowd.storeForSessions},
	{"mqtt-retained", 200, 3000, crowd.subscribeToLongRetained},
	{"mqtt-longest-retained", 0, 15, crowd.subscribeToLongestRetained},
	{"mqtt-many-retained", 0, 100, crowd.subscribeToManyRetained},
	{"mqtt-filters", 0, 30, crowd.subscribeToManyFilters},
	{"mqtt-will", 0, 150, crowd.connectWithWill},
	{"kafka-produce", 0, 100, crowd.produceKafka},
	{"kafka-longest", 0, 20, crowd.produceLongestKafka},
	{"kafka-compressed", 20, 60, crowd.produceCompressed},
	{"kafka-fetch", 150, 1500, crowd.fetchKafka},
	{"kafka-fetch-long-batch", 0, 150, crowd.fetchLongBatch},
	{"kafka-offset-by-time", 0, 100, crowd.findOffsetByTime},
	{"kafka-metadata", 0, 1000, crowd.listPartitions},
	{"kafka-many-partitions", 0, 300, crowd.requestManyPartitions},
	{"kafka-groups", 0, 100, crowd.fillAndDescribeGroups},
	{"http-import", 0, 30, crowd.importHTTP},
	{"http-publish", 0, 60, crowd.publishHTTP},
	{"http-get", 0, 100, crowd.getHTTP},
	{"http-list", 0, 200, crowd.listHTTP},
	{"http-topic", 0, 60, crowd.peekTopicHTTP},
}

// TestCrowds checks that when many clients send large requests concurrently, each receives a
// response, no other client is disconnected, and the process stays within --memory.
func TestCrowds(t *testing.T) {
	testflags.OnlySlow(t)
	for _, kind := range crowds {
		t.Run(kind.name, func(t *testing.T) {
			if kind.slow == 0 {
				testflags.OnlyExhaustive(t)
			}
			checkCrowd(t, kind.run, testflags.SlowAmount(kind.slow, kind.exhaustive), startLimited(t))
		})
	}
}

// TestCrowdsInThreeProcesses repeats the cases whose data is replicated, with each server in a
// separate process.
func TestCrowdsInThreeProcesses(t *testing.T) {
	testflags.OnlyExhaustive(t)
	replicated := []string{"amqp-longest", "amqp-burst", "amqp-consume", "kafka-groups"}
	for _, protocol := range broker.Protocols() {
		for _, kind := range crowds {
			if !slices.Contains(replicated, kind.name) {
				continue
			}
			t.Run(protocol+"/"+kind.name, func(t *testing.T) {
				peers := peersFlag(freeAddresses(t, 3))
				start := func(id string) *serveProcess {
					return startLimited(t, "--protocol", protocol, "--id", id, "--peers", peers)
				}
				checkCrowd(t, kind.run, kind.exhaustive, start("1"), start("2"), start("3"))
			})
		}
	}
}

// checkCrowd runs a crowd against the first server, while idle clients are connected to every
// server.
func checkCrowd(t *testing.T, run func(crowd), clients int, servers ...*serveProcess) {
	var checks []func()
	for _, p := range servers {
		checks = append(checks, watchIdleClients(p))
	}
	run(crowd{servers[0], clients})
	for _, check := range checks {
		check()
	}
}

// watchIdleClients connects an idle client for each protocol. The returned function checks that
// these clients are still connected, and that peak memory use stayed within crowdMemory.
func watchIdleClients(p *serveProcess) (check func()) {
	t, c := p.t, crowd{serveProcess: p}
	amqp, mqtt, kafka := p.dial(), c.connectMQTT(fmt.Sprint("bystander", p.pid)), c.dialKafka()
	peak := p.watchMemory()
	return func() {
		amqp.declare("bystander", nil)
		assert.NoError(t, mqtt.roundTrip(&packets.Pingreq{}, packets.PINGRESP))
		assert.NoError(t, kafka.roundTrip(&kmsg.ApiVersionsRequest{}, &kmsg.ApiVersionsResponse{}))
		assert.NotContains(t, p.output(), "closing")
		t.Logf("peak memory: %d MiB", peak()>>20)
		assert.Positive(t, peak())
		assert.LessOrEqual(t, peak(), crowdMemory)
	}
}

// startLimited starts a server with --memory set to crowdMemory. It also sets ulimit -d to twice
// that amount, because crowdMemory is the default for --memory under that ulimit.
func startLimited(t *testing.T, arguments ...string) *serveProcess {
	script := filepath.Join(t.TempDir(), "limited")
	text := fmt.Appendf(nil, "#!/bin/sh\nulimit -d %d && exec '%s' \"$@\"\n", 2*crowdMemory>>10, currentProgram(t))
	require.NoError(t, os.WriteFile(script, text, 0o700))
	arguments = append(arguments, "--dir", t.TempDir(), "--memory", fmt.Sprint(crowdMemory>>20, "MiB"))
	return startServe(t, script, arguments...)
}

func TestThreadStacksAreSmallUnderMemoryLimit(t *testing.T) {
	testflags.OnlySlow(t)
	p := startLimited(t)
	p.dial().declare("q", nil)
	limits, err := os.ReadFile(fmt.Sprintf("/proc/%d/limits", p.pid))
	require.NoError(t, err)
	assert.Regexp(t, `Max stack size +1048576 `, string(limits))
	p.stop()
}

// crowd is a group of clients that use one server concurrently.
type crowd struct {
	*serveProcess
	clients int
}

// concurrently prepares the clients one at a time, and then runs all their requests in parallel.
func (c crowd) concurrently(prepare func(name string) (request func() error)) {
	c.t.Helper()
	requests := make([]func() error, c.clients)
	for i := range requests {
		requests[i] = prepare(fmt.Sprint("client", i))
	}
	results := make(chan error, c.clients)
	for _, request := range requests {
		go func() { results <- request() }()
	}
	for range requests {
		select {
		case err := <-results:
			require.NoError(c.t, err)
		case <-time.After(crowdTimeout):
			c.t.Fatal("timed out waiting for a response")
		}
	}
}

// watchMemory samples the process's memory use until the first call to peak, which returns the
// maximum in bytes.
func (p *serveProcess) watchMemory() (peak func() int) {
	result := make(chan int)
	go func() {
		for most := 0; ; {
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.pid))
			_, rest, _ := strings.Cut(string(status), "RssAnon:")
			var kibibytes int
			_, _ = fmt.Sscan(rest, &kibibytes) // the process may have ended
			most = max(most, kibibytes<<10)
			select {
			case result <- most:
				return
			case <-time.After(10 * time.Millisecond):
			}
		}
	}()
	peak = sync.OnceValue(func() int { return <-result })
	p.t.Cleanup(func() { peak() })
	return peak
}

// longBody is the message size that most crowds use.
const longBody = 4 << 20

func randomBytes(length int) []byte {
	b := make([]byte, length)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// checkResponse returns err if it is not nil, and otherwise an error if got differs from want.
func checkResponse[T comparable](err error, what string, got, want T) error {
	if err == nil && got != want {
		return fmt.Errorf("%s: got %v, want %v", what, got, want)
	}
	return err
}
