package mq_test

import (
	"bytes"
	"crypto/sha256"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

func TestFindHeads(t *testing.T) {
	s := newService()
	s.must(t, mq.SetValue{Name: "a", Value: []byte("head\x00bo\x00dy")}, mq.SetValue{Name: "b", Value: []byte("whole")})
	heads := []mq.NamedValue{{Name: "a", Value: []byte("head\x00")}, {Name: "b", Value: []byte("whole")}}
	all := mq.FindValues{Filter: "#"}
	require.Equal(t, mq.FoundValues{Values: heads}, get(t, s, mq.FindHeads{FindValues: all, Bytes: 100}))
	require.Equal(t, mq.FoundValues{Values: heads[:1], More: true}, get(t, s, mq.FindHeads{FindValues: all}))
}

func TestReplaceValue(t *testing.T) {
	s := newService()
	value := func() (values []string) {
		for _, v := range get(t, s, mq.FindValues{Filter: "#"}).Values {
			values = append(values, string(v.Value))
		}
		return values
	}
	replace := func(head, value string) {
		s.must(t, mq.ReplaceValue{Name: "v", HeadSum: sha256.Sum256([]byte(head)), Value: []byte(value)})
	}
	replace("", "created")
	require.Empty(t, value())
	s.must(t, mq.SetValue{Name: "v", Value: []byte("head\x00body")})
	for _, wrong := range []string{"", "head", "other\x00", "head\x00body"} {
		replace(wrong, "")
		require.Equal(t, []string{"head\x00body"}, value(), "%q", wrong)
	}
	replace("head\x00", "whole")
	require.Equal(t, []string{"whole"}, value())
	replace("whole", "")
	require.Empty(t, value())

	s.rejects(t, mq.ErrBadName, mq.ReplaceValue{})
	s.rejects(t, mq.ErrTooLarge, mq.ReplaceValue{Name: "v", Value: make([]byte, mq.MaxMessageBytes+1)})
}

// The cache of shared bodies must not keep a replaced value in memory, or publish it again.
func TestReplacedValueIsNotShared(t *testing.T) {
	s := newQueue(t, mq.QueueOptions{})
	s.must(t, mq.SetValue{Name: "v", Value: make([]byte, 2<<10)}, mq.PublishValue{Queue: "q", Name: "v", Head: []byte{0}})
	require.Equal(t, 1, s.SharedValues())
	s.must(t, mq.ReplaceValue{Name: "v", HeadSum: sha256.Sum256([]byte{0})})
	require.Zero(t, s.SharedValues())
}

// PublishValue must produce the same state as a Publish of the value's current body, regardless of
// when snapshots are taken.
func TestPublishValue(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	shared, plain := newQueue(t, mq.QueueOptions{}), newQueue(t, mq.QueueOptions{})
	var head, body []byte
	for i := range 300 {
		drawn := []byte{byte(1 + random.IntN(2)), 0}
		switch random.IntN(10) {
		case 0, 1:
			head, body = drawn, bytes.Repeat([]byte{byte(i)}, []int{0, 10, 1000, 40_000}[random.IntN(4)])
			set := mq.SetValue{Name: "v", Value: slices.Concat(head, body)}
			shared.must(t, set)
			plain.must(t, set)
		case 2:
			shared.SnapshotBlobs()
		default:
			properties := make([]byte, 2*random.IntN(2))
			shared.must(t, mq.PublishValue{Queue: "q", Name: "v", Head: drawn, Properties: properties, TTL: time.Hour})
			if bytes.Equal(drawn, head) {
				plain.must(t, mq.Publish{Key: "q", Messages: [][]byte{body}, Properties: properties, TTL: time.Hour})
			}
		}
	}
	require.Greater(t, statistics(t, shared, "q").Ready, uint64(50))
	require.True(t, bytes.Equal(plain.Snapshot(), shared.Snapshot()))
}

func TestValuePublishedRepeatedlyIsStoredOncePerSnapshot(t *testing.T) {
	const length = 100_000
	s := newQueue(t, mq.QueueOptions{})
	s.must(t, mq.SetValue{Name: "v", Value: make([]byte, 1+length)})
	for snapshots := 1; snapshots <= 2; snapshots++ { // each round needs a new piece, because the old piece's file may be deleted
		for range 10 {
			s.must(t, mq.PublishValue{Queue: "q", Name: "v", Head: []byte{0}})
		}
		pieces := map[*byte]bool{}
		for _, b := range s.SnapshotBlobs() {
			if b.Len() == length {
				pieces[b.ID()] = true
			}
		}
		require.Len(t, pieces, snapshots)
	}
}

// Sharing a body takes about 1 KiB, which would multiply the memory of a short message.
func TestShortValueIsNotShared(t *testing.T) {
	for length, shared := range map[int]int{10: 0, 1 << 10: 0, 2 << 10: 1} {
		s := newQueue(t, mq.QueueOptions{})
		s.must(t, mq.SetValue{Name: "v", Value: make([]byte, 1+length)})
		s.must(t, mq.PublishValue{Queue: "q", Name: "v", Head: []byte{0}})
		require.Equal(t, shared, s.SharedValues())
	}
}
