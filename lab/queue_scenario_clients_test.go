package lab_test

import (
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
	"quorumlab/sim"
)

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

// Each kind of queue works with each kind of client, while servers and clients fail.
func TestOwnQueueScenariosPass(t *testing.T) {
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
