package mq_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// stagedProducer is a producer whose requests the test delivers by hand. They bypass
// rsm.Sessions, as if the producer had reconnected before each retry.
type stagedProducer struct {
	*mq.Producer
	service   *service
	requests  []rsm.Request
	confirmed []string
	refused   []error
	resumed   int
}

// stagedEnv captures the requests of a stagedProducer.
type stagedEnv struct {
	node.Env
	producer *stagedProducer
}

func (e stagedEnv) Now() time.Duration                 { return e.producer.service.now }
func (e stagedEnv) Rand() *rand.Rand                   { return rand.New(rand.NewPCG(1, 1)) }
func (e stagedEnv) SetTimer(node.Timer, time.Duration) {}
func (e stagedEnv) StopTimer(node.Timer)               {}

func (e stagedEnv) Send(_ node.ID, m node.Message) {
	e.producer.requests = append(e.producer.requests, m.(rsm.Request))
}

// startProducer starts a producer with ID 7. The configuration must specify a destination.
func startProducer(t *testing.T, s *service, config mq.ProducerConfig) *stagedProducer {
	p := &stagedProducer{service: s}
	config.Servers = []node.ID{1}
	config.Producer = 7
	p.Producer = mq.NewProducer(stagedEnv{producer: p}, config, mq.ProducerEvents{
		Confirmed: func(_ mq.Number, messages [][]byte, _ mq.Confirmation) {
			p.confirmed = append(p.confirmed, string(messages[0]))
		},
		Refused: func(_ mq.Number, _ [][]byte, err error) { p.refused = append(p.refused, err) },
		Resumed: func() { p.resumed++ },
	})
	p.Start()
	p.flush(t)
	return p
}

// serve applies the oldest request, and returns the reply without delivering it.
func (p *stagedProducer) serve() rsm.Reply {
	request := p.requests[0]
	p.requests = p.requests[1:]
	response := p.service.Apply(p.service.Stamp(request.Command, 1, p.service.now))
	return rsm.Reply{Client: request.Client, Sequence: request.Sequence, Status: rsm.OK, Result: response}
}

func (p *stagedProducer) flush(t *testing.T) {
	for rounds := 0; len(p.requests) > 0; rounds++ {
		require.Less(t, rounds, 100, "the producer keeps retrying")
		require.True(t, p.Receive(1, p.serve()))
	}
}

// send publishes n distinct messages, and returns them once the producer is idle.
func (p *stagedProducer) send(t *testing.T, prefix string, n int) (sent []string) {
	for i := range n {
		sent = append(sent, fmt.Sprint(prefix, i))
		p.Publish([]byte(sent[i]))
	}
	p.flush(t)
	return sent
}

// forEachDestination runs a test with a queue and with a log. The function stored returns their
// messages in order.
func forEachDestination(t *testing.T, test func(t *testing.T, s *service, config mq.ProducerConfig, stored func() []string)) {
	t.Run("queue", func(t *testing.T) {
		s := newQueue(t, mq.QueueOptions{Contract: mq.EffectivelyOnce})
		test(t, s, mq.ProducerConfig{Key: "q"}, func() []string {
			stored, _ := s.receive(t, 1, "q", mq.MaxBatch)
			return stored
		})
	})
	t.Run("log", func(t *testing.T) {
		s := newService()
		s.must(t, mq.DeclareLog{Log: "l", Options: mq.LogOptions{Partitions: 1}})
		test(t, s, mq.ProducerConfig{Log: "l"}, func() (stored []string) {
			for _, r := range get(t, s, mq.Fetch{Log: "l", Max: mq.MaxBatch}).Records {
				stored = append(stored, string(r.Body))
			}
			return stored
		})
	})
}

func TestOvertakenProducerLosesNothing(t *testing.T) {
	forEachDestination(t, func(t *testing.T, s *service, config mq.ProducerConfig, stored func() []string) {
		paused := startProducer(t, s, config)
		early := paused.send(t, "early", 1)
		replaced := startProducer(t, s, config).send(t, "replacement", 50)
		late := paused.send(t, "late", 40)
		assert.Equal(t, slices.Concat(early, replaced, late), stored())
		assert.Equal(t, slices.Concat(early, late), paused.confirmed)
		assert.Equal(t, 1, paused.resumed)
	})
}

// The number in ProducerConfig.Last never reached the service, and another producer has used it.
func TestOvertakenProducerLosesNothingAfterRestart(t *testing.T) {
	forEachDestination(t, func(t *testing.T, s *service, config mq.ProducerConfig, stored func() []string) {
		replaced := startProducer(t, s, config).send(t, "replacement", 50)
		config.Last = 1
		restarted := startProducer(t, s, config)
		late := restarted.send(t, "late", 3)
		assert.Equal(t, slices.Concat(replaced, late), stored())
		assert.Equal(t, late, restarted.confirmed)
	})
}

// This is the documented limit of two live producers with one ID.
func TestOvertakenProducerRepeatsBatchAfterLostReply(t *testing.T) {
	for overtaken, copies := range map[int]int{15: 1, 16: 2} {
		t.Run(fmt.Sprint("overtaken by ", overtaken), func(t *testing.T) {
			forEachDestination(t, func(t *testing.T, s *service, config mq.ProducerConfig, stored func() []string) {
				paused := startProducer(t, s, config)
				paused.Publish([]byte("a"))
				paused.serve()
				startProducer(t, s, config).send(t, "replacement", overtaken)
				paused.Timeout(config.Timer)
				paused.flush(t)
				assert.Equal(t, []string{"a"}, paused.confirmed)
				assert.Len(t, stored(), overtaken+copies)
			})
		})
	}
}

func TestProducerContinuesAfterExpiry(t *testing.T) {
	forEachDestination(t, func(t *testing.T, s *service, config mq.ProducerConfig, stored func() []string) {
		p := startProducer(t, s, config)
		want := p.send(t, "before", 3)
		for day := range 2 {
			s.wait(mq.ProducerExpiry)
			after := p.send(t, fmt.Sprint("day", day, "-"), 10)
			want = append(want, after...)
			require.Empty(t, p.refused)
		}
		assert.Equal(t, want, p.confirmed)
		assert.Equal(t, want, stored())
		assert.Equal(t, 1, p.resumed)
	})
}

// The producer's queue is full for a day, during which the service forgets the producer.
func TestBlockedProducerContinuesAfterExpiry(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{Contract: mq.EffectivelyOnce, MaxLength: 2, Overflow: mq.RejectPublish})
	config := mq.ProducerConfig{Key: "q", Batch: 2}
	p := startProducer(t, s, config)
	p.send(t, "before", 2)
	blocked := p.send(t, "blocked", 2)
	s.wait(mq.ProducerExpiry)
	s.must(t, mq.Purge{Queue: "q"})
	p.Timeout(config.Timer)
	p.flush(t)
	stored, _ := s.receive(t, 1, "q", mq.MaxBatch)
	assert.Equal(t, blocked, stored)
	assert.Empty(t, p.refused)
}

// A producer restarts after the service has forgotten the number in ProducerConfig.Last.
func TestRestartedProducerContinuesAfterExpiry(t *testing.T) {
	forEachDestination(t, func(t *testing.T, s *service, config mq.ProducerConfig, stored func() []string) {
		before := startProducer(t, s, config).send(t, "before", 3)
		config.Last = 4
		restarted := startProducer(t, s, config)
		s.wait(mq.ProducerExpiry)
		after := restarted.send(t, "after", 3)
		assert.Equal(t, slices.Concat(before, after), stored())
		assert.Equal(t, after, restarted.confirmed)
	})
}

// Deduplication lasts only for ProducerExpiry, so a later retry stores the batch again.
func TestExpiredProducerStoresRetryAgain(t *testing.T) {
	forEachDestination(t, func(t *testing.T, s *service, config mq.ProducerConfig, stored func() []string) {
		p := startProducer(t, s, config)
		p.send(t, "before", 1)
		p.Publish([]byte("lost reply"))
		p.serve()
		s.wait(mq.ProducerExpiry)
		p.Timeout(config.Timer)
		p.send(t, "after", 1)
		assert.Empty(t, p.refused)
		assert.Equal(t, []string{"before0", "lost reply", "after0"}, p.confirmed)
		assert.Equal(t, []string{"before0", "lost reply", "lost reply", "after0"}, stored())
	})
}
