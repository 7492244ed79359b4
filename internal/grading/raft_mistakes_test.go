package grading_test

import "slices"

// followerReads lets followers serve reads by sending numbered read-index requests to the leader.
var followerReads = []string{
	"	reads  []read\n}", "	reads  []read\nasked uint64\nmine []read\n}\n\ntype AskIndex struct{ ID uint64 }\ntype TellIndex struct{ ID, Index uint64 }",
	"	case rsm.Request:\n", `case AskIndex:
		if s.Role == node.LeaderRole {
			s.receiveRead(from, rsm.Request{Sequence: m.ID})
		}
	case TellIndex:
		for i, r := range s.mine {
			if r.round == m.ID {
				s.mine[i].index = m.Index
			}
		}
		s.answerReads()
	case rsm.Request:
	`,
	"	case s.Role != node.LeaderRole:\n", `case r.ReadOnly && s.Role == node.FollowerRole && s.Leader != 0:
		s.asked++
		s.mine = append(s.mine, read{from, r, 0, s.asked})
		s.Env.Send(s.Leader, AskIndex{s.asked})
	case s.Role != node.LeaderRole:
	`,
	"		s.Machine.Read(r.client, r.request)\n", `if r.request.Client == 0 {
			s.Env.Send(r.client, TellIndex{r.request.Sequence, r.index})
		} else {
			s.Machine.Read(r.client, r.request)
		}
		return true
	})
	s.mine = slices.DeleteFunc(s.mine, func(r read) bool {
		if r.index == 0 || s.LastApplied < r.index {
			return false
		}
		s.Machine.Read(r.client, r.request)
	`,
}

// raftMistakes lists typical incorrect solutions, each with the stage that must detect it.
var raftMistakes = []answer{
	{"election", "votes twice in a term", "(s.VotedFor == 0 || s.VotedFor == from) && ", ""},
	{"election", "keeps its vote in a new term", "	s.VotedFor = 0\n", ""},
	{"election", "forgets its vote when it hears the leader", "	s.becomeFollower() // a candidate has lost the election\n", "	s.becomeFollower()\n	s.VotedFor = 0\n"},
	{"election", "does not reset the election timer", "	s.becomeFollower() // a candidate has lost the election\n	s.Leader = from\n	s.resetElectionTimer()\n", "	s.becomeFollower()\n	s.Leader = from\n"},
	{"election", "counts refusals as votes", " || !m.VoteGranted", ""},
	{"election", "counts votes of an earlier term", "s.Role != node.CandidateRole || m.Term != s.CurrentTerm || ", "s.Role != node.CandidateRole || "},
	{"election", "counts a repeated vote twice", "s.Votes[from] = true", "s.Votes[node.ID(100+len(s.Votes))] = true"},
	{"election", "is content with half of the votes", "len(s.Votes) > len(s.Servers)/2", "len(s.Votes) >= len(s.Servers)/2"},
	{"election", "sends no heartbeats", "		s.Env.SetTimer(paper.HeartbeatTimer, paper.HeartbeatInterval)\n	}", "	}"},
	{"election", "has the same timeout everywhere", "paper.MinElectionTimeout+spread", "paper.MinElectionTimeout+0*spread"},
	{"election", "follows a deposed leader", "	if m.Term < s.CurrentTerm {\n		s.Env.Send(from, paper.AppendEntriesReply{Term: s.CurrentTerm})\n		return\n	}\n	s.becomeFollower() // a", "	s.becomeFollower() // a"},

	{"replication", "sets the timer for any RequestVote", "	last := s.LastEntry()\n	upToDate", "	if s.Role != node.LeaderRole {\n		s.resetElectionTimer()\n	}\n	last := s.LastEntry()\n	upToDate"},
	{"replication", "sets no timer when it steps down", "		s.resetElectionTimer()\n		s.Machine.Abandon(0)", "		s.Machine.Abandon(0)"},
	{"replication", "does not check heartbeats", "	if !matches {", "	if !matches && len(m.Entries) > 0 {", "s.commit(min(m.LeaderCommit, match))", "s.commit(min(m.LeaderCommit, s.LastEntry().Index))", "s.appendEntry(rsm.Request{}) // a no-op commits the entries from earlier terms (§8)", "s.replicate()", "	case r.ReadOnly:\n		s.receiveRead(from, r)\n", ""},
	{"replication", "takes the length of its log for matchIndex", "max(s.MatchIndex[from], m.MatchIndex)", "s.LastEntry().Index"},
	{"replication", "keeps matchIndex of an earlier term", "	s.MatchIndex = make(map[node.ID]uint64)\n", "	if s.MatchIndex == nil {\n		s.MatchIndex = make(map[node.ID]uint64)\n	}\n"},
	{"replication", "counts confirmations of an earlier term", "s.Role != node.LeaderRole || m.Term != s.CurrentTerm", "s.Role != node.LeaderRole"},
	{"replication", "votes for the shorter log", "m.LastLogIndex >= last.Index", "m.LastLogIndex <= last.Index"},
	{"replication", "looks beyond its log", "m.PrevLogIndex <= s.LastEntry().Index && ", ""},
	{"replication", "commits entries of earlier terms by counting", "n > s.CommitIndex && s.Entry(n).Term == s.CurrentTerm; n--", "n > s.CommitIndex; n--", "s.appendEntry(rsm.Request{}) // a no-op commits the entries from earlier terms (§8)", "s.replicate()", "	case r.ReadOnly:\n		s.receiveRead(from, r)\n", ""},
	{"replication", "truncates matching entries", " || e.Index <= s.LastEntry().Index && s.Entry(e.Index).Term == e.Term {", " {"},
	{"replication", "votes for any log", "m.LastLogTerm > last.Term || m.LastLogTerm == last.Term && m.LastLogIndex >= last.Index", "last.Index >= 0"},
	{"replication", "votes for the longer log", "m.LastLogTerm > last.Term || m.LastLogTerm == last.Term && m.LastLogIndex >= last.Index", "m.LastLogIndex >= last.Index"},
	{"replication", "does not compare the previous term", " && s.Entry(m.PrevLogIndex).Term == m.PrevLogTerm", ""},
	{"replication", "commits what the leader has not sent", "s.commit(min(m.LeaderCommit, match))", "s.commit(min(m.LeaderCommit, s.LastEntry().Index))", "slices.Clone(s.Log[next-s.Log[0].Index:])", "slices.Clone(s.Log[next-s.Log[0].Index:][:min(1, s.LastEntry().Index+1-next)])"},
	{"replication", "confirms its whole log", "match := m.PrevLogIndex + uint64(len(m.Entries))", "match := s.LastEntry().Index", "s.appendEntry(rsm.Request{}) // a no-op commits the entries from earlier terms (§8)", "s.replicate()", "	case r.ReadOnly:\n		s.receiveRead(from, r)\n", ""},
	{"replication", "applies the newest entry first", "s.LastApplied++\n		s.Machine.Apply(s.Entry(s.LastApplied).Request)", "s.LastApplied++\n		s.Machine.Apply(s.Entry(s.CommitIndex + 1 - s.LastApplied + s.Log[0].Index).Request)"},
	{"replication", "never goes back to where the logs agree", "		s.NextIndex[from] = max(s.NextIndex[from]-1, s.MatchIndex[from]+1)\n", ""},
	{"replication", "answers before the entry is committed", "	s.Persist()\n	s.replicate()\n}", "	s.Persist()\n	s.commit(s.LastEntry().Index)\n	s.replicate()\n}"},
	{"replication", "keeps conflicting entries", "e.Index <= s.LastEntry().Index && s.Entry(e.Index).Term == e.Term {", "e.Index <= s.LastEntry().Index {"},
	{"replication", "sends its log without a copy", "slices.Clone(s.Log[next-s.Log[0].Index:])", "s.Log[next-s.Log[0].Index:]"},

	{"persistence", "forgets its vote", "		s.VotedFor = from\n		s.Persist()\n", "		s.VotedFor = from\n"},
	{"persistence", "forgets that it voted for itself", "	s.VotedFor = s.Env.ID()\n	s.Persist()\n", "	s.VotedFor = s.Env.ID()\n", "s.appendEntry(rsm.Request{}) // a no-op commits the entries from earlier terms (§8)", "s.replicate()", "	case r.ReadOnly:\n		s.receiveRead(from, r)\n", ""},
	{"persistence", "forgets entries as a follower", "		s.Persist()\n		break\n", "		break\n"},
	{"persistence", "forgets entries as a leader", "Request: r})\n	s.Persist()\n", "Request: r})\n"},
	{"persistence", "votes before it has written the vote down", "	s.Env.Send(from, paper.RequestVoteReply{Term: s.CurrentTerm, VoteGranted: grant})\n", "	if grant {\n		s.Persist()\n	}\n", "		s.VotedFor = from\n		s.Persist()\n", "		s.VotedFor = from\n		s.Env.Send(from, paper.RequestVoteReply{Term: s.CurrentTerm, VoteGranted: grant})\n"},
	{"persistence", "does not read its vote after a restart", "	s.Load()\n", "	s.Load()\n	s.VotedFor = 0\n"},
	{"persistence", "considers its log committed after a restart", "	s.resetElectionTimer()\n}\n\n// Receive", "	s.resetElectionTimer()\n	s.commit(s.LastEntry().Index)\n}\n\n// Receive"},
	{"persistence", "saves its vote only together with a new term", "		s.observeTerm(m.Term)\n		s.receiveRequestVote(from, m)\n", "		newer := m.Term > s.CurrentTerm\n		s.observeTerm(m.Term)\n		s.newer = newer\n		s.receiveRequestVote(from, m)\n", "	paper.State\n", "	paper.State\n	newer bool\n", "		s.VotedFor = from\n		s.Persist()\n", "		s.VotedFor = from\n		if s.newer {\n			s.Persist()\n		}\n"},

	{"snapshots", "snapshot without sessions", "	paper.State\n", "	paper.State\n	machine rsm.StateMachine\n", "&Server{", "&Server{machine: machine, ", "s.Machine.Snapshot()", "s.machine.Snapshot()", "s.Machine.Restore(s.Snapshot)", "s.machine.Restore(s.Snapshot)"},
	{"snapshots", "discards the entries after the snapshot", "{{Index: index, Term: term}}, rest...)", "{{Index: index, Term: term}}, rest[:0]...)"},
	{"snapshots", "takes the snapshot one entry too early", "		s.LastApplied++\n", "		early := s.Machine.Snapshot()\n		s.early = early\n		s.LastApplied++\n", "	paper.State\n", "	paper.State\n	early []byte\n", "s.Snapshot = s.Machine.Snapshot()", "s.Snapshot = s.early"},
	{"snapshots", "installs an old snapshot", "if m.LastIncludedIndex > s.CommitIndex {", "{"},
	{"snapshots", "forgets the term of the last entry", "s.discard(s.LastApplied, s.Entry(s.LastApplied).Term)", "s.discard(s.LastApplied, s.Entry(s.LastApplied).Term)\n	s.Log[0].Term = 0"},
	{"snapshots", "does not restore the state after a restart", "	if len(s.Snapshot) > 0 {\n		s.restore()\n	}", "	s.CommitIndex, s.LastApplied = s.Log[0].Index, s.Log[0].Index"},
	{"snapshots", "saves the shorter log without the snapshot", "s.discard(s.LastApplied, s.Entry(s.LastApplied).Term)\n	s.Persist()\n", "s.discard(s.LastApplied, s.Entry(s.LastApplied).Term)\n	snapshot := s.Snapshot\n	s.Snapshot = nil\n	s.Persist()\n	s.Snapshot = snapshot\n"},
	{"snapshots", "confirms a snapshot that it hasn't saved", "		s.Persist()\n		s.restore()\n", "		s.restore()\n"},
	{"snapshots", "never sends a snapshot", "		s.Env.Send(id, paper.InstallSnapshot{Term: s.CurrentTerm, LastIncludedIndex: s.Log[0].Index, LastIncludedTerm: s.Log[0].Term, Data: s.Snapshot})\n		return\n", "		next = s.Log[0].Index + 1\n"},
	{"snapshots", "takes no snapshots", "	s.Snapshot = s.Machine.Snapshot()\n	s.discard(s.LastApplied, s.Entry(s.LastApplied).Term)\n	s.Persist()\n", ""},
	{"snapshots", "ignores a snapshot if its log is as long", "if m.LastIncludedIndex > s.CommitIndex {", "if m.LastIncludedIndex > s.LastEntry().Index {"},
	{"snapshots", "confirms its whole log if the entries begin in its snapshot", "	matches := m.PrevLogIndex <", "	if m.PrevLogIndex < s.Log[0].Index {\n		s.Env.Send(from, paper.AppendEntriesReply{Term: s.CurrentTerm, Success: true, MatchIndex: s.LastEntry().Index, Round: m.Round})\n		return\n	}\n	matches := m.PrevLogIndex <"},
	{"snapshots", "discards its whole log for a snapshot from the leader", "		s.discard(m.LastIncludedIndex, m.LastIncludedTerm)\n", "		s.Log = []paper.Entry{{Index: m.LastIncludedIndex, Term: m.LastIncludedTerm}}\n"},
	{"snapshots", "doesn't answer an old snapshot", "	if m.LastIncludedIndex > s.CommitIndex {", "	if m.LastIncludedIndex <= s.CommitIndex {\n		return\n	}\n	{"},

	{"reads", "a deposed leader answers reads", "confirmed <= len(s.Servers)/2 || ", ""},
	{"reads", "a new leader answers before its first entry is committed", "for s.Entry(index).Term != s.CurrentTerm {", "for false {"},
	{"reads", "counts answers to earlier heartbeats", "if round >= r.round {", "if round > 0 {"},
	{"reads", "counts answers of an earlier term", "	if s.Role != node.LeaderRole || m.Term != s.CurrentTerm {", "	if s.Role == node.LeaderRole && m.Round == s.round {\n		s.rounds[from] = m.Round\n		s.answerReads()\n	}\n	if s.Role != node.LeaderRole || m.Term != s.CurrentTerm {"},
	{"reads", "lets a read join the round of an earlier one", "	s.replicate()\n	s.reads = append(s.reads, read{from, r, index, s.round})", "	if len(s.reads) > 0 {\n		s.reads = append(s.reads, read{from, r, index, s.reads[0].round})\n		return\n	}\n	s.replicate()\n	s.reads = append(s.reads, read{from, r, index, s.round})"},
	{"reads", "keeps a read until it leads again", "		s.reads = nil\n", "", "	s.rounds = make(map[node.ID]uint64)\n", "	s.rounds = make(map[node.ID]uint64)\n	s.round = 0\n"},
	{"reads", "followers answer reads", "	case s.Role != node.LeaderRole:\n", "	case r.ReadOnly && s.Role != node.LeaderRole:\n		s.Machine.Read(from, r)\n	case s.Role != node.LeaderRole:\n"},
	{"reads", "does not wait until the entry is applied", " || s.LastApplied < r.index {", " {"},
	{"reads", "writes reads into the log", "	case r.ReadOnly:\n		s.receiveRead(from, r)\n", ""},
	{"reads", "is content with half of the cluster", "if confirmed <= len(s.Servers)/2", "if confirmed < len(s.Servers)/2"},
	{"reads", "names a round after the client's request",
		"	index, round uint64\n", "	index, round uint64\n	acks map[node.ID]bool\n",
		"	s.round++\n", "",
		"	s.replicate()\n	s.reads = append(s.reads, read{from, r, index, s.round})", "	s.round = uint64(r.Client)<<32 + r.Sequence\n	s.replicate()\n	s.reads = append(s.reads, read{from, r, index, s.round, map[node.ID]bool{}})",
		"	s.rounds[from] = max(s.rounds[from], m.Round)\n", "	for i, r := range s.reads {\nif r.round == m.Round {\nfor _, earlier := range s.reads[:i+1] {\nearlier.acks[from] = true\n}\n}\n}\n",
		"		for _, round := range s.rounds {\n			if round >= r.round {\n				confirmed++\n			}\n		}\n", "		confirmed += len(r.acks)\n",
	},
	{"reads", "takes a client's next read for a repetition",
		"	index := s.CommitIndex\n", "for i := range s.reads {\nif s.reads[i].client == from {\ns.reads[i].request = r\nreturn\n}\n}\n	index := s.CommitIndex\n",
	},
	{"reads", "names a round after its commit index",
		"	index, round uint64\n", "	index, round uint64\n	acks map[node.ID]bool\n",
		"	s.round++\n", "",
		"	s.replicate()\n	s.reads = append(s.reads, read{from, r, index, s.round})", "	s.round = index\n	s.replicate()\n	s.reads = append(s.reads, read{from, r, index, s.round, map[node.ID]bool{}})",
		"	s.rounds[from] = max(s.rounds[from], m.Round)\n", "	for i, r := range s.reads {\nif r.round == m.Round {\nfor _, earlier := range s.reads[:i+1] {\nearlier.acks[from] = true\n}\n}\n}\n",
		"		for _, round := range s.rounds {\n			if round >= r.round {\n				confirmed++\n			}\n		}\n", "		confirmed += len(r.acks)\n",
	},
	{"reads", "repeats the round of an older term in a refusal",
		"{Term: s.CurrentTerm})\n		return\n	}\n	s.becomeFollower() // a", "{Term: s.CurrentTerm, Round: m.Round})\n		return\n	}\n	s.becomeFollower() // a",
	},
	{"reads", "counts a lease from the answer",
		`"slices"`, `"slices"; "time"`,
		"	paper.State\n", "	paper.State\n	heard time.Duration\n",
		"	s.round++\n", "	s.round = uint64(s.Env.Now())\n",
		"if round >= r.round {", "if round > 0 && s.Env.Now()-time.Duration(round) < paper.MinElectionTimeout*9/10 {",
		"	case paper.RequestVote:\n", "	case paper.RequestVote:\nif s.Env.Now()-s.heard < paper.MinElectionTimeout {\nreturn\n}\n",
		"	matches := m.Prev", "	s.heard = s.Env.Now()\n	matches := m.Prev",
		"	s.Load()\n", "	s.Load()\n	s.heard = s.Env.Now()\n",
		"	s.rounds[from] = max(s.rounds[from], m.Round)\n", "	s.rounds[from] = uint64(s.Env.Now())\n",
	},
	{"reads", "forgets the promise of a lease in a restart",
		`"slices"`, `"slices"; "time"`,
		"	paper.State\n", "	paper.State\n	heard time.Duration\n",
		"	s.round++\n", "	s.round = uint64(s.Env.Now())\n",
		"if round >= r.round {", "if round > 0 && s.Env.Now()-time.Duration(round) < paper.MinElectionTimeout*9/10 {",
		"	case paper.RequestVote:\n", "	case paper.RequestVote:\nif s.Env.Now()-s.heard < paper.MinElectionTimeout {\nreturn\n}\n",
		"	matches := m.Prev", "	s.heard = s.Env.Now()\n	matches := m.Prev",
	},

	// An old leader adopts a newer term, but continues to propose.
	{"replication", "takes the term of a late refusal of its candidacy, and goes on leading",
		"	case paper.RequestVoteReply:\n", "	case paper.RequestVoteReply:\nif s.Role == node.LeaderRole {\ns.CurrentTerm = max(s.CurrentTerm, m.Term)\nreturn\n}\n",
	},

	// A server accepts a response to a request that it sent before restarting.
	slices.Concat(answer{"reads", "numbers its questions from 1 again after a restart"}, followerReads),
	{"reads", "confirms reads with numbers that begin again after a restart",
		"type read struct", "type Confirm struct{ Term, Number uint64 }\ntype Confirmed struct{ Number uint64 }\n\ntype read struct",
		"	s.round++\n", "",
		"	s.rounds[from] = max(s.rounds[from], m.Round)\n", "",
		"	s.replicate()\n	s.reads = append(", "	s.round++\n	s.Broadcast(Confirm{s.CurrentTerm, s.round})\n	s.reads = append(",
		"	case rsm.Request:\n", `case Confirm:
			if m.Term >= s.CurrentTerm {
				s.Env.Send(from, Confirmed{m.Number})
			}
		case Confirmed:
			if s.Role == node.LeaderRole {
				s.rounds[from] = max(s.rounds[from], m.Number)
				s.answerReads()
			}
		case rsm.Request:
		`,
	},
}

// raftVariants lists alternative correct solutions. A leader that appends no entry at the start of its
// term cannot serve reads, so that variant is graded on only four stages.
var raftVariants = []answer{
	{"election", "has only elections so far",
		"s.appendEntry(rsm.Request{}) // a no-op commits the entries from earlier terms (§8)", "s.Broadcast(paper.AppendEntries{Term: s.CurrentTerm})",
		"		s.replicate()\n		s.Env.SetTimer", "		s.Broadcast(paper.AppendEntries{Term: s.CurrentTerm})\n		s.Env.SetTimer",
	},
	{"snapshots", "adds no entry when it becomes leader", "s.appendEntry(rsm.Request{}) // a no-op commits the entries from earlier terms (§8)", "s.replicate()", "	case r.ReadOnly:\n		s.receiveRead(from, r)\n", ""},
	{"reads", "sends one entry at a time", "slices.Clone(s.Log[next-s.Log[0].Index:])", "slices.Clone(s.Log[next-s.Log[0].Index:][:min(1, s.LastEntry().Index+1-next)])"},
	{"reads", "writes a new term down with the next vote or entry", "	s.Leader = 0\n	s.Persist()\n", "	s.Leader = 0\n"},
	{"reads", "goes back to the beginning", "max(s.NextIndex[from]-1, s.MatchIndex[from]+1)", "s.MatchIndex[from]+1"},
	{"reads", "waits for the next heartbeat to confirm reads", "	s.replicate()\n	s.reads = append(s.reads, read{from, r, index, s.round})", "	s.reads = append(s.reads, read{from, r, index, s.round + 1})"},
	slices.Concat(answer{"reads", "lets followers answer reads"}, followerReads, answer{"	s.Load()\n", "	s.Load()\n	s.asked = s.Env.Rand().Uint64() / 2\n"}),
	{"reads", "has the lease of lesson 8",
		`"slices"`, `"slices"; "time"`,
		"	paper.State\n", "	paper.State\n	heard time.Duration\n",
		"	s.round++\n", "	s.round = uint64(s.Env.Now())\n",
		"if round >= r.round {", "if round > 0 && s.Env.Now()-time.Duration(round) < paper.MinElectionTimeout*9/10 {",
		"	case paper.RequestVote:\n", "	case paper.RequestVote:\nif s.Env.Now()-s.heard < paper.MinElectionTimeout {\nreturn\n}\n",
		"	matches := m.Prev", "	s.heard = s.Env.Now()\n	matches := m.Prev",
		"	s.Load()\n", "	s.Load()\n	s.heard = s.Env.Now()\n",
	},
}
