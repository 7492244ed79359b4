package frontend

import "quorumlab/mq"

// maxResponseBytes is large enough for a response of mq.MaxAnswerBytes, or for a single message
// with a body of that size.
const maxResponseBytes = mq.MaxAnswerBytes + 64<<10

// AnswerBytes returns the number of bytes to reserve from the memory budget before requesting
// messages. The wanted argument is the result of [mq.ReceiveWithin.Wanted] for the previous
// response from the same queue, or zero.
func (g *Gateway) AnswerBytes(wanted int) int {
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
