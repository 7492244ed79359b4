package frontend

import (
	"quorumlab/internal/server/upgrade"
	"quorumlab/mq"
	"quorumlab/mq/front"
)

// maxResponseBytes is large enough for a response of mq.MaxAnswerBytes, or for a single message
// with a body of that size.
const maxResponseBytes = mq.MaxAnswerBytes + 64<<10

// Receive is an mq.ReceiveWithin command, or a plain mq.Receive until every server has been
// upgraded to release 0.5.
type Receive = front.Question[mq.Received]

// AnswerBytes returns the number of bytes to reserve from the memory budget before requesting
// messages. The wanted argument is the result of [Wanted] for the previous response from the same
// queue, or zero.
func (g *Gateway) AnswerBytes(wanted int) int {
	if !g.Reached(upgrade.Release05) {
		return maxResponseBytes
	}
	return max(wanted, g.Budget.FirstAnswer(maxResponseBytes))
}

// leaseBytes is the approximate memory cost of one message lease, summed over three replicas and a
// connection.
const leaseBytes = 1 << 10

// MessagesWithin returns the maximum number of messages that the server may request after reserving
// taken bytes from the memory budget.
func (g *Gateway) MessagesWithin(taken int) int {
	if taken >= maxResponseBytes {
		return mq.MaxBatch
	}
	// A smaller reservation than the maximum means that memory may be scarce, so use no more than
	// one connection's fair share.
	bytes := min(taken, g.Budget.ConnectionShare())
	return min(max(bytes/leaseBytes, 1), mq.MaxBatch)
}

// LimitReceive limits c to the messages that fit in the taken bytes reserved for the response. It
// returns c unchanged until every server has been upgraded to release 0.5.
func (g *Gateway) LimitReceive(c mq.Receive, taken int) Receive {
	if !g.Reached(upgrade.Release05) {
		return c
	}
	return mq.ReceiveWithin{Receive: c, Bytes: taken}
}

// Wanted returns the number of bytes to reserve for messages that did not fit in the response, or
// zero if all messages fit.
func Wanted(c Receive, response []byte) int {
	if limited, ok := c.(mq.ReceiveWithin); ok {
		return limited.Wanted(response)
	}
	if len(response) >= mq.MaxAnswerBytes {
		return maxResponseBytes
	}
	return 0
}
