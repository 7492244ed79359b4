package lab_test

import (
	"math/rand/v2"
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

// publishing returns a scenario in which C1 and C2 publish. The exchange "x" routes the key "work"
// to the queue "work", and the key "both" to that queue and to the log "log".
func publishing(options mq.QueueOptions, push bool, first, second lab.Publisher) lab.Scenario {
	return lab.Scenario{
		Workload: lab.Messaging{
			Declarations: []mq.Command{
				mq.DeclareQueue{Queue: "dead"},
				mq.DeclareQueue{Queue: "work", Options: options},
				mq.DeclareLog{Log: "log", Options: mq.LogOptions{Partitions: 2}},
				mq.DeclareExchange{Exchange: "x", Type: mq.Direct},
				mq.Bind{Exchange: "x", Queue: "work", Pattern: "work"},
				mq.Bind{Exchange: "x", Queue: "work", Pattern: "both"},
				mq.Bind{Exchange: "x", Queue: "log", Pattern: "both"},
			},
			Roles: []lab.Role{
				first, second,
				lab.Receiver{Queue: "work", Serial: true},
				lab.Receiver{Queue: "dead", AcceptPoison: true},
				lab.Follower{Log: "log", Group: "group", Max: 4, SessionTimeout: 600 * time.Millisecond},
			},
			Push: push,
		}.Workload(),
		Clients:  []lab.Load{{Rate: 25}, {Rate: 25}, {Sessions: 2, Think: 40 * time.Millisecond}, {Sessions: 4}, {Sessions: 1}},
		Duration: 1500 * time.Millisecond,
		Schedule: sim.Schedule{},
	}
}

func publisherWith(config mq.ProducerConfig) lab.Publisher {
	return lab.Publisher{ProducerConfig: config}
}

func requirePublishersPass(t *testing.T, s lab.Scenario, seed uint64) *lab.Result {
	t.Helper()
	r := lab.Run(s, lab.Raft, seed)
	require.Equal(t, linearizability.VerdictOK, r.Verdict, "seed %d: %s %v", seed, r.Violation, r.Err)
	return r
}

func TestPublisherWithPriorityOrTTL(t *testing.T) {
	urgent := publisherWith(mq.ProducerConfig{Key: "work", Priority: 2})
	expiring := publisherWith(mq.ProducerConfig{Key: "work", TTL: 30 * time.Millisecond})
	for _, push := range []bool{true, false} {
		requirePublishersPass(t, publishing(mq.QueueOptions{MaxPriority: 2}, push, urgent, expiring), 1)
	}
}

// C2 uses more sequence numbers than the service remembers while C1 is paused.
func TestPublishersShareProducerID(t *testing.T) {
	toQueue := publisherWith(mq.ProducerConfig{Producer: 1, Key: "work"})
	toLog := publisherWith(mq.ProducerConfig{Producer: 1, Log: "log"})
	for _, p := range testflags.Amount([]lab.Publisher{toQueue}, []lab.Publisher{toQueue, toLog}) {
		s := publishing(mq.QueueOptions{}, true, p, p)
		s.Clients[1].Rate = 60
		s.Schedule = sim.Schedule{sim.Pause{Span: sim.Between(600*time.Millisecond, 1400*time.Millisecond), Target: "C1"}}
		r := requirePublishersPass(t, s, 1)
		assert.Zero(t, r.Messages.Lost)
	}
}

// The servers are not to blame if they correctly reject all of a publisher's messages.
func TestInvalidPublisherIsNotViolation(t *testing.T) {
	valid := publisherWith(mq.ProducerConfig{Producer: 2, Key: "work"})
	for want, config := range map[mq.Code]mq.ProducerConfig{
		mq.ErrUnknownPartition: {Log: "log", Partition: 2},
		mq.ErrBadOption:        {Producer: 1, Key: "work", TTL: -time.Second},
		mq.ErrProducerRequired: {Exchange: "x", Key: "work"},
	} {
		s := publishing(mq.QueueOptions{Contract: mq.EffectivelyOnce}, true, publisherWith(config), valid)
		r := lab.Run(s, lab.Raft, 1)
		assert.Empty(t, r.Violation)
		assert.ErrorContains(t, r.Err, "client C1: the service would reject every message: "+want.Error())
	}
}

func TestPublisherFieldCombinations(t *testing.T) {
	span := sim.Between(800*time.Millisecond, 1200*time.Millisecond)
	crash := sim.Crash{Span: span, Target: "C1"}
	loseReplies := sim.Partition{Span: span, Side: "C1", Other: sim.All, Direction: sim.Inward}
	for seed := range testflags.Amount[uint64](3, 300) {
		random := rand.New(rand.NewPCG(seed, 0))
		options := mq.QueueOptions{
			Contract:      pick(random, mq.AtLeastOnce, mq.AtMostOnce, mq.EffectivelyOnce),
			Lease:         300 * time.Millisecond,
			DeliveryLimit: 2,
			DeadLetters:   pick(random, "", "dead"),
			MaxPriority:   pick[uint8](random, 0, 3),
			MaxLength:     pick[uint64](random, 0, 4),
			Overflow:      pick(random, mq.DropHead, mq.RejectPublish),
		}
		first := randomPublisher(random, 1, options.Contract)
		second := randomPublisher(random, 2, options.Contract)
		s := publishing(options, pick(random, true, false), first, second)
		s.Schedule = pick(random, sim.Schedule{}, sim.Schedule{crash}, sim.Schedule{loseReplies})
		requirePublishersPass(t, s, seed+1)
	}
}

func randomPublisher(random *rand.Rand, id mq.ProducerID, contract mq.Contract) lab.Publisher {
	const ms = time.Millisecond
	p := publisherWith(pick(random,
		mq.ProducerConfig{Key: "work"},
		mq.ProducerConfig{Exchange: "x", Key: pick(random, "work", "both", "unbound")},
		mq.ProducerConfig{Log: "log", Exchange: pick(random, "", "x"), Key: pick(random, "", "key")}))
	p.Producer = pick(random, 0, id)
	if contract == mq.EffectivelyOnce {
		p.Producer = id
	}
	p.Last = pick[uint64](random, 0, 5)
	p.Mandatory = pick(random, true, false)
	p.TTL = pick(random, 0, 30*ms, time.Second)
	p.Priority = pick[uint8](random, 0, 2, 9)
	p.Partition = pick[uint32](random, 0, 1)
	p.Batch = pick(random, 0, 3)
	p.FullPause = pick(random, 0, 20*ms, -1)
	p.TryTimeout = pick(random, 0, 40*ms)
	p.Pause = pick(random, 0, 5*ms)
	p.Reconnect = pick(random, 0, 100*ms)
	p.Poison = pick(random, 0, 0.2)
	p.Spread = pick(random, true, false)
	return p
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

func TestOverflowSettingRequiresQueueLimit(t *testing.T) {
	s := lab.Queues{"work": {MaxLength: 10}}.Scenario(lab.Producer{Queue: "work", Rate: 30}, lab.Consumer{Queue: "work"})
	_, err := s.With("overflow=drop")
	assert.ErrorContains(t, err, "even if the queue has a MaxLength; also set queue-limit")
}
