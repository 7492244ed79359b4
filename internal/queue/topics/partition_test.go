package topics

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/consensus/blob"
)

func (s *subject) produce(bytes int) Produced {
	return do(s, Produce{Partition: t0, Batch: NewBatch(NoProducer, -1, false, 1, record(bytes))})
}

func TestRetentionByTime(t *testing.T) {
	s := withTopic(Setting{"retention.ms", "60000"})
	for second := range int64(200) { // a steady trickle of writes must not prevent old records from expiring
		s.produce(1)
		b := s.bounds()
		require.GreaterOrEqual(t, b.End-b.Start, min(second+1, 60))
		require.LessOrEqual(t, b.End-b.Start, int64(75))
		s.wait(time.Second)
	}
	s.wait(time.Minute)
	assert.Equal(t, Bounds{200, 200, 200}, s.bounds())
	assert.Equal(t, OffsetOutOfRange, do(s, Fetch{From: []Position{{t0, 199, 1}}})[0].Code)
}

func TestRetentionBySize(t *testing.T) {
	s := withTopic()
	for range 100 {
		s.produce(100_000)
	}
	require.Zero(t, do(s, ConfigureTopic{Topic: "t", Set: Settings{{"retention.bytes", "1000000"}}}))
	assert.Equal(t, Bounds{90, 100, 100}, s.bounds())
	s.produce(100_000)
	assert.Equal(t, Bounds{91, 101, 101}, s.bounds())
}

func TestFetchLimits(t *testing.T) {
	s := withTopic()
	for range 5 {
		s.produce(50_000)
		s.snapshot()
	}
	offsets := func(f Fetched) (all []int64) {
		for b := range Batches(f.Batches) {
			all = append(all, b.Offset())
		}
		return all
	}
	f := do(s, Fetch{MaxBytes: 1, From: []Position{{t0, 5, 1}, {t0, 1, 1}, {t0, 2, 1}}})
	assert.Equal(t, [][]int64{nil, {1}, nil}, [][]int64{offsets(f[0]), offsets(f[1]), offsets(f[2])}, "only the first batch may exceed the limits")
	f = do(s, Fetch{MaxBytes: 260_000, From: []Position{{t0, 1, 160_000}, {t0, 0, 1e6}}})
	assert.Equal(t, [][]int64{{1, 2, 3}, {0, 1}}, [][]int64{offsets(f[0]), offsets(f[1])})
}

func TestProducerSequenceNumbers(t *testing.T) {
	s := withTopic()
	p := do(s, InitProducer{}).Producer
	send := func(epoch int16, sequence int32) any {
		r := do(s, Produce{Partition: t0, Batch: NewBatch(Producer{p.ID, epoch}, sequence, false, 1, record(1), record(1))})
		if r.Code != 0 {
			return r.Code
		}
		return int(r.Offset)
	}
	assert.Equal(t, OutOfOrderSequenceNumber, send(0, 2), "a batch that arrives before its predecessor must be rejected")
	for i := range 6 {
		assert.Equal(t, 2*i, send(0, int32(2*i)))
	}
	assert.Equal(t, 2, send(0, 2), "a duplicate of one of the last five batches must return its original offset")
	assert.Equal(t, OutOfOrderSequenceNumber, send(0, 0))
	assert.Equal(t, OutOfOrderSequenceNumber, send(1, 12), "a new epoch must start at sequence 0")
	assert.Equal(t, 12, send(1, 0))
	assert.Equal(t, InvalidProducerEpoch, send(0, 12))
	s.wait(producerLifetime)
	assert.Equal(t, 14, send(1, math.MaxInt32), "an expired producer may continue at any sequence number")
	assert.Equal(t, 16, send(1, 1), "the sequence number must wrap around")
}

// The expected values come from UtilsTest.testMurmur2 in Kafka.
func TestMurmur2(t *testing.T) {
	for key, want := range map[string]int32{"21": -973932308, "foobar": -790332482, "abc": 479470107, "a-little-bit-long-string": -985981536} {
		assert.Equal(t, want, int32(murmur2([]byte(key))), key)
	}
}

// Completed segments must keep their positions in the snapshot, or each snapshot would rewrite
// their files.
func TestCompletedSegmentsKeepSnapshotPositions(t *testing.T) {
	s := withTopic()
	var complete blob.List
	for i := range 40 {
		s.wait(time.Second)
		do(s, Produce{Partition: Partition{"t", int32(i % 2)}, Batch: NewBatch(NoProducer, -1, false, 1, record(i*4000))})
		segments := s.AppendSnapshot(nil)[1:]
		require.True(t, slices.Equal(complete, segments[:len(complete)]), "after batch %d", i)
		complete = segments[:max(0, len(segments)-2)]
	}
}
