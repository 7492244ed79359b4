package mq_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
	"quorumlab/mq/reference"
)

// Devices join and leave in random order. Each device has a queue, a stored value and multiple
// bindings, one of which uses a pattern that all devices share.
func TestWorkScalesLinearlyWithQueueCount(t *testing.T) {
	name := func(i int) string { return fmt.Sprint("device", i) }
	for how, leave := range map[string]func(s *service, device int){
		"deleted": func(s *service, device int) { s.must(t, mq.DeleteQueue{Queue: name(device)}) },
		"unbound first": func(s *service, device int) {
			s.must(t, mq.Unbind{Exchange: "mqtt", Queue: name(device), Pattern: "all/#"}, mq.DeleteQueue{Queue: name(device)})
		},
		"expired one by one": func(s *service, _ int) {
			s.wait(time.Second)
			s.do(mq.Batch{})
		},
		"expired together": func(s *service, _ int) {
			s.wait(2 * time.Hour)
			s.do(mq.Batch{})
		},
	} {
		if how != "deleted" && !testflags.Slow() {
			continue
		}
		steps := func(devices int) int {
			s, random := newService(), rand.New(rand.NewPCG(1, 2))
			s.must(t, mq.DeclareExchange{Exchange: "mqtt", Type: mq.MQTT})
			defer func() { assert.Equal(t, "no queues", s.String(), how) }()
			return mq.Steps(func() {
				for _, i := range random.Perm(devices) {
					s.do(mq.DeclareQueue{Queue: name(i), Options: mq.QueueOptions{Expires: time.Duration(i+1) * time.Second}})
					s.do(mq.SetValue{Name: name(i), Value: []byte("state")})
					s.do(mq.FindValues{Filter: name(i) + "/#"})
					s.do(mq.DeclareExchange{Exchange: name(i), Options: mq.ExchangeOptions{AutoDelete: true}})
					s.do(mq.Bind{Exchange: name(i), Queue: name(i)})
					s.do(mq.Bind{Exchange: "mqtt", Queue: name(i), Pattern: name(i) + "/+"})
					s.do(mq.Bind{Exchange: "mqtt", Queue: name(i), Pattern: "all/#"})
				}
				for _, i := range random.Perm(devices) {
					leave(s, i)
				}
			})
		}
		assert.Less(t, steps(4000), 13*steps(400), how)
	}
}

// The test creates enough bindings to split the sorted lists into many chunks, and many of
// the bindings differ only in their labels.
func TestManyBindingsMatchReference(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	s, naive := newService(), new(reference.Machine)
	apply := func(c mq.Command) { require.Equal(t, naive.Apply(c), result(c, s.do(c)), "%T%+v", c, c) }
	kinds := []mq.ExchangeType{mq.Direct, mq.Topic, mq.Fanout}
	for _, kind := range kinds {
		apply(mq.DeclareExchange{Exchange: kind.String(), Type: kind})
	}
	var bound []mq.Bind
	for step := range 6000 {
		queue, exchange := fmt.Sprint("q", random.IntN(200)), kinds[random.IntN(len(kinds))].String()
		switch n := random.IntN(100); {
		case n < 70 && step < 4000:
			bind := mq.Bind{Exchange: exchange, Queue: queue, Pattern: "key", Label: "abc"[:random.IntN(4)]}
			apply(mq.DeclareQueue{Queue: queue})
			apply(bind)
			bound = append(bound, bind)
		case n < 97 && len(bound) > 0:
			apply(mq.Unbind(bound[random.IntN(len(bound))]))
		case n < 98:
			apply(mq.DeleteQueue{Queue: queue})
		case n < 99:
			apply(mq.Publish{Exchange: exchange, Key: "key", Messages: bodies(1)})
		case step%10 == 0:
			restored := mq.New()
			require.NoError(t, restored.Restore(s.Snapshot()))
			s.Machine = restored
		}
	}
	require.Equal(t, naive.String(), s.Dump())
	listed := 0
	for _, x := range s.List().Exchanges {
		listed += len(x.Bindings)
	}
	adds, existing := s.Adds(mq.Bind{Exchange: "direct", Queue: "q1", Pattern: "new"})
	assert.True(t, adds)
	assert.Equal(t, listed, existing)
}

// A program that sets no labels must be able to remove the bindings that an AMQP client created.
func TestUnbindWithoutLabel(t *testing.T) {
	s := newService()
	s.do(mq.DeclareExchange{Exchange: "x", Type: mq.Direct})
	s.do(mq.DeclareQueue{Queue: "q"})
	for _, label := range []string{"", "a", "b"} {
		s.do(mq.Bind{Exchange: "x", Queue: "q", Pattern: "key", Label: label})
	}
	s.do(mq.Bind{Exchange: "x", Queue: "q", Pattern: "other"})

	s.do(mq.Unbind{Exchange: "x", Queue: "q", Pattern: "key", Label: mq.NoLabel})
	assert.Len(t, s.List().Exchanges[0].Bindings, 3)
	s.do(mq.Unbind{Exchange: "x", Queue: "q", Pattern: "key"})
	assert.Equal(t, []mq.Bind{{Exchange: "x", Queue: "q", Pattern: "other"}}, s.List().Exchanges[0].Bindings)
}

// Two full queues dead-letter into each other, one directly and one through an exchange.
func TestDeadLetterCycleTerminates(t *testing.T) {
	s, naive := newService(), new(reference.Machine)
	for _, c := range []mq.Command{
		mq.DeclareQueue{Queue: "a", Options: mq.QueueOptions{
			MaxLength: 1, Overflow: mq.DropHead, DeadLetterExchange: mq.DefaultExchange, DeadLetterKey: "b",
		}},
		mq.DeclareQueue{Queue: "b", Options: mq.QueueOptions{MaxLength: 1, Overflow: mq.DropHead, DeadLetters: "a"}},
		mq.Publish{Key: "a", Messages: bodies(1)},
		mq.Publish{Key: "b", Messages: bodies(1)},
		mq.Publish{Key: "b", Messages: bodies(1)},
	} {
		require.Equal(t, naive.Apply(c), result(c, s.do(c)))
	}
	require.Equal(t, naive.String(), s.Dump())
	a, b := s.List().Queues[0], s.List().Queues[1]
	assert.EqualValues(t, 2, a.Ready+b.Ready)
	assert.EqualValues(t, 1, b.Discarded)
}
