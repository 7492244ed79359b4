package mq_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/mq"
)

// ReceiveWithin must behave like a Receive of as many messages as fit within its byte limit.
func TestReceiveWithin(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	limited, plain := newQueue(t, mq.QueueOptions{}), newQueue(t, mq.QueueOptions{})
	left := 300
	for range left {
		text := strings.Repeat("x", random.IntN(1<<random.IntN(17)))
		limited.publish(t, "q", text)
		plain.publish(t, "q", text)
	}
	for wanted := 0; left > 0; {
		receive := mq.Receive{Queue: "q", Consumer: 1, Max: 1 + random.IntN(9), Remove: random.IntN(2) == 0}
		c := mq.ReceiveWithin{Receive: receive, Bytes: max(wanted, 100)}
		answer := limited.do(c)
		require.LessOrEqual(t, len(answer), c.Bytes)
		got, err := c.Result(answer)
		require.NoError(t, err)
		receive.Max = len(got.Deliveries)
		if receive.Max > 0 {
			require.Equal(t, get(t, plain, receive), got)
		} else {
			require.Zero(t, wanted, "the size that Wanted returned must fit the next message")
		}
		left -= receive.Max
		wanted = c.Wanted(answer)
		require.Equal(t, left > 0 && receive.Max < c.Max, wanted > 0)
	}
	require.Equal(t, plain.Hash(), limited.Hash())
	limited.rejects(t, mq.ErrUnknownQueue, mq.ReceiveWithin{Receive: mq.Receive{Queue: "none", Max: 1}})
}

// A batch builds its response in the buffer that holds one command's large response. Later
// commands must not overwrite that buffer.
func TestBatchPreservesLargeResponse(t *testing.T) {
	batched, plain := newQueue(t, mq.QueueOptions{}), newQueue(t, mq.QueueOptions{})
	for _, text := range []string{"before", strings.Repeat("0123456789", 900_000), "after"} {
		batched.publish(t, "q", text)
		plain.publish(t, "q", text)
	}
	receive := mq.Receive{Queue: "q", Consumer: 1, Max: 1}
	var batch mq.Batch
	batch.Add(receive)
	batch.Add(receive)
	answers := slices.Concat(get(t, batched, batch), get(t, batched, batch))
	require.Len(t, answers, 4)
	for i, answer := range answers {
		require.True(t, slices.Equal(plain.do(receive), answer), "response %d", i)
	}
}
