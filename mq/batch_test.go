package mq_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	_ "quorumlab/internal/testing/testgc"
	"quorumlab/mq"
)

func batch(commands ...mq.Command) mq.Batch {
	var b mq.Batch
	for _, c := range commands {
		b.Add(c)
	}
	return b
}

// Each command in a batch succeeds or fails independently.
func TestBatch(t *testing.T) {
	s := newService()
	receive := mq.Receive{Queue: "q", Consumer: 1, Max: 10}
	b := batch(
		mq.DeclareQueue{Queue: "q"},
		mq.Publish{Key: "q", Messages: bodies(2)},
		mq.Purge{Queue: "unknown"},
		batch(mq.Purge{Queue: "q"}), // a nested batch is malformed
		receive,
	)
	answers, err := b.Result(s.do(b))
	require.NoError(t, err)
	require.Len(t, answers, 5)
	require.Zero(t, answers[0][0])
	require.Zero(t, answers[1][0])
	require.EqualValues(t, mq.ErrUnknownQueue, answers[2][0])
	require.EqualValues(t, mq.ErrMalformed, answers[3][0])
	received, err := receive.Result(answers[4])
	require.NoError(t, err)
	require.Len(t, received.Deliveries, 2)
}

// A batch stops early once its responses exceed the size limit, and the client can then
// resend the remaining commands.
func TestBatchStopsAtResponseSizeLimit(t *testing.T) {
	testflags.OnlySlow(t)
	s := newService()
	s.do(mq.DeclareQueue{Queue: "q"})
	for range 40 {
		s.do(mq.Publish{Key: "q", Messages: [][]byte{make([]byte, mq.MaxBatchAnswer/4)}})
	}
	var b mq.Batch
	for range 40 {
		b.Add(mq.Receive{Queue: "q", Consumer: 1, Max: 1})
	}
	for total := 0; total < 40; {
		answers, err := b.Result(s.do(b))
		require.NoError(t, err)
		require.Less(t, len(answers), 20)
		for _, answer := range answers {
			received, err := mq.Receive{}.Result(answer)
			require.NoError(t, err)
			require.Len(t, received.Deliveries, 1)
		}
		total += len(answers)
		b.Skip(len(answers))
	}
	require.Zero(t, b.Size())
}
