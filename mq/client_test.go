package mq_test

import (
	"errors"
	"fmt"
	"hash/fnv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// These timers are used by the test clients.
const (
	arrivalTimer node.Timer = iota
	producerTimer
	receiveTimer
	settleTimer
	workTimer
)

// ledger records everything that the clients observe.
type ledger struct {
	sent, confirmed []string
	delivered       map[string]int
	settled         map[string]int
}

// testProducer publishes a message every 5 ms.
type testProducer struct {
	env      node.Env
	ledger   *ledger
	setup    *mq.Session
	producer *mq.Producer
	left     int
	started  bool
}

func (m *testProducer) Start() { m.declare() }

func (m *testProducer) declare() {
	m.setup.Ask(mq.DeclareQueue{Queue: queueName, Options: mq.QueueOptions{Lease: time.Second}})
}

func (m *testProducer) Receive(from node.ID, message node.Message) {
	if m.producer.Receive(from, message) {
		return
	}
	if _, ok := m.setup.Receive(from, message.(rsm.Reply)); ok && !m.started {
		m.started = true
		m.producer.Start()
		m.env.SetTimer(arrivalTimer, 0)
	}
}

func (m *testProducer) Timeout(t node.Timer) {
	switch {
	case m.producer.Timeout(t):
	case t == arrivalTimer && m.left > 0:
		m.left--
		body := fmt.Sprintf("%d-%d", m.env.ID(), len(m.ledger.sent))
		m.ledger.sent = append(m.ledger.sent, body)
		m.producer.Publish([]byte(body))
		m.env.SetTimer(arrivalTimer, 5*time.Millisecond)
	default:
		m.setup.Timeout()
	}
}

func (m *testProducer) Synced(node.Sync, error) {}

func newTestProducer(env node.Env, l *ledger, client mq.ClientConfig, name mq.ProducerID, messages int) *testProducer {
	m := &testProducer{env: env, ledger: l, left: messages, setup: mq.NewSession(env, client, workTimer)}
	m.producer = mq.NewProducer(env, mq.ProducerConfig{
		ClientConfig: client, Producer: name, Key: queueName, Batch: 8, Timer: producerTimer,
	}, mq.ProducerEvents{
		Confirmed: func(_ mq.Number, messages [][]byte, _ mq.Confirmation) {
			for _, body := range messages {
				l.confirmed = append(l.confirmed, string(body))
			}
		},
		Refused: func(_ mq.Number, messages [][]byte, err error) { // the queue no longer exists
			switch {
			case !errors.Is(err, mq.ErrUnknownQueue):
				panic(err)
			case !m.setup.Busy():
				m.declare()
			}
			for _, body := range messages {
				m.producer.Publish(body)
			}
		},
	})
	return m
}

// testConsumer receives messages and acknowledges each after a short delay.
type testConsumer struct {
	env      node.Env
	ledger   *ledger
	consumer *mq.Consumer
	working  []mq.Delivery
}

func (t *testConsumer) Start() {
	t.consumer.Start()
}

func (t *testConsumer) Receive(from node.ID, m node.Message) { t.consumer.Receive(from, m) }

func (t *testConsumer) Timeout(timer node.Timer) {
	if t.consumer.Timeout(timer) {
		return
	}
	for _, d := range t.working {
		t.consumer.Settle(d.Lease, mq.Acknowledging)
	}
	t.working = nil
}

func (t *testConsumer) Synced(node.Sync, error) {}

func newTestConsumer(env node.Env, l *ledger, client mq.ClientConfig) *testConsumer {
	t := &testConsumer{env: env, ledger: l}
	t.consumer = mq.NewConsumer(env, mq.ConsumerConfig{
		ClientConfig: client, Queue: queueName, Consumer: mq.ConsumerID(env.ID()), Prefetch: 4, Remember: 1000,
		Timers: [2]node.Timer{receiveTimer, settleTimer},
	}, mq.ConsumerEvents{
		Delivered: func(d mq.Delivery) {
			l.delivered[string(d.Body)]++
			if len(t.working) == 0 {
				env.SetTimer(workTimer, 10*time.Millisecond)
			}
			t.working = append(t.working, d)
		},
		Settled: func(_ mq.Lease, _ mq.Settlement, err error) { l.settled[fmt.Sprint(err)]++ },
	})
	return t
}

// deployment describes one way to run the queue service, and how many servers it needs.
type deployment struct {
	servers int
	factory node.Factory
}

// services returns every supported deployment of the queue service, by name.
func services(machine func() rsm.StateMachine) map[string]deployment {
	pair := mq.BackupConfig{Servers: [2]node.ID{1, 2}, HeartbeatInterval: 20 * time.Millisecond, Timeout: 100 * time.Millisecond}
	all := map[string]deployment{
		"alone":  {1, func(env node.Env) node.Handler { return mq.NewAlone(env, machine()) }},
		"backup": {2, func(env node.Env) node.Handler { return mq.NewBackup(env, pair, machine()) }},
	}
	for _, p := range protocols {
		all[p.name] = deployment{3, p.servers(machine, 50)}
	}
	return all
}

// runClients runs two producers and two consumers against the named service under the given
// faults, and returns their observations.
func runClients(t *testing.T, name string, faults sim.Schedule) *ledger {
	return runClientsAgainst(t, services(newMachine)[name], faults)
}

func newMachine() rsm.StateMachine { return mq.New() }

func runClientsAgainst(t *testing.T, s deployment, faults sim.Schedule) *ledger {
	const messages = 200
	l := &ledger{delivered: map[string]int{}, settled: map[string]int{}}
	w := sim.New(sim.Config{Seed: 7, Strict: true, Network: sim.Network{
		Latency: sim.Uniform(time.Millisecond, 3*time.Millisecond), Loss: 0.02, Duplication: 0.02, Reordering: 0.02,
	}})
	var client mq.ClientConfig
	for range s.servers {
		client.Servers = append(client.Servers, w.AddServer(s.factory))
	}
	for i := range 2 {
		producer := mq.ProducerID(i + 1)
		if s.servers < 3 {
			producer = 0 // sequence numbers do not work with a service that can lose its state
		}
		w.AddClient(func(env node.Env) node.Handler { return newTestProducer(env, l, client, producer, messages) })
		w.AddClient(func(env node.Env) node.Handler { return newTestConsumer(env, l, client) })
	}
	w.Inject(faults)
	require.NoError(t, w.Run(20*time.Second))
	require.Len(t, l.sent, 2*messages)
	require.Len(t, l.confirmed, 2*messages)
	return l
}

// lost returns the messages that were confirmed but never delivered.
func (l *ledger) lost() (lost []string) {
	for _, body := range l.confirmed {
		if l.delivered[body] == 0 {
			lost = append(lost, body)
		}
	}
	return lost
}

func (l *ledger) duplicated() (duplicated []string) {
	for body, n := range l.delivered {
		if n > 1 {
			duplicated = append(duplicated, body)
		}
	}
	return duplicated
}

func TestClientsWithoutFaults(t *testing.T) {
	for name := range services(newMachine) {
		t.Run(name, func(t *testing.T) {
			l := runClients(t, name, nil)
			assert.Empty(t, l.lost())
			assert.Empty(t, l.duplicated())
			assert.Equal(t, map[string]int{"<nil>": 400}, l.settled)
		})
	}
}

// Two producers run concurrently with the same ID, as happens when a producer restarts while
// its old commands are still in flight. Every confirmed message must be stored, and no
// command may be mistaken for a duplicate of another.
func TestConcurrentProducersWithSameID(t *testing.T) {
	const messages = 100
	l := &ledger{delivered: map[string]int{}, settled: map[string]int{}}
	w := sim.New(sim.Config{Seed: 3, Strict: true, Network: sim.Network{Latency: sim.Uniform(time.Millisecond, 9*time.Millisecond)}})
	client := mq.ClientConfig{Servers: []node.ID{w.AddServer(services(newMachine)["alone"].factory)}}
	for range 2 {
		w.AddClient(func(env node.Env) node.Handler { return newTestProducer(env, l, client, 1, messages) })
	}
	w.AddClient(func(env node.Env) node.Handler { return newTestConsumer(env, l, client) })
	require.NoError(t, w.Run(20*time.Second))
	assert.Len(t, l.confirmed, 2*messages)
	assert.Empty(t, l.lost())
	assert.Empty(t, l.duplicated())
}

func TestClientsDuringCrashes(t *testing.T) {
	second := time.Second
	crashes := sim.Schedule{
		sim.Crash{Span: sim.Between(600*time.Millisecond, 2*second), Target: sim.Leader},
		sim.Crash{Span: sim.Between(3*second, 4*second), Target: sim.Leader},
		sim.Crash{Span: sim.Between(700*time.Millisecond, second), Target: "C2"}, // a consumer
	}
	for _, name := range []string{"raft", "paxos"} {
		t.Run(name, func(t *testing.T) {
			l := runClients(t, name, crashes)
			assert.Empty(t, l.lost())
		})
	}
	t.Run("alone", func(t *testing.T) { assert.NotEmpty(t, runClients(t, "alone", crashes).lost()) })
}

// The test crashes the primary at many different times. Most of the crashes lose nothing,
// which makes primary-backup replication look more reliable than it is.
func TestBackupLosesUnreplicatedMessages(t *testing.T) {
	testflags.OnlySlow(t)
	losses := 0
	for i := range 40 {
		at := 600*time.Millisecond + time.Duration(i)*900*time.Microsecond
		l := runClients(t, "backup", sim.Schedule{sim.Crash{Span: sim.Between(at, at+time.Second), Target: sim.Leader}})
		if len(l.lost()) > 0 {
			losses++
		}
	}
	assert.Positive(t, losses)
	assert.Less(t, losses, 20)
}

func TestClientsDuringPartition(t *testing.T) {
	testflags.OnlySlow(t)
	second := time.Second
	partition := sim.Schedule{
		sim.Partition{Span: sim.Between(600*time.Millisecond, second), Side: "S1"},
	}
	for name := range services(newMachine) {
		t.Run(name, func(t *testing.T) {
			l := runClients(t, name, partition)
			if name == "backup" {
				assert.NotEmpty(t, l.lost())
			} else {
				assert.Empty(t, l.lost())
			}
		})
	}
}

// replicaChecker verifies that replicas that have applied the same sequence of commands
// are in the same state.
type replicaChecker struct {
	t       *testing.T
	after   map[uint64]uint64 // maps a command sequence hash to a state hash
	reached map[uint64]uint64 // maps a state hash to a command sequence hash
	applied int
}

// checkedReplica is a state machine that reports each state to a replicaChecker.
type checkedReplica struct {
	*mq.Machine
	replicaChecker *replicaChecker
	commands       uint64
}

func (m *checkedReplica) Apply(command []byte) []byte {
	answer := m.Machine.Apply(command)
	h := fnv.New64a()
	fmt.Fprintf(h, "%d %s", m.commands, command)
	m.commands = h.Sum64()
	state := m.Hash()
	if known, ok := m.replicaChecker.after[m.commands]; ok && known != state {
		m.replicaChecker.t.Error("replicas must be in the same state after the same commands")
	}
	m.replicaChecker.after[m.commands], m.replicaChecker.reached[state] = state, m.commands
	m.replicaChecker.applied++
	return answer
}

func (m *checkedReplica) Restore(snapshot []byte) error {
	err := m.Machine.Restore(snapshot)
	commands, ok := m.replicaChecker.reached[m.Hash()]
	assert.True(m.replicaChecker.t, ok, "a snapshot must contain a state that some replica has reached")
	m.commands = commands
	return err
}

// Replicas must agree despite clock skew, clock jumps and restores from snapshots.
func TestReplicasAgree(t *testing.T) {
	testflags.OnlySlow(t)
	second := time.Second
	faults := sim.Schedule{
		sim.ClockSkew{Span: sim.Between(0, 20*second), Target: "S1", By: sim.Duration(time.Hour)},
		sim.ClockJump{Instant: sim.At(500 * time.Millisecond), Target: sim.Leader, By: sim.Duration(3 * second)},
		sim.Crash{Span: sim.Between(600*time.Millisecond, 2*second), Target: sim.Leader},
		sim.ClockJump{Instant: sim.At(700 * time.Millisecond), Target: sim.Leader, By: sim.Duration(-3 * second)},
		sim.Crash{Span: sim.Between(900*time.Millisecond, 3*second), Target: sim.Leader},
	}
	for _, name := range []string{"raft", "paxos"} {
		t.Run(name, func(t *testing.T) {
			w := &replicaChecker{t: t, after: map[uint64]uint64{}, reached: map[uint64]uint64{}}
			service := services(func() rsm.StateMachine {
				m := &checkedReplica{Machine: mq.New(), replicaChecker: w}
				w.reached[m.Hash()] = 0
				return m
			})[name]
			l := runClientsAgainst(t, service, faults)
			assert.Empty(t, l.lost())
			assert.Greater(t, w.applied, 2*len(w.after)) // most commands are applied by all three replicas
		})
	}
}
