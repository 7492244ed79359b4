package experiment

import (
	"errors"
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const figure8Story = `The cluster has five servers, and the run starts after steps (a) and (b) of the figure. At index 2, S1 and S2 have an
entry from term 2, S5 has an entry from term 3, and S3 and S4 have no entry.

- (c): S1 is the leader of term 4 and replicates the old entry to S3. The entry is now on a majority, but it is not
  committed, because it is from an earlier term.
- d1, which is (d) in the paper: S1 crashes and S5 becomes a candidate. Its last entry is from term 3, so S2, S3 and S4
  vote for it, and it overwrites the entry that was on a majority.
- d2, which is (e) in the paper: before crashing, S1 replicates an entry from its current term to S2 and S3. This
  commits both entries, and S5 can no longer win.

A leader that committed old entries by counting replicas would report the entry as committed in (c), only to have it
overwritten in d1. The planted bug commit-previous-term makes this mistake. The invariants from Figure 3 of the paper
are checked after every event.

The names d1 and d2 come from the same figure in Ongaro's dissertation.

Exercise: S1 receives no client command in term 4. What does it append, and why does it do so immediately?`

var figure8 = Experiment{
	Name:   "figure-8",
	Title:  "an entry from an earlier term that is stored on a majority but not committed",
	Source: "Ongaro & Ousterhout, USENIX ATC 2014, §5.4.2, Figure 8",
	Story:  figure8Story,
	Trials: 1,
	Cases:  []string{"d1", "d2"},
	parse: fixedCases(
		Case{Name: "d1", limit: 1, width: 4, measure: untraced(figure8Story1), trace: traced(figure8Story1), rows: func(s Sample) []Row {
			return []Row{
				exactRow("(c): servers with the entry of term 2", s.Mean(0), 3),
				exactRow("(c): commit index of S1", s.Mean(1), 0),
				exactRow("S5 leads", s.Mean(2), 1),
				exactRow("servers with the entry of term 3", s.Mean(3), 5),
			}
		}},
		Case{Name: "d2", limit: 1, width: 4, measure: untraced(figure8Story2), trace: traced(figure8Story2), rows: func(s Sample) []Row {
			return []Row{
				exactRow("servers with the entry of term 2", s.Mean(0), 3),
				exactRow("commit index of S1", s.Mean(1), 3),
				exactRow("S5 leads", s.Mean(2), 0),
				exactRow("later: servers with the entry of term 2", s.Mean(3), 3),
			}
		}},
	),
}

// scriptedMessage is a message that a scriptedClient sends at a fixed time.
type scriptedMessage struct {
	at      time.Duration
	to      node.ID
	message node.Message
}

// scriptedClient sends a fixed sequence of messages, each at its scheduled time.
type scriptedClient struct {
	silentMachine
	env     node.Env
	script  []scriptedMessage
	replies []rsm.AdminReply // responses to membership change requests
}

// Receive implements node.Handler.
func (c *scriptedClient) Receive(_ node.ID, m node.Message) {
	if r, ok := m.(rsm.AdminReply); ok {
		c.replies = append(c.replies, r)
	}
}

// Start implements node.Handler.
func (c *scriptedClient) Start() { c.env.SetTimer(0, c.script[0].at) }

// Timeout implements node.Handler.
func (c *scriptedClient) Timeout(node.Timer) {
	done := c.script[0]
	c.env.Send(done.to, done.message)
	c.script = c.script[1:]
	if len(c.script) > 0 {
		c.env.SetTimer(0, c.script[0].at-done.at)
	}
}

// figure8World returns a cluster in the state that follows step (b) of Figure 8 in the Raft paper,
// with S1 about to start an election.
func figure8World(seed uint64, events *[]sim.Event, script ...scriptedMessage) *sim.World {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
	if events != nil {
		record(w, events, sim.Sent, sim.Delivered, sim.Dropped, sim.Noted, sim.Crashed, sim.Started)
	}
	config := plainRaft(firstServers(5), never, 2*never)
	config.HeartbeatInterval = 50 * time.Millisecond
	for _, terms := range [][]raft.Term{{1, 2}, {1, 2}, {1}, {1}, {1, 3}} {
		w.AddServer(func(env node.Env) node.Handler {
			var entries []raft.Entry
			for _, t := range terms {
				entries = append(entries, raft.Entry{Term: t})
			}
			if err := raft.WriteLog(env, 3, entries...); err != nil {
				panic(err)
			}
			return raft.New(env, config, emptyMachine{})
		})
	}
	w.AddClient(func(env node.Env) node.Handler {
		return &scriptedClient{env: env, script: append([]scriptedMessage{{0, 1, raft.TimeoutNow{Term: 3}}}, script...)}
	})
	invariants := raft.NewInvariants()
	w.Watch(func(id node.ID, h node.Handler) error {
		if s, ok := h.(*raft.Server); ok {
			return invariants.Check(id, s)
		}
		return nil
	})
	return w
}

// withEntry returns the number of servers whose entry at index 2 has the given term.
func withEntry(w *sim.World, term raft.Term) (count float64) {
	for id := node.ID(1); id <= 5; id++ {
		if s, ok := w.Handler(id).(*raft.Server); ok && s.LastIndex() >= 2 && s.Entry(2).Term == term {
			count++
		}
	}
	return count
}

// firstTerm simulates the first part of Figure 8 in the Raft paper. It runs until S1 has been
// re-elected, records how many servers store its entry from term 2 and what its commit index is,
// and then crashes S1.
func firstTerm(w *sim.World, values []float64) error {
	if err := w.Run(20 * time.Millisecond); err != nil {
		return err
	}
	leader, ok := w.Handler(1).(*raft.Server)
	if !ok || leader.Role() != raft.Leader {
		return errors.New("S1 is not the leader")
	}
	values[0], values[1] = withEntry(w, 2), float64(leader.CommitIndex())
	w.Crash(1)
	return nil
}

// figure8End simulates one of the two possible endings of Figure 8 in the Raft paper, starting
// after step (b). If events is non-nil, the trace is appended to it.
type figure8End func(seed uint64, values []float64, events *[]sim.Event) error

func untraced(story figure8End) func(seed uint64, values []float64) error {
	return func(seed uint64, values []float64) error { return story(seed, values, nil) }
}

func traced(story figure8End) func(seed uint64) ([]sim.Event, error) {
	return func(seed uint64) (events []sim.Event, err error) {
		err = story(seed, make([]float64, 4), &events)
		return events, err
	}
}

func figure8Story1(seed uint64, values []float64, events *[]sim.Event) error {
	w := figure8World(seed, events, scriptedMessage{60 * time.Millisecond, 5, raft.TimeoutNow{Term: 4}})
	// S1 becomes leader after 3 ms. Its AppendEntries messages reach only S3, and only until S3 has
	// received the missing entry from term 2.
	w.Inject(sim.Schedule{
		sim.Filter{Span: sim.Between(0, 55*time.Millisecond), Types: "AppendEntries", From: "S1", To: "S2+S4+S5", Drop: 1},
		sim.Filter{Span: sim.Between(6*time.Millisecond, 55*time.Millisecond), Types: "AppendEntries", From: "S1", To: "S3", Drop: 1},
	})
	if err := firstTerm(w, values); err != nil {
		return err
	}
	if err := w.Run(100 * time.Millisecond); err != nil {
		return err
	}
	values[2] = number(w.Leader() == 5)
	w.Restart(1)
	if err := w.Run(time.Second); err != nil {
		return err
	}
	values[3] = withEntry(w, 3)
	return nil
}

func figure8Story2(seed uint64, values []float64, events *[]sim.Event) error {
	w := figure8World(seed, events, scriptedMessage{60 * time.Millisecond, 5, raft.TimeoutNow{Term: 4}},
		scriptedMessage{70 * time.Millisecond, 5, raft.TimeoutNow{Term: 5}}, scriptedMessage{80 * time.Millisecond, 5, raft.TimeoutNow{Term: 6}})
	w.Inject(sim.Schedule{
		sim.Filter{Span: sim.Between(0, 55*time.Millisecond), Types: "AppendEntries", From: "S1", To: "S4+S5", Drop: 1},
	})
	if err := firstTerm(w, values); err != nil {
		return err
	}
	if err := w.Run(time.Second); err != nil {
		return err
	}
	values[2] = number(w.Leader() == 5)
	w.Restart(1)
	if err := w.Run(2 * time.Second); err != nil {
		return err
	}
	values[3] = withEntry(w, 2)
	return nil
}
