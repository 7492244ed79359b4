package lab_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// This test runs the same clients and faults against services with and without consensus. A service
// without consensus can lose confirmed messages, and the checkers must report the loss.
func TestQueuesWithoutConsensusLoseMessages(t *testing.T) {
	testflags.OnlySlow(t)
	second := time.Second
	crash := sim.Schedule{sim.Crash{Span: sim.Between(second, 1500*time.Millisecond), Target: "S1"}}
	cut := sim.Schedule{sim.Partition{Span: sim.Between(second, 2*second), Side: "S1", Other: "S2"}}
	for _, c := range []struct {
		name     string
		protocol lab.Protocol
		scenario string
		faults   sim.Schedule
		ok       bool
	}{
		{"one server, no faults", lab.Alone, "queue-steady", nil, true},
		{"one server crashes", lab.Alone, "queue-steady", crash, false},
		{"one server with a log crashes", lab.Alone, "log-groups", crash, false},
		{"primary and backup, no faults", lab.Backup, "queue-steady", nil, true},
		{"primary and backup are partitioned", lab.Backup, "queue-steady", cut, false},
		{"primary and backup with a log are partitioned", lab.Backup, "log-groups", cut, false},
		{"consensus, a server crashes", lab.Raft, "queue-steady", crash, true},
		{"consensus, two servers are partitioned", lab.Paxos, "queue-steady", cut, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, err := lab.ByName(c.scenario)
			require.NoError(t, err)
			violations := map[string]int{}
			for seed := uint64(1); seed <= uint64(5); seed++ {
				r := lab.Run(s.WithFaults(c.faults), c.protocol, seed)
				if r.Verdict != linearizability.VerdictOK {
					assert.Equal(t, lab.Outside, r.Failure.Judge, r.Violation)
					violations[r.Failure.Invariant]++
					break
				}
			}
			assert.Equal(t, c.ok, len(violations) == 0, "%v", violations)
		})
	}
}

// The swarm must find a run in which primary-backup replication loses a message.
func TestSwarmFindsMessageLossInPrimaryBackup(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("queue-swarm")
	require.NoError(t, err)
	found := map[string]int{}
	for seed := uint64(1); seed <= 200 && found["Lost Message"] == 0; seed++ {
		found[lab.Run(s, lab.Backup, seed).Failure.Invariant]++
	}
	assert.NotZero(t, found["Lost Message"], "%v", found)
}

// localClockQueue is a buggy queue in which each replica expires leases by its own clock.
type localClockQueue struct {
	*mq.Machine
	replica node.ID
	applied *int
}

func (f localClockQueue) Apply(command []byte) []byte {
	*f.applied++
	return f.Machine.Apply(f.Machine.Stamp(command, 1, time.Duration(*f.applied)*time.Duration(f.replica)*time.Millisecond))
}

// Each replica applies commands with different timestamps, so the replicas' states diverge.
func TestDivergingQueueReplicasAreDetected(t *testing.T) {
	s, err := lab.ByName("queue-steady")
	require.NoError(t, err)
	planted := lab.Raft
	planted.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			return lab.Raft.Server(servers, machine, settings)(env)
		}
	}
	replicas := node.ID(0)
	s.Workload.Machine = func() rsm.StateMachine {
		replicas++
		return localClockQueue{mq.New(), replicas, new(int)}
	}
	r := lab.Run(s, planted, 1)
	assert.Equal(t, lab.Class{Judge: lab.Inside, Invariant: lab.StateEquality}, r.Failure, r.Violation)
	assert.NotEqual(t, lab.StateEquality, lab.Run(s.OutsideOnly(), planted, 1).Failure.Invariant)
}

// rejecting is a buggy queue that treats Return as Reject. All replicas have the same bug.
type rejecting struct{ *mq.Machine }

func (r rejecting) Apply(command []byte) []byte {
	if c, err := mq.Decode(command); err == nil {
		if c, returns := c.(mq.Return); returns {
			const stamp = 16 // size of the timestamp in bytes
			command = append(command[:stamp:stamp], mq.Encode(mq.Reject(c))[stamp:]...)
		}
	}
	return r.Machine.Apply(command)
}

// The replicas agree with each other, so only the reference implementation can detect the bug.
func TestWrongResponsesFromAllReplicasAreDetected(t *testing.T) {
	s, err := lab.ByName("queue-as-mutex")
	require.NoError(t, err)
	s.Workload.Machine = func() rsm.StateMachine { return rejecting{mq.New()} }
	r := lab.Run(s, lab.Paxos, 1)
	assert.Equal(t, lab.Class{Judge: lab.Inside, Invariant: lab.RightAnswer}, r.Failure, r.Violation)
	assert.Contains(t, r.Violation, "Receive", "the violation must name Receive, whose response first reveals the bug")
}

// A queue swarm run must be identical after its replay is encoded as JSON and decoded again.
func TestQueueSwarmRunIsReplayable(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("queue-swarm")
	require.NoError(t, err)
	for seed := uint64(1); seed <= uint64(4); seed++ {
		r := lab.Run(s, lab.Paxos, seed)
		text, err := json.Marshal(r.Freeze())
		require.NoError(t, err)
		f, err := lab.ReadReplay(bytes.NewReader(text))
		require.NoError(t, err)
		assert.Equal(t, r.Fingerprint, f.Run(s, lab.Paxos).Fingerprint, "seed %d", seed)
	}
}

// Shrinking removes clients, starting with the last. With any prefix of its clients, a run must
// still have a verdict, and may fail only because the remaining clients cannot drain a queue.
func TestQueueSwarmWithFewerClients(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("queue-swarm")
	require.NoError(t, err)
	for seed := range uint64(3) {
		f := lab.Run(s, lab.Raft, seed).Freeze()
		all := f.Clients
		require.NotEmpty(t, all)
		for n := range all {
			f.Clients = all[:n]
			r := f.Run(s, lab.Raft)
			require.NoError(t, r.Err, "seed %d, %d clients", seed, n)
			if r.Failure != (lab.Class{Judge: lab.Live, Invariant: "Drain"}) {
				assert.Equal(t, linearizability.VerdictOK, r.Verdict, "seed %d, %d clients: %s", seed, n, r.Violation)
			}
		}
	}
}

// Shrinking a run that loses a message must remove some of its faults, unless it has only one.
func TestShrinkingRemovesFaultsFromQueueSwarmRun(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.QueueSwarmScenario(map[string]string{"kind": "", "contract": "", "ttl": "0s", "maxLength": "0", "publishers": "1", "gateways": "0", "walkers": "0"})
	require.NoError(t, err)
	for seed := uint64(1); seed <= 40; seed++ {
		r := lab.Run(s, lab.Backup, seed)
		if r.Failure.Invariant != "Lost Message" {
			continue
		}
		small, _, err := lab.Shrink(t.Context(), r.Freeze(), s, lab.Backup, lab.Budget{Runs: 300}, func(lab.Shrinking) {})
		require.NoError(t, err)
		assert.Less(t, len(small.Schedule), max(2, len(r.Faults)))
		return
	}
	t.Fatal("no seed lost a message")
}

func TestQueueSwarmSettings(t *testing.T) {
	testflags.OnlySlow(t)
	for field, value := range map[string]string{
		"kind": "log", "contract": "at-most-once", "exchange": "topic", "publishers": "2", "lease": "300ms", "clientCrash": "off",
	} {
		s, err := lab.QueueSwarmScenario(map[string]string{field: value})
		require.NoError(t, err, field)
		assert.Equal(t, linearizability.VerdictOK, lab.Run(s, lab.Raft, 1).Verdict, field)
	}
	for field, value := range map[string]string{"kind": "stack", "contract": "twice", "publishers": "0", "return": "2", "lease": "1h", "servers": "0"} {
		_, err := lab.QueueSwarmScenario(map[string]string{field: value})
		assert.ErrorContains(t, err, field)
	}
}

// The message record must contain the timestamps, queue depths and consumer lag that the plots use.
func TestMessageRecord(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := lab.ByName("queue-steady")
	require.NoError(t, err)
	m := lab.Run(s, lab.Raft, 1).Messages
	require.NotNil(t, m)
	assert.Equal(t, m.Confirmed, m.Delivered)
	for _, trace := range m.Messages {
		assert.Greater(t, trace.Delivered, trace.Made)
		assert.LessOrEqual(t, trace.Sent, trace.Confirmed)
		assert.Less(t, trace.Delivered, trace.Settled)
	}
	require.Len(t, m.Depth, 1)
	last := len(m.Depth[0].To) - 1
	assert.Zero(t, m.Depth[0].To[last], "the queue must be empty at the end of the run")
	s, err = lab.ByName("log-groups")
	require.NoError(t, err)
	m = lab.Run(s, lab.Raft, 1).Messages
	require.Len(t, m.Lag, 1)
	assert.Zero(t, m.Lag[0].To[len(m.Lag[0].To)-1])
}

var (
	orders        = lab.Queues{"orders": {Lease: time.Second}}
	orderProducer = lab.Producer{Queue: "orders", Rate: 50}
	orderConsumer = lab.Consumer{Queue: "orders", Prefetch: 5, Work: 10 * milli}
)

func TestMistakesInQueueScenariosAreBadInput(t *testing.T) {
	messaging := func(declaration mq.Command, roles ...lab.Role) lab.Scenario {
		return lab.Scenario{
			Workload: lab.Messaging{Declarations: []mq.Command{declaration}, Roles: roles}.Workload(),
			Clients:  []lab.Load{{Rate: 10}, {Sessions: 1}},
		}
	}
	publisher := func(c mq.ProducerConfig) lab.Role { return lab.Publisher{ProducerConfig: c} }
	queue, log := mq.DeclareQueue{Queue: "orders"}, mq.DeclareLog{Log: "events"}
	for _, c := range []struct {
		scenario lab.Scenario
		want     string
	}{
		{orders.Scenario(lab.Producer{Queue: "ordres", Rate: 1}, orderConsumer), `C1: queue "ordres" is not declared; did you mean`},
		{orders.Scenario(orderProducer, lab.Consumer{Queue: "order"}), `C2: queue "order" is not declared; did you mean`},
		{orders.Scenario(orderProducer, lab.Consumer{}), `C2: queue "" is not declared`},
		{orders.Scenario(orderProducer), "at least one Producer and one Consumer"},
		{orders.Scenario(), "at least one Producer and one Consumer"},
		{orders.Scenario(orderProducer, orderConsumer, nil), "C3"},
		{orders.Scenario(lab.Producer{Queue: "orders"}, orderConsumer), "C1: the Producer's Rate"},
		{orders.Scenario(lab.Producer{Queue: "orders", Rate: math.NaN()}, orderConsumer), "C1: the Producer's Rate"},
		{orders.Scenario(lab.Producer{Queue: "orders", Rate: 1, Poison: 5}, orderConsumer), "C1: the Producer's Poison"},
		{orders.Scenario(orderProducer, lab.Consumer{Queue: "orders", Work: 50}), "C2: the Consumer's Work is 50ns"},
		{orders.Scenario(orderProducer, lab.Consumer{Queue: "orders", Prefetch: -1}), "C2: the Consumer's Prefetch"},
		{lab.Queues{"orders": {Lease: 30}}.Scenario(orderProducer, orderConsumer), `Lease of queue "orders" is 30ns`},
		{lab.Queues{"orders": {Lease: 1000 * time.Hour}}.Scenario(orderProducer, orderConsumer), "orders"},
		{lab.Queues{"orders": {DeadLetters: "faild"}, "failed": {}}.Scenario(orderProducer, orderConsumer), `"faild" is not declared`},
		{lab.Queues{"orders": {}, "mails": {}}.Scenario(orderProducer, lab.Consumer{Queue: "mails"}), `"orders" has no consumer`},
		{messaging(queue, publisher(mq.ProducerConfig{Key: "orders"}), lab.Receiver{Queue: "oders"}), `C2: queue "oders"`},
		{messaging(queue, publisher(mq.ProducerConfig{Exchange: "shop"}), lab.Receiver{Queue: "orders"}), `C1: exchange "shop"`},
		{messaging(log, publisher(mq.ProducerConfig{Log: "events"}), lab.Follower{Log: "event"}), `C2: log "event"`},
	} {
		r := lab.Run(c.scenario, lab.Raft, 1)
		assert.ErrorContains(t, r.Err, c.want)
		assert.Empty(t, r.Violation, c.want)
	}
}

// Each queue configuration must pass with each kind of client while servers and clients crash.
func TestCustomQueueScenariosPass(t *testing.T) {
	testflags.OnlySlow(t)
	options := map[string]mq.QueueOptions{
		"default":          {},
		"short lease":      {Lease: 30 * milli, DeliveryLimit: 3},
		"dead letters":     {Lease: time.Second, DeliveryLimit: 2, DeadLetters: "failed"},
		"at most once":     {Contract: mq.AtMostOnce},
		"effectively once": {Lease: time.Second, Contract: mq.EffectivelyOnce},
		"time to live":     {Lease: time.Second, TTL: 100 * milli, DeadLetters: "failed"},
		"drops":            {Lease: time.Second, MaxLength: 3, Overflow: mq.DropHead},
		"blocks":           {Lease: time.Second, MaxLength: 3, Overflow: mq.RejectPublish},
	}
	clients := map[string][]lab.QueueClient{
		"plain":      {orderProducer, orderConsumer},
		"overloaded": {orderProducer, lab.Consumer{Queue: "orders", Prefetch: 200, Work: time.Second, ConstantWork: true}},
		"parallel":   {lab.Producer{Queue: "orders", Rate: 50, Reconnect: 100 * milli}, lab.Consumer{Queue: "orders", Prefetch: 9, Work: 90 * milli, Parallel: true}},
		"poison":     {lab.Producer{Queue: "orders", Rate: 50, Poison: 0.05}, orderConsumer, lab.Consumer{Queue: "orders", CrashOnPoison: true}},
	}
	for i, queue := range slices.Sorted(maps.Keys(options)) {
		names := slices.Sorted(maps.Keys(clients))
		for k := range testflags.SlowAmount(1, len(names)) {
			name := names[(i+k)%len(names)]
			t.Run(queue+"/"+name, func(t *testing.T) {
				s := lab.Queues{"orders": options[queue], "failed": {}}.Scenario(clients[name]...).WithFaults(sim.Schedule{
					sim.Crash{Span: sim.Between(800*milli, 1200*milli), Target: sim.Leader},
					sim.Crash{Span: sim.Between(1400*milli, 1500*milli), Target: "C1"},
					sim.Crash{Span: sim.Between(1600*milli, 1700*milli), Target: "C2"},
				})
				s.Duration = 2 * time.Second
				for seed := range uint64(testflags.SlowAmount(1, 2)) {
					for _, p := range lab.Protocols() {
						r := lab.Run(s, p, seed+1)
						require.NoError(t, r.Err)
						require.Equal(t, linearizability.VerdictOK, r.Verdict, "%s, seed %d: %v", p.Name, seed+1, r.Violation)
						require.Positive(t, r.Messages.Delivered)
					}
				}
			})
		}
	}
}
