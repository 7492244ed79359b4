package kafkaload

import (
	"time"

	"quorumlab/internal/checkers/consistency"
	"quorumlab/internal/queue/topics"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// CommitAt is the time at which the producer in [LateCommit] sends its commit. The producer starts
// its next transaction 200 ms after CommitAt, and aborts it 600 ms after CommitAt.
const CommitAt = time.Second

// LateCommit returns a workload that reproduces KAFKA-17754, in which C1 commits one transaction
// and aborts the next. If fence is true, the producer uses the KIP-890 protocol.
func LateCommit(fence bool) workload.Workload {
	return newWorkload(func(c *client) func() {
		p := newProducer(c, c.name)
		c.calm = true
		at := func(t time.Duration, then func()) { c.sleep(t-c.Now(), then) }
		// transact writes a record, and then commits or aborts the transaction at the given time.
		transact := func(end time.Duration, commit bool, then func()) {
			o := c.begin(consistency.LogOperation{})
			p.send(o, 0, 1, func() {
				at(end, func() {
					request(c, topics.EndTransaction{Transaction: p.transaction, Producer: p.id, Commit: commit, Fence: fence}, func(g topics.Granted) {
						p.become(g.Producer)
						switch {
						case !commit: // the producer never asked to commit these records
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
