package drill

import (
	"context"
	"fmt"
	"io"
	"time"

	"quorumlab/internal/cli"
	"quorumlab/linearizability"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/mqjudge"
)

// manager is a client that is not recorded. It asks one command at a time.
type manager struct {
	*mq.Session
	answers chan []byte
}

func newManager(env node.Env, c mq.ClientConfig) *manager {
	return &manager{mq.NewSession(env, c, 0), make(chan []byte, 1)}
}

func (m *manager) Start() {}

func (m *manager) Receive(from node.ID, message node.Message) {
	if answer, ok := m.Session.Receive(from, message.(rsm.Reply)); ok {
		m.answers <- answer
	}
}

func (m *manager) Timeout(node.Timer)      { m.Session.Timeout() }
func (m *manager) Synced(node.Sync, error) {}

// ask waits for the answer to a command of the manager.
func (c *clients) ask(ctx context.Context, command mq.Command) ([]byte, error) {
	c.running[0].Post(func(node.Handler) { c.manager.Ask(command) })
	select {
	case answer := <-c.manager.answers:
		return answer, nil
	case <-ctx.Done():
		return nil, cli.ErrInterrupted
	}
}

// drainTimeout is how long the consumers may take for the remaining messages.
const drainTimeout = 30 * time.Second

// drain waits until the queues are empty.
func (c *clients) drain(ctx context.Context) (audit mqjudge.Audit, drained bool, err error) {
	c.mu.Lock()
	c.draining = true
	c.mu.Unlock()
	for deadline := time.Now().Add(drainTimeout); !drained && time.Now().Before(deadline); {
		pause(ctx, 200*time.Millisecond)
		audit = mqjudge.Audit{Begun: c.now(), Queues: make(map[string]mq.QueueStatistics)}
		drained = true
		for _, q := range queues {
			question := mq.Statistics{Queue: q.Queue}
			answer, err := c.ask(ctx, question)
			if err != nil {
				return audit, false, err
			}
			statistics, err := question.Result(answer)
			if err != nil {
				return audit, false, err
			}
			audit.Queues[q.Queue] = statistics
			drained = drained && statistics.Ready+statistics.Leased == 0
		}
	}
	return audit, drained, nil
}

// judge checks what the clients saw.
func (c *clients) judge(ctx context.Context, out io.Writer) (linearizability.Verdict, error) {
	audit, drained, err := c.drain(ctx)
	if err != nil {
		return linearizability.VerdictUnknown, err
	}
	c.stop()
	var declared []mq.Command
	for _, q := range queues {
		declared = append(declared, q)
	}
	found := mqjudge.Read(mqjudge.Case{
		Transcript: c.transcript, Topology: mqjudge.NewTopology(declared),
		Audit: audit, Drained: drained, End: c.now(),
	}).Judge()
	var discarded uint64
	for _, q := range audit.Queues {
		discarded += q.Discarded
	}
	fmt.Fprintf(out, "%d messages were confirmed, the slowest after %v. Times without a majority don't count.\n", c.confirmed, c.longest.Round(time.Millisecond))
	fmt.Fprintf(out, "%d messages expired, or were too many for their queue.\n", discarded)
	switch {
	case len(found.Broken) > 0:
		for _, f := range found.Broken {
			fmt.Fprintf(out, "violation: %s\n", f.Detail)
		}
		return linearizability.VerdictViolation, nil
	case !drained || found.Undecided:
		fmt.Fprintln(out, "unknown: the queues were not empty in time, or the history is too long to check")
		return linearizability.VerdictUnknown, nil
	}
	fmt.Fprintln(out, "ok: no confirmed message was lost, and all deliveries kept the promises of their queues")
	return linearizability.VerdictOK, nil
}
