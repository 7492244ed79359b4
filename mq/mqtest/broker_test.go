package mqtest_test

import (
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq/mqtest"
)

// userTest stands in for a user's test. It records output and failures without failing the real test.
type userTest struct {
	*testing.T
	output   strings.Builder
	failed   bool
	cleanups []func()
}

func (u *userTest) Log(a ...any)              { fmt.Fprintln(&u.output, a...) }
func (u *userTest) Error(a ...any)            { u.Log(a...); u.failed = true }
func (u *userTest) Errorf(f string, a ...any) { u.Error(fmt.Sprintf(f, a...)) }
func (u *userTest) Fatal(a ...any)            { u.Error(a...); runtime.Goexit() }
func (u *userTest) Fatalf(f string, a ...any) { u.Fatal(fmt.Sprintf(f, a...)) }
func (u *userTest) Failed() bool              { return u.failed }
func (u *userTest) Cleanup(f func())          { u.cleanups = append(u.cleanups, f) }

// outcome runs a user's test in virtual time, and returns its output. A passing test prints nothing.
func outcome(t *testing.T, test func(t testing.TB)) (printed string) {
	synctest.Test(t, func(t *testing.T) {
		u := &userTest{T: t}
		var done sync.WaitGroup
		done.Go(func() { test(u) })
		done.Wait()
		for _, cleanup := range slices.Backward(u.cleanups) {
			cleanup()
		}
		printed = u.output.String()
	})
	return printed
}

// expect checks that a user's test passed if want is empty, and otherwise that its output contains want.
func expect(t *testing.T, want, printed string) {
	t.Helper()
	if want == "" {
		assert.Empty(t, printed)
	} else {
		assert.Contains(t, printed, want)
	}
}

var brokers = map[string]func(testing.TB) *mqtest.Broker{"AMQP": mqtest.AMQP, "MQTT": mqtest.MQTT, "Kafka": mqtest.Kafka}

func TestMisuseIsReported(t *testing.T) {
	for _, c := range []struct {
		broker string
		use    func(*mqtest.Broker)
		want   string
	}{
		{"AMQP", func(b *mqtest.Broker) { b.DropAt(mqtest.Ack) }, "DropAt(mqtest.Ack) had no effect"},
		{"AMQP", func(b *mqtest.Broker) { b.DropAt(0) }, "DropAt: invalid point"},
		{"AMQP", (*mqtest.Broker).Redeliver, "Redeliver had no effect"},
		{"AMQP", (*mqtest.Broker).RefusePublish, "RefusePublish had no effect"},
		{"AMQP", func(b *mqtest.Broker) { b.WaitIdle("odrers") }, `WaitIdle timed out after 1h0m0s: queue "odrers" does not exist`},
		{"AMQP", func(b *mqtest.Broker) { b.Messages("odrers") }, `queue "odrers" does not exist`},
		{"AMQP", func(b *mqtest.Broker) { b.PublishTo("amq.topic", "k", "x") }, `exchange "amq.topic" does not exist or has no binding that matches "k"`},
		{"AMQP", func(b *mqtest.Broker) { b.Advance(-1) }, "between zero and ten years"},
		{"AMQP", func(b *mqtest.Broker) { b.Declare("q"); b.Publish("q", "a\x1b"); b.WaitIdle("q") }, "messages remaining: 1, consumers: 0)\nmqtest: message timelines:\n\"a\\x1b\" published"},
		{"MQTT", func(b *mqtest.Broker) { b.Publish("t", "x") }, `no client has subscribed to "t"`},
		{"MQTT", func(b *mqtest.Broker) { b.CloseChannels("t") }, "CloseChannels is not supported for MQTT"},
		{"MQTT", func(b *mqtest.Broker) { b.CancelConsumers("t") }, "CancelConsumers is not supported for MQTT"},
		{"MQTT", func(b *mqtest.Broker) { b.Rebalance("g") }, "Rebalance is not supported for MQTT"},
		{"Kafka", (*mqtest.Broker).Redeliver, "Redeliver had no effect"},
		{"AMQP", (*mqtest.Broker).DropConnections, "no client is connected"},
		{"AMQP", func(b *mqtest.Broker) { b.Declare("orders"); b.Publish("odrers", "17") }, `queue "odrers" does not exist (existing queues: ["orders"])`},
		{"AMQP", func(b *mqtest.Broker) { b.Publish("odrers", "17") }, "17 published, but not stored"},
		{"Kafka", func(b *mqtest.Broker) { b.Declare("orders"); b.WaitIdle("odrers") }, `topic "odrers" does not exist (existing topics: ["orders"])`},
		{"Kafka", func(b *mqtest.Broker) { b.Rebalance("g") }, `group "g" has no members`},
		{"Kafka", func(b *mqtest.Broker) { b.Publish("a b", "x") }, "is not the name of a topic"},
		{"Kafka", func(b *mqtest.Broker) { b.Publish("t", "x"); b.WaitIdle("t") }, `no consumer group is reading topic "t"`},
		{"MQTT", func(b *mqtest.Broker) { b.Declare("t") }, "Declare is not supported for MQTT"},
		{"MQTT", func(b *mqtest.Broker) { b.PublishTo("t", "k") }, "PublishTo is not supported for MQTT"},
	} {
		expect(t, c.want, outcome(t, func(t testing.TB) { c.use(brokers[c.broker](t)) }))
	}
}

// Many brokers run concurrently on real ports, and each must see only its own message.
func TestConcurrentBrokersAreIsolated(t *testing.T) {
	var started, done sync.WaitGroup
	brokers := testflags.Amount(10, 100)
	started.Add(brokers)
	for i := range brokers {
		done.Go(func() {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				b, s := mqtest.AMQP(t), &billing{}
				started.Done()
				started.Wait()
				go s.run(t.Context(), b.URL)
				b.WaitConsumers("orders", 1)
				b.Restart()
				b.Publish("orders", t.Name())
				b.WaitIdle("orders")
				assert.Equal(t, 1, s.charges(t.Name()))
				assert.Equal(t, t.Name()+" published, delivered, acknowledged", b.Story())
			})
		})
	}
	done.Wait()
}

func TestStoppedBrokerKeepsItsPort(t *testing.T) {
	for _, start := range brokers {
		b := start(t)
		b.Stop()
		_, err := b.Dial("tcp", b.Addr)
		require.ErrorContains(t, err, "connection refused")
		c, err := net.Dial("tcp", b.Addr)
		require.NoError(t, err)
		c.SetDeadline(time.Now().Add(time.Minute))
		_, err = c.Read(make([]byte, 1))
		require.ErrorContains(t, err, "EOF")
		c.Close()
	}
}

// BenchmarkStart measures the time to start and stop a broker.
func BenchmarkStart(b *testing.B) {
	for name, start := range brokers {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				start(b).Stop()
			}
		})
	}
}
