package story

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/queue/topics"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/rsm"
	"quorumlab/sim"
)

var lateCommit = Story{
	Name:    "late-commit",
	Title:   "A delayed commit applies to the wrong Kafka transaction (KAFKA-17754)",
	Watch:   `The epoch in the producer's requests, and the commit request that arrives last.`,
	Happens: `A producer writes a record in a transaction and commits it. The network delays the commit request, so the producer retries on a new connection, and the retry succeeds. The producer then writes a second record in a new transaction, at which point the original commit request arrives. Finally, the producer aborts the second transaction, and a read_committed consumer reads the topic.`,
	Why: `In Kafka's original protocol, a commit request identifies the producer and its epoch, but not the transaction. The broker cannot distinguish a delayed request from a new one, so it commits whichever transaction is open. A delayed abort can lose committed records in the same way, and either kind of request can split a transaction in two. Consensus does not help, because all servers agree on the wrong order.
Jepsen reported this in November 2024, after reproducing it in both Bufstream and Kafka. With KIP-890, the broker increments the epoch at the end of every transaction, so a delayed request carries a stale epoch. Kafka has done this since version 4.0, but only for clients that support the new protocol. Quorumlab behaves the same way.`,
	Read: []string{
		"Kingsbury, Jepsen: Bufstream 0.1.0, 2024, jepsen.io/analyses/bufstream-0.1.0",
		"Olshan, KIP-890: Transactions Server-Side Defense",
		"internal/queue/topics/transaction.go: both protocols; examples/pipeline: transactions with franz-go",
	},
	Question: `Suppose that your client library supports only the old protocol. What could it do after a commit times out to make a delayed request harmless?`,
	Runs:     []string{"late-commit/raft/1?v=8&at=fault", "late-commit-fixed/raft/1?v=8&at=fault"},
	Acts: []Act{
		{Name: "all transactions of a producer have one epoch", Wrong: true, Promise: "a consumer receives a record that the producer never committed", play: playLateCommit("late-commit", "aborted-read")},
		{Name: "each transaction has its own epoch (KIP-890)", Promise: "the delayed commit is rejected, and consumers receive only the first record", play: playLateCommit("late-commit-fixed", "")},
	},
}

// playLateCommit returns a demonstration that runs the named built-in Kafka scenario, and adds a
// timeline entry for each transactional request that the leader responds to. It expects the checker
// to report the given anomaly, or no violation if anomaly is empty.
func playLateCommit(scenario, anomaly string) func(seed uint64) (Outcome, error) {
	return func(seed uint64) (o Outcome, _ error) {
		var (
			requests []sim.Event
			commits  []topics.Code // result code of each commit request
		)
		_, err := lab.Measure(builtinScenario(scenario), lab.Raft, seed, func(w *sim.World) {
			w.Observe(sim.ObserverFunc(func(e *sim.Event) {
				if _, ok := e.Message.(rsm.Request); ok && sim.Name(e.Machine) == "C1" {
					requests = append(requests, *e)
				}
				reply, ok := e.Message.(rsm.Reply)
				i := slices.IndexFunc(requests, func(q sim.Event) bool {
					return q.Message.(rsm.Request).Client == reply.Client && q.Message.(rsm.Request).Sequence == reply.Sequence
				})
				if !ok || reply.Status != rsm.OK || i < 0 {
					return
				}
				c, _ := mq.Decode(requests[i].Message.(rsm.Request).Command)
				answer, _ := mq.Topics{}.Result(reply.Result)
				switch c := topics.Decode(c.(mq.Topics).Command).(type) {
				case topics.Produce:
					p, _ := topics.Result(c, answer)
					o.Scenes = append(o.Scenes, Scene{e.At, fmt.Sprintf("a record with epoch %d is stored at offset %d", c.Batch.Producer().Epoch, p.Offset)})
				case topics.EndTransaction:
					g, _ := topics.Result(c, answer)
					o.Scenes = append(o.Scenes, Scene{e.At, describeEnd(c, g, requests[i].At)})
					if c.Commit {
						commits = append(commits, g.Code)
					}
				}
			}), sim.Sent)
		})
		if err != nil {
			return o, err
		}
		r := lab.Run(builtinScenario(scenario), lab.Raft, seed) // repeat the run with checkers enabled
		for _, op := range r.Operations {
			o.Account += fmt.Sprintf("%v %s\n", op.Called.Round(time.Millisecond), op.Text())
		}
		o.Account += r.Violation
		o.Facts = []Fact{fact("commits that arrive", len(commits)), fact("what the checker finds", strings.TrimSpace(fmt.Sprint(r.Verdict, " ", r.Failure.Invariant)))}
		o.Shown = len(commits) == 2 && r.Failure.Invariant == anomaly && (anomaly != "" || commits[1] != 0 && r.Verdict == linearizability.VerdictOK)
		return o, nil
	}
}

func describeEnd(c topics.EndTransaction, g topics.Granted, sent time.Duration) string {
	verb := "abort"
	if c.Commit {
		verb = "commit"
	}
	result := map[topics.Code]string{0: "done", topics.ProducerFenced: "PRODUCER_FENCED", topics.InvalidTxnState: "INVALID_TXN_STATE"}[g.Code]
	if g.Code == 0 && g.Epoch != c.Producer.Epoch {
		result += fmt.Sprint("; next epoch ", g.Epoch)
	}
	return fmt.Sprintf("the %s with epoch %d, sent at %v: %s", verb, c.Producer.Epoch, sent.Round(time.Millisecond), result)
}
