package frontend

import (
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// maxResponseBytes has room for an answer of mq.MaxAnswerBytes, and for a message with a body of that length.
const maxResponseBytes = mq.MaxAnswerBytes + 64<<10

// Receive is an mq.ReceiveWithin, or an mq.Receive while a server has release 0.4.
type Receive = front.Question[mq.Received]

// AnswerBytes returns how many bytes to take from the budget before asking for messages. wanted is what
// [Wanted] has returned for the last answer from that queue, or zero.
func (g *Gateway) AnswerBytes(wanted int) int {
	if !g.Reached(upgrade.Release05) {
		return maxResponseBytes
	}
	return max(wanted, g.Budget.FirstAnswer(maxResponseBytes))
}

// leaseBytes is about the memory for the lease of a message, in three replicas and a connection.
const leaseBytes = 1 << 10

// MessagesWithin returns how many messages a server may ask for, if it has taken so many bytes.
func (g *Gateway) MessagesWithin(taken int) int {
	if taken >= maxResponseBytes {
		return mq.MaxBatch
	}
	// Many consumers are asking, and their connections need memory too.
	bytes := min(taken, g.Budget.ConnectionShare())
	return min(max(bytes/leaseBytes, 1), mq.MaxBatch)
}

// LimitReceive returns a command that asks only for messages that fit into the bytes that were taken.
func (g *Gateway) LimitReceive(c mq.Receive, taken int) Receive {
	if !g.Reached(upgrade.Release05) {
		return c
	}
	return mq.ReceiveWithin{Receive: c, Bytes: taken}
}

// Wanted returns the bytes for the messages that had no room in an answer, or zero if there were none.
func Wanted(c Receive, response []byte) int {
	if limited, ok := c.(mq.ReceiveWithin); ok {
		return limited.Wanted(response)
	}
	if len(response) >= mq.MaxAnswerBytes {
		return maxResponseBytes
	}
	return 0
}
