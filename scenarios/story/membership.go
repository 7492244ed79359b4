package story

import (
	"errors"
	"slices"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

var membership2015 = Story{
	Name:  "membership-2015",
	Title: "Two changes of one server each lead to majorities that do not meet",
	Watch: `What S2 answers when it is asked for a change right after its election, and which servers vote for S1 in the end.`,
	Happens: `The members are S1 to S4. S1 leads term 1 and is asked to add S5. The entry reaches only S5, and then S1 is cut off. S2 wins term 2 and is asked to remove S1. It refuses, because no entry of its own term is committed yet.
There are two endings. In the first, S2's first entry stays on S2 and S3. S2 never agrees to the change, S1 returns and wins term 3 with S4 and S5, and no acknowledged entry is lost. In the second, the entry also reaches S4 and is committed. S2 then agrees when it is asked again, and S1 gets no vote except S5's.`,
	Why: `Each change is safe by itself. With S1 to S4, any three servers are a majority; with S5, any three of five; without S1, any two of three. Every new majority meets every old one. But the two new memberships have majorities that don't meet: S1, S4, S5 and S2, S3. Both changes started from the same old members, and S2 didn't know that S1's change was still in a log. If S2 first commits an entry of its own term, a majority of the old members holds it, and the voters that S1 needs refuse it. Without this rule, S2 and S3 alone commit S2's change, and S1 overwrites it. The mistake is in the dissertation of 2014 and was found in July 2015.`,
	Read: []string{
		"Ongaro, bug in single-server membership changes, raft-dev, 10 July 2015",
		"Ongaro, Consensus: Bridging Theory and Practice, Stanford 2014, §4",
		"raft/membership.go: the rule; raft/testdata/traces/membership-2015: message by message what happens without it, membership-2015-fixed: with it",
	},
	Question: `Joint consensus (raft/testdata/traces/joint-consensus) needs a majority of the old members and one of the new members. Which of the two makes this story impossible, and does the rule matter then?`,
	Steps:    []string{"membership-2015", "membership-2015-fixed"},
	Acts: []Act{
		{Name: "S2's first entry is not committed", Promise: "S2 refuses the change; S1 wins term 3 and nothing that was committed is overwritten", play: func(seed uint64) (Outcome, error) { return playMembership(seed, false) }},
		{Name: "S2's first entry is committed", Promise: "S2 grants the change when asked again, and S1 cannot win", play: func(seed uint64) (Outcome, error) { return playMembership(seed, true) }},
	},
	Bugs: []string{"one-server-change"},
}

// playMembership runs the 2015 membership change scenario against the fixed protocol. If reachesS4
// is set, the first entry of S2's term reaches S4 and is committed.
func playMembership(seed uint64, reachesS4 bool) (Outcome, error) {
	s := newStage(seed)
	config := raft.DefaultConfig([]node.ID{1, 2, 3, 4})
	config.ElectionTimeoutMin = never
	config.ElectionTimeoutMax = 2 * never
	config.HeartbeatInterval = 20 * time.Millisecond
	config.PreVote = false
	config.CheckQuorum = false
	config.LearningRounds = 0
	for range 5 {
		s.AddServer(func(env node.Env) node.Handler { return raft.New(env, config, rsm.NewRegister()) })
	}
	s.checkInvariants()
	const silent, back = 30 * time.Millisecond, 80 * time.Millisecond
	var voters []string // servers that vote for S1 after it rejoins
	s.Observe(sim.ObserverFunc(func(e *sim.Event) {
		if vote, ok := e.Message.(raft.RequestVoteReply); ok && vote.Granted && e.Peer == 1 && e.At > back {
			voters = append(voters, sim.Name(e.Machine))
		}
	}), sim.Sent)
	s.addScript(
		startElection(0, 1, 0),
		change(10*time.Millisecond, 1, 1, 1, 2, 3, 4, 5),
		startElection(silent+time.Millisecond, 2, 1),
		change(silent+4*time.Millisecond, 2, 2, 2, 3, 4), // immediately after S2 is elected
		change(silent+30*time.Millisecond, 2, 2, 2, 3, 4),
		startElection(back+5*time.Millisecond, 1, 1),
		startElection(back+15*time.Millisecond, 1, 2),
	)
	s.Inject(membershipFaults(silent, back, reachesS4))
	if err := s.Run(back); err != nil {
		return s.outcome, err
	}
	if second, ok := s.Handler(2).(*raft.Server); !ok || second.Role() != raft.Leader {
		return s.outcome, errors.New("S2 does not lead")
	}
	committed, term := committedBy(s.World, 5)
	if err := s.finish(back + 60*time.Millisecond); err != nil {
		return s.outcome, err // an invariant was violated
	}
	refused, granted := false, false
	for _, a := range s.scriptedClient.replies {
		refused = refused || a.ID == 2 && a.Status == rsm.Refused
		granted = granted || a.ID == 2 && a.Status == rsm.OK
	}
	first := s.Handler(1).(*raft.Server)
	wins := first.Role() == raft.Leader && first.Term() == 3
	slices.Sort(voters)
	votes := strings.Join(slices.Compact(voters), " ")
	kept := !wins || first.LastIndex() >= committed && first.Entry(committed).Term == term
	s.outcome.Facts = []Fact{
		fact("S2 refused the change at first", refused), fact("S2 granted it later", granted),
		fact("committed when S1 comes back, up to index", committed), fact("S1 wins", wins), fact("votes for S1", votes),
		fact("what was committed is in the log of every leader", kept),
	}
	if reachesS4 {
		s.outcome.Shown = refused && kept && granted && !wins && votes == "S5"
	} else {
		s.outcome.Shown = refused && kept && !granted && wins && votes == "S4 S5"
	}
	return s.outcome, nil
}

// membershipFaults returns a fault schedule in which S1's membership change reaches only S5, and S1
// is then isolated until the time back.
func membershipFaults(silent, back time.Duration, reachesS4 bool) sim.Schedule {
	faults := sim.Schedule{
		sim.Filter{Span: sim.Between(8*time.Millisecond, silent), Types: "AppendEntries", From: "S1", To: "S2+S3+S4", Drop: 1},
		sim.Partition{Span: sim.Between(silent, back), Side: "S1", Other: "S2+S3+S4+S5"},
	}
	if reachesS4 {
		return append(faults, sim.Partition{Span: sim.Between(back, time.Second), Side: "S2+S3", Other: "S1"})
	}
	return append(faults,
		sim.Filter{Span: sim.Between(silent, back), Types: "AppendEntries", From: "S2", To: "S4", Drop: 1},
		sim.Partition{Span: sim.Between(back, time.Second), Side: "S2+S3", Other: "S1+S4+S5"})
}

// committedBy returns the highest commit index among the servers, and the term of the entry at that
// index.
func committedBy(w *sim.World, servers int) (index raft.Index, term raft.Term) {
	for id := node.ID(1); int(id) <= servers; id++ {
		if s, ok := w.Handler(id).(*raft.Server); ok && s.CommitIndex() > index {
			index, term = s.CommitIndex(), s.Entry(s.CommitIndex()).Term
		}
	}
	return index, term
}
