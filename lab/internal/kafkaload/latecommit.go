package kafkaload

import (
	"time"

	"quorumlab/internal/history/promise"
	"quorumlab/internal/queue/topics"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// CommitAt is when the producer of [LateCommit] sends its commit. It begins the next transaction
// 200 ms later, and aborts that after 600 ms.
const CommitAt = time.Second

// LateCommit returns the workload of KAFKA-17754: C1 commits a transaction, and aborts the next one.
// With fence, it uses the protocol of KIP-890.
func LateCommit(fence bool) workload.Workload {
	return newWorkload(func(c *client) func() {
		p := newProducer(c, c.name)
		c.calm = true
		at := func(t time.Duration, then func()) { c.sleep(t-c.Now(), then) }
		// transact writes a record. At a time, it ends the transaction.
		transact := func(end time.Duration, commit bool, then func()) {
			o := c.begin(promise.LogOperation{})
			p.send(o, 0, 1, func() {
				at(end, func() {
					request(c, topics.EndTransaction{Transaction: p.transaction, Producer: p.id, Commit: commit, Fence: fence}, func(g topics.Granted) {
						p.become(g.Producer)
						switch {
						case !commit: // it has never asked for a commit of these records
							c.end(o, linearizability.OutcomeFailed)
						case g.Code == 0:
							c.end(o, linearizability.OutcomeOK)
						}
						then()
					})
				})
			})
		}
		return func() {
			p.init(func() {
				transact(CommitAt, true, func() {
					at(CommitAt+200*time.Millisecond, func() { transact(CommitAt+600*time.Millisecond, false, c.rest) })
				})
			})
		}
	})
}
