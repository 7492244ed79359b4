package experiment

import (
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const membershipStory = `The cluster consists of servers S1 to S4. S1, the leader of term 1, has appended an entry that adds S5. The entry has
reached only S5, and both servers are partitioned from the rest. S2 becomes the leader of term 2 and receives a request
to remove S1.

If S2 applied the change immediately, S2 and S3 would form a majority of its three-server configuration, while S1, S4
and S5 would form a majority of S1's five-server configuration. These majorities do not overlap, so S1 could become the
leader of term 3 and overwrite entries that S2 had committed. Each change adds or removes only one server, which was
originally believed to be safe.

The fix is that a leader may change the membership only after it has committed an entry from its current term. S2
therefore rejects the first request. By the time the second request arrives, S4 has an entry from term 2, so it will not
vote for S1. Without this rule (the planted bug one-server-change), the checker finds two different entries committed at
the same index.

Exercise: why doesn't joint consensus have this problem?`

var membership2015 = Experiment{
	Name:   "membership-2015",
	Title:  "two single-server membership changes whose majorities don't overlap",
	Source: "Ongaro, bug in single-server membership changes, raft-dev, 2015",
	Story:  membershipStory,
	Trials: 1,
	Cases:  []string{"mended"},
	parse: fixedCases(Case{Name: "mended", limit: 1, width: 3, measure: changeMembers, rows: func(s Sample) []Row {
		return []Row{
			exactRow("change before an own entry is committed: refused", s.Mean(0), 1),
			exactRow("change after: done", s.Mean(1), 1),
			exactRow("S1 leads", s.Mean(2), 0),
		}
	}}),
}

// changeMembers simulates the scenario of the single-server membership change bug that was found in
// Raft in 2015. It records whether the new leader's first change was rejected, whether its second
// succeeded, and whether the old leader, S1, was ever re-elected.
func changeMembers(seed uint64, values []float64) error {
	const ms = time.Millisecond
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(ms)}})
	config := plainRaft(firstServers(4), never, 2*never)
	config.HeartbeatInterval = 5 * ms
	added := raft.Entry{Term: 1, Configuration: &raft.Configuration{Voters: firstServers(5)}}
	for id := range node.ID(5) {
		w.AddServer(func(env node.Env) node.Handler {
			past := []raft.Entry{{Term: 1}}
			if id == 0 || id == 4 {
				past = append(past, added)
			}
			if err := raft.WriteLog(env, 1, past...); err != nil {
				panic(err)
			}
			return raft.New(env, config, emptyMachine{})
		})
	}
	remove := func(id uint64) node.Message { return rsm.ChangeMembership{ID: id, Servers: []node.ID{2, 3, 4}} }
	c := &scriptedClient{script: []scriptedMessage{
		{0, 2, raft.TimeoutNow{Term: 1}}, // S2 becomes leader after 3 ms
		{3 * ms, 2, remove(1)},           // arrives before S2 can commit an entry
		{20 * ms, 2, remove(2)},
		{70 * ms, 1, raft.TimeoutNow{Term: 1}},
		{80 * ms, 1, raft.TimeoutNow{Term: 2}},
		{90 * ms, 1, raft.TimeoutNow{Term: 3}},
	}}
	w.AddClient(func(env node.Env) node.Handler { c.env = env; return c })
	w.Inject(sim.Schedule{
		sim.Partition{Span: sim.Between(0, 60*ms), Side: "S1+S5", Other: "S2+S3+S4"},
		sim.Partition{Span: sim.Between(60*ms, time.Second), Side: "S1+S5", Other: "S2+S3"},
	})
	invariants := raft.NewInvariants()
	w.Watch(func(id node.ID, h node.Handler) error {
		s, ok := h.(*raft.Server)
		if !ok {
			return nil
		}
		if id == 1 && s.Role() == raft.Leader {
			values[2] = 1
		}
		return invariants.Check(id, s)
	})
	if err := w.Run(200 * ms); err != nil {
		return err
	}
	for _, r := range c.replies {
		values[0] += number(r.ID == 1 && r.Status == rsm.Refused)
		values[1] += number(r.ID == 2 && r.Status == rsm.OK)
	}
	return nil
}
