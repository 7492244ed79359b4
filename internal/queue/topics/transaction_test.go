package topics

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func (s *subject) initProducer(current Producer) Granted {
	return do(s, InitProducer{"x", time.Minute, current, 0})
}

func (s *subject) write(p Producer, sequence int32, implicit bool) Code {
	return do(s, Produce{Partition: t0, Transaction: "x", Implicit: implicit, Batch: NewBatch(p, sequence, true, 1, record(1))}).Code
}

func (s *subject) aborted() []Span {
	return do(s, Fetch{Committed: true, MaxBytes: 1e6, From: []Position{{t0, 0, 1e6}}})[0].Aborted
}

// A delayed duplicate of a commit can commit the next transaction (KAFKA-17754), unless ending
// a transaction also bumps the producer's epoch.
func TestDelayedDuplicateCommit(t *testing.T) {
	for _, fence := range []bool{false, true} {
		s := withTopic()
		p := s.initProducer(NoProducer).Producer
		require.Zero(t, s.write(p, 0, true))
		commit := EndTransaction{"x", p, true, fence}
		next := do(s, commit)
		require.Equal(t, next, do(s, commit), "a duplicate commit before the next transaction must return the same result")
		if fence {
			require.Zero(t, s.write(next.Producer, 0, true))
			assert.Equal(t, ProducerFenced, do(s, commit).Code)
			assert.Equal(t, Bounds{0, 2, 3}, s.bounds())
		} else {
			require.Zero(t, s.write(p, 1, true))
			assert.Zero(t, do(s, commit).Code)
			assert.Equal(t, Bounds{0, 4, 4}, s.bounds())
		}
	}
}

func TestDelayedBatchDoesNotOpenTransaction(t *testing.T) {
	s := withTopic()
	p := s.initProducer(NoProducer).Producer
	assert.Equal(t, InvalidTxnState, s.write(p, 0, false))
	require.Zero(t, do(s, EndTransaction{"x", p, false, true}).Code)
	assert.Equal(t, InvalidProducerEpoch, s.write(p, 0, true))
	assert.Zero(t, s.bounds())
}

func TestTransactionTimeoutAndProducerFencing(t *testing.T) {
	s := withTopic()
	p := s.initProducer(NoProducer).Producer
	require.Zero(t, s.write(p, 0, true))
	s.wait(time.Minute)
	assert.Equal(t, InvalidTxnState, do(s, EndTransaction{"x", p, true, true}).Code)
	recovered := s.initProducer(p)
	require.Zero(t, recovered.Code)
	require.Zero(t, s.write(recovered.Producer, 0, true))

	s.initProducer(NoProducer)
	assert.Equal(t, []Span{{p.ID, 0}, {p.ID, 2}}, s.aborted())
	assert.Equal(t, ProducerFenced, s.initProducer(recovered.Producer).Code)
	assert.Equal(t, ProducerFenced, do(s, EndTransaction{"x", recovered.Producer, false, true}).Code)
}

func TestEpochOverflow(t *testing.T) {
	s := withTopic()
	s.initProducer(NoProducer)
	s.Transactions[0].Producer.Epoch = math.MaxInt16 - 1
	p := s.Transactions[0].Producer
	require.Zero(t, s.write(p, 0, true))
	for range 2 {
		assert.Equal(t, Granted{0, Producer{p.ID + 1, 0}}, do(s, EndTransaction{"x", p, true, true}))
	}
	assert.Equal(t, Bounds{0, 2, 2}, s.bounds())
}

func TestOffsetsInTransactions(t *testing.T) {
	s := withTopic()
	p := s.initProducer(NoProducer).Producer
	commit := func(transaction string, offset int64) {
		c := CommitOffsets{Membership{Group: "g", Generation: -1}, []Offset{{Partition: t0, Offset: offset}}, transaction, p, true}
		require.Zero(t, do(s, c).At(0))
	}
	fetch := func() Committed { return do(s, FetchOffsets{Group: "g", Partitions: []Partition{t0}, Stable: true})[0] }
	end := func(commit bool) int64 {
		p = do(s, EndTransaction{"x", p, commit, true}).Producer
		return fetch().Offset.Offset
	}
	commit("x", 1)
	assert.Equal(t, UnstableOffsetCommit, fetch().Code)
	assert.EqualValues(t, 1, end(true))
	commit("x", 2)
	assert.EqualValues(t, 1, end(false))
	commit("x", 3)
	commit("", 4)
	assert.EqualValues(t, 4, end(true), "an offset committed later outside the transaction must take precedence")
}
