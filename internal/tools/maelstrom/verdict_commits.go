package maelstrom

// This file checks committed offsets in the kafka workload. Package check cannot do so, because
// Jepsen histories do not record commits.

import (
	"cmp"
	"fmt"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// logs records what the clients have observed for each key in the kafka workload.
type logs struct {
	sends   map[string][]sentRecord // acknowledged sends
	highest map[string]int64        // highest acknowledged offset
	// committed holds, for each key, the lowest offset that no client has asked to commit.
	committed map[string]int64

	jumps          []jump
	rejectedCommit *finding
}

type sentRecord struct {
	offset int64
	send   *call
}

// jump is a range of offsets that a node reported as committed, although no client had committed
// them.
type jump struct {
	key      string
	from, to int64 // the consumer resumes at offset to
	assign   *call
}

func newLogs() logs {
	return logs{sends: make(map[string][]sentRecord), highest: make(map[string]int64), committed: make(map[string]int64)}
}

func (l *logs) noteSend(key string, offset int64, send *call) {
	l.sends[key] = append(l.sends[key], sentRecord{offset, send})
	l.highest[key] = max(l.highest[key], offset)
}

// noteListed examines an offset returned in a list_committed_offsets_ok reply. If it is higher than
// any offset that a client has committed, noteListed records the skipped range for
// checkCommittedOffsets.
func (l *logs) noteListed(key string, offset int64, assign *call) {
	if offset > l.committed[key] {
		l.jumps = append(l.jumps, jump{key, l.committed[key], offset, assign})
	}
}

// checkCommittedOffsets checks that no consumer resumes beyond a record that was never committed.
// Offsets may be sparse, so a node may report a committed offset that is too high as long as the
// skipped range never contains a record.
func (d *driver) checkCommittedOffsets() *finding {
	for _, j := range d.logs.jumps {
		for _, r := range d.logs.sends[j.key] {
			if r.offset < j.from || r.offset >= j.to {
				continue
			}
			detail := fmt.Sprintf("%s reported offset %d of key %q as committed, but no client had committed offset %d or higher. A consumer that resumes from the reported offset skips that record.",
				j.assign.node, j.to, j.key, r.offset)
			f := &finding{
				Violation: workload.Violation{Invariant: commitsAreReal, Detail: detail},
				stricter:  "Maelstrom documents this rule, but does not check it.", focus: j.assign.recorded.Ended,
			}
			return f.show(d.callsInLines([]int{r.send.line, j.assign.line})...)
		}
	}
	return nil
}

// noteCommit records the result of the commit that follows a poll. Maelstrom treats the poll and
// commit as one operation. If the commit fails with a definite error, Maelstrom's history omits the
// polled records, and the next poll appears to skip them.
func (c *client) noteCommit(poll *call, keys []string, r reply) {
	if r.outcome != linearizability.OutcomeOK {
		poll.unavailable, poll.request = true, r.request
	}
	if r.outcome == linearizability.OutcomeUnknown { // Maelstrom replaces the client after an unknown outcome
		for _, p := range c.consumer {
			p.committed, p.rejected = false, nil
		}
		return
	}
	for _, key := range keys {
		switch p := c.consumer[key]; {
		case r.outcome == linearizability.OutcomeFailed && p.committed:
			p.rejected = cmp.Or(p.rejected, poll)
		case r.outcome == linearizability.OutcomeFailed:
		case p.rejected != nil:
			c.logs.rejectedCommit = cmp.Or(c.logs.rejectedCommit, c.describeRejection(p.rejected.request))
			p.rejected = nil
		default:
			p.committed = true
		}
	}
}

func (c *client) describeRejection(commit *request) *finding {
	detail := fmt.Sprintf("At %s, %s rejected a commit. The request\n  %s\nreceived the reply\n  %s\nMaelstrom then omits the preceding poll from its history, and reports that the next poll skips records. Retry the commit inside the node.",
		clock(commit.sent), commit.dest, excerpt(commit.String(), 300), excerpt(commit.answer, 300))
	return &finding{Violation: workload.Violation{Invariant: commitsSucceed, At: c.Now(), Detail: detail}, focus: commit.sent}
}
