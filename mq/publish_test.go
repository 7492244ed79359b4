package mq_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

// withFullSibling returns a service with a fanout exchange x, whose destinations are the queues a and
// z, the log l, and the full queue named full.
func withFullSibling(t *testing.T) *service {
	s := newService()
	s.must(t, mq.DeclareExchange{Exchange: "x", Type: mq.Fanout}, mq.DeclareQueue{Queue: "a"}, mq.DeclareQueue{Queue: "z"},
		mq.DeclareLog{Log: "l", Options: mq.LogOptions{Partitions: 1}},
		mq.DeclareQueue{Queue: "full", Options: mq.QueueOptions{MaxLength: 1, Overflow: mq.RejectPublish}})
	for _, name := range []string{"a", "full", "l", "z"} {
		s.must(t, mq.Bind{Exchange: "x", Queue: name})
	}
	s.publish(t, "full", "first")
	return s
}

func TestSkipFullReachesOtherDestinations(t *testing.T) {
	s := withFullSibling(t)
	var stored []string
	s.Follow(func(m mq.Movement) {
		assert.Equal(t, mq.FateStored, m.Fate)
		stored = append(stored, m.Queue)
	})
	publish := mq.Publish{Exchange: "x", Mandatory: true, Messages: bodies(1), SkipFull: true}
	require.Equal(t, mq.ErrQueueFull, result(publish, s.do(publish)))
	for _, name := range []string{"a", "full", "z"} {
		assert.EqualValues(t, 1, statistics(t, s, name).Ready, name)
	}
	assert.Len(t, get(t, s, mq.Fetch{Log: "l", Max: 9}).Records, 1)

	s.rejects(t, mq.ErrQueueFull, mq.Publish{Key: "full", Messages: bodies(1), SkipFull: true})
	assert.Equal(t, []string{"a", "z"}, stored)

	s.Follow(nil)
	s.must(t, mq.Purge{Queue: "full"})
	assert.EqualValues(t, 4, get(t, s, publish).Copies)
}

func TestSkipFullSkipsNothingElse(t *testing.T) {
	s := withFullSibling(t)
	publish := mq.Publish{Exchange: "x", Messages: bodies(1), SkipFull: true}
	numbered := publish
	numbered.Number = mq.Number{Producer: 1, Sequence: 1}
	s.rejects(t, mq.ErrBadOption, numbered)

	s.must(t, mq.DeclareQueue{Queue: "once", Options: mq.QueueOptions{Contract: mq.EffectivelyOnce}}, mq.Bind{Exchange: "x", Queue: "once"})
	s.rejects(t, mq.ErrProducerRequired, publish)
}

// Stored logs identify commands by these bytes.
func TestKindsOfPublishAreStable(t *testing.T) {
	const stampBytes = 16
	for want, c := range map[string]mq.Command{
		"\x04\x00\x01q\x00\x00\x00\x01\x00":             mq.Publish{Key: "q", Messages: [][]byte{nil}},
		"\x1b\x00\x01q\x00\x00\x00\x01\x00\x00\x00\x02": mq.Publish{Key: "q", Messages: [][]byte{nil}, Priority: 2},
		"\x2e\x00\x01q\x00\x00\x00\x01\x00\x00\x00\x00": mq.Publish{Key: "q", Messages: [][]byte{nil}, SkipFull: true},
	} {
		assert.Equal(t, want, string(mq.Encode(c)[stampBytes:]))
	}
}
