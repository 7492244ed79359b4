package mqsim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/table"
	"quorumlab/internal/server/mqstory"
	"quorumlab/mq"
)

// fixture is a test fixture that combines a broker's state machine with a loss checker and its wire log.
type fixture struct {
	t       *testing.T
	machine *mq.Machine
	*losses
	gateway mq.GatewayID
	now     time.Duration
}

func newFixture(t *testing.T) *fixture {
	s := &fixture{t: t, machine: mq.New(), losses: newLosses(newWire([]string{"billing"}))}
	s.machine.Follow(s.observe)
	begin := mq.KeepAlive{Timeout: time.Minute}
	alive, err := begin.Result(s.do(begin))
	require.NoError(t, err)
	s.gateway = alive.Gateway
	s.do(mq.DeclareExchange{Exchange: "shop", Type: mq.Direct})
	return s
}

func (s *fixture) do(c mq.Command) []byte {
	s.now += ms
	response := s.machine.Apply(s.machine.Stamp(mq.Encode(c), 1, s.now))
	require.Zero(s.t, response[0], "%T: %s", c, response)
	return response
}

func (s *fixture) step(step mqstory.Step, body, location string) {
	s.wire.addStep(&entry{machine: 1, Event: mqstory.Event{Step: step, Body: body, Place: location}})
}

// subscribe declares the orders queue and adds a consumer to it.
func (s *fixture) subscribe(o mq.QueueOptions) {
	s.do(mq.DeclareQueue{Queue: "orders", Options: o})
	s.do(mq.Bind{Exchange: "shop", Queue: "orders", Pattern: "order"})
	s.do(mq.Subscribe{Queue: "orders", Consumer: s.gateway.Consumer(1)})
}

func (s *fixture) leave() { s.do(mq.Unsubscribe{Queue: "orders", Consumer: s.gateway.Consumer(1)}) }

// publish publishes a message, and records the given responses to its publisher.
func (s *fixture) publish(key, body string, responses ...mqstory.Step) {
	s.step(mqstory.Published, body, "")
	s.do(mq.Publish{Exchange: "shop", Key: key, Messages: [][]byte{[]byte(body)}})
	for _, response := range responses {
		s.step(response, body, "")
	}
}

func TestMessageLossDetection(t *testing.T) {
	const confirmed = mqstory.Confirmed
	autoDelete := mq.QueueOptions{AutoDelete: true}
	notDurable := string(table.Append(nil, table.Field{Name: "durable", Value: table.Bool(false)}))
	leavesIt := func(s *fixture) {
		s.publish("order", "17", confirmed)
		s.leave()
	}
	for name, c := range map[string]struct {
		options   mq.QueueOptions
		do        func(*fixture)
		lifecycle string
		lost      bool
	}{
		"deleted": {autoDelete, leavesIt, "17 published, confirmed, deleted with the queue orders", true},
		"missed": {autoDelete, func(s *fixture) {
			s.leave()
			s.publish("order", "17", confirmed)
		}, "17 published, reached no queue, missed the deleted queue orders, confirmed", true},
		"acknowledged elsewhere": {autoDelete, func(s *fixture) {
			leavesIt(s)
			s.step(mqstory.Acknowledged, "17", "archive")
		}, "", true},
		"restart": {mq.QueueOptions{}, func(s *fixture) {
			s.publish("order", "17", confirmed)
			s.observeRestart("orders", mq.QueueOptions{}, "17", "because it isn't persistent")
		}, "", true},

		"restart of a temporary queue": {autoDelete, func(s *fixture) {
			s.publish("order", "17", confirmed)
			s.observeRestart("orders", autoDelete, "17", "because it isn't persistent")
		}, "", false},
		"not confirmed": {autoDelete, func(s *fixture) {
			s.publish("order", "17")
			s.leave()
		}, "", false},
		"a copy is acknowledged": {autoDelete, func(s *fixture) {
			leavesIt(s)
			s.step(mqstory.Acknowledged, "17", "orders")
		}, "", false},
		"returned": {autoDelete, func(s *fixture) {
			s.leave()
			s.publish("order", "17", mqstory.Returned, confirmed)
		}, "", false},
		"another key": {autoDelete, func(s *fixture) {
			s.leave()
			s.publish("refund", "17", confirmed)
		}, "17 published, reached no queue, confirmed", false},
		"not durable": {mq.QueueOptions{AutoDelete: true, Arguments: notDurable}, leavesIt, "", false},
		"x-expires":   {mq.QueueOptions{AutoDelete: true, Expires: time.Hour}, leavesIt, "", false},
		"deleted by a program": {autoDelete, func(s *fixture) {
			s.publish("order", "17", confirmed)
			s.do(mq.DeleteQueue{Queue: "orders"})
		}, "17 published, confirmed, deleted with the queue orders", false},
		"purged": {autoDelete, func(s *fixture) {
			s.publish("order", "17", confirmed)
			s.do(mq.Purge{Queue: "orders"})
		}, "17 published, confirmed, purged from the queue orders", false},
		"expired": {mq.QueueOptions{TTL: ms}, leavesIt, "17 published, confirmed, dropped by the queue orders because it had expired", false},
		"dead letter": {mq.QueueOptions{MaxLength: 1, DeadLetterExchange: mq.DefaultExchange, DeadLetterKey: "dead"}, func(s *fixture) {
			s.do(mq.DeclareQueue{Queue: "dead"})
			s.publish("order", "17", confirmed)
		}, "17 published, confirmed, dead-lettered by the queue orders at its length limit", false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t)
			s.subscribe(c.options)
			s.publish("order", "1")
			c.do(s)
			if name != "restart" {
				assert.Nil(t, s.check(), "a queue that is never redeclared must be treated as temporary")
			}
			s.subscribe(c.options)
			s.publish("order", "2")

			assert.Equal(t, c.lost, s.check() != nil)
			if c.lifecycle != "" {
				assert.Equal(t, c.lifecycle, s.wire.story().Line("17"))
			}
		})
	}
}

func TestOffsetRewindsAreReported(t *testing.T) {
	w := newWire([]string{"billing"})
	add := func(step mqstory.Step, partition int32, offset int64) {
		w.addStep(&entry{machine: 1, Event: mqstory.Event{Step: step, Group: "g", Place: "orders", Partition: partition, Offset: offset}})
	}
	add(mqstory.Committed, 0, 17)
	add(mqstory.Committed, 1, 3)
	add(mqstory.Committed, 0, 5)
	add(mqstory.CommitRefused, 0, 5)
	assert.Empty(t, w.rewinds())
	add(mqstory.Committed, 0, 2)
	assert.Equal(t, []string{"0s: billing moved the group g back from offset 17 to 2, in partition 0 of orders"}, w.rewinds())
}

// Broker actions occur only if their own fault kinds are enabled.
func TestOtherFaultKindsEnableNoBrokerActions(t *testing.T) {
	draw := func(kinds Faults) []*action {
		g := newGenerator(1, kinds, []string{"broker1", "broker2", "broker3", "shop"}, time.Second)
		g.addBrokerActions()
		return actionsOf(g.faults)
	}
	assert.Empty(t, draw(Disconnects|Partitions|BrokerCrashes|Kills|PowerFailures|Cancellations))
	assert.GreaterOrEqual(t, len(draw(allFaults)), 4)
	for _, bad := range []string{"restart", "block+publishers", "block+publishers+for+-1s", "block+publishers+for+1h", "close+channels+for+1s"} {
		assert.False(t, isAction(bad), bad)
	}
}
