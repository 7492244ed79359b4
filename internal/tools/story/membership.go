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
	Title: "Two single-server membership changes produce majorities that do not overlap",
	Watch: `How S2 responds to a membership change request immediately after its election, and which servers vote for S1 at the end.`,
	Happens: `The cluster consists of S1 to S4. S1, the leader of term 1, is asked to add S5. The configuration entry reaches only S5 before S1 is isolated. S2 wins term 2 and is asked to remove S1. It rejects the request, because it has not yet committed an entry from its own term.
There are two possible endings. In the first, S2's first entry reaches only S3, so S2 never accepts the change. S1 rejoins and wins term 3 with votes from S4 and S5, and no acknowledged entry is lost. In the second, the entry also reaches S4 and is committed. S2 then accepts the change when the request is retried, and only S5 votes for S1.`,
	Why: `Each change is safe on its own. A majority is three of the original four servers, three of five after adding S5, or two of three after removing S1, so every new majority overlaps every old majority. However, the two new configurations have majorities that do not overlap each other: {S1, S4, S5} and {S2, S3}. Both changes started from the same configuration, and S2 did not know that S1's change was still in a log. If S2 first commits an entry from its own term, a majority of the old configuration stores that entry, so S1 cannot get the votes that it needs. Without this rule, S2 and S3 commit S2's change on their own, and S1 later overwrites it. The bug appears in the 2014 dissertation and was discovered in July 2015.`,
	Read: []string{
		"Ongaro, bug in single-server membership changes, raft-dev, 10 July 2015",
		"Ongaro, Consensus: Bridging Theory and Practice, Stanford 2014, §4",
		"raft/membership.go: the rule; raft/testdata/traces/membership-2015 and membership-2015-fixed: message-by-message traces without and with the rule",
	},
	Question: `Joint consensus (raft/testdata/traces/joint-consensus) requires a majority of both the old and the new configuration. Which of the two requirements prevents this bug, and is the rule still needed?`,
	Steps:    []string{"membership-2015", "membership-2015-fixed"},
	Acts: []Act{
		{Name: "S2's first entry is not committed", Promise: "S2 rejects the change; S1 wins term 3, and no committed entry is overwritten", play: func(seed uint64) (Outcome, error) { return playMembership(seed, false) }},
		{Name: "S2's first entry is committed", Promise: "S2 accepts the change when it is retried, and S1 cannot win", play: func(seed uint64) (Outcome, error) { return playMembership(seed, true) }},
	},
	Bugs: []string{"one-server-change"},
}

// playMembership runs the scenario of the single-server membership change bug that was found in
// Raft in 2015, against the fixed protocol. If reachesS4 is set, the first entry of the new leader,
// S2, reaches S4 and is committed.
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
		s.World.AddServer(func(env node.Env) node.Handler { return raft.New(env, config, rsm.NewRegister()) })
	}
	s.checkInvariants()
	const silent, back = 30 * time.Millisecond, 80 * time.Millisecond
	var voters []string // servers that vote for S1 after it rejoins
	s.World.Observe(sim.ObserverFunc(func(e *sim.Event) {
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
	s.World.Inject(membershipFaults(silent, back, reachesS4))
	if err := s.World.Run(back); err != nil {
		return s.outcome, err
	}
	if second, ok := s.World.Handler(2).(*raft.Server); !ok || second.Role() != raft.Leader {
		return s.outcome, errors.New("S2 is not the leader")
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
	first := s.World.Handler(1).(*raft.Server)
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
