package raftrules_test

// mistake is a bug planted in the textbook Raft by replacing some of its lines.
type mistake struct {
	name   string
	report string   // the GitHub issue that describes the same bug, if any
	edits  []string // alternating old and replacement strings
}

// Lines of the textbook Raft that multiple mistakes change.
const (
	upToDate     = "m.LastTerm > lastTerm || m.LastTerm == lastTerm && m.LastIndex >= s.last()"
	followLeader = "	s.leader = from\n"
	confirm      = "s.Send(from, AppendEntriesReply{Term: s.term, Success: true, Index: match})"
)

// hardMistakes lists the mistakes that the default test found only after its rules or swarm were
// extended for that purpose. They are therefore excluded from its detection rate.
var hardMistakes = []mistake{
	{"counts a reply of an earlier term", "", []string{
		"s.role != node.LeaderRole || m.Term != s.term", "s.role != node.LeaderRole",
		"s.match[from] = m.Index\n", "m.Index = min(m.Index, s.last())\ns.match[from] = m.Index\n", // otherwise a panic would reveal the mistake
	}},
	{"requires both a later term and a longer log", "", []string{upToDate, "m.LastTerm >= lastTerm && m.LastIndex >= s.last()"}},
	{"doesn't save a term from AppendEntries", "", []string{
		"	s.observe(term)\n", "	if term > s.term {\ns.term = term\ns.votedFor = 0\n}\n",
	}},
}

// mistakes lists bugs that a language model wrote before any of them was tested. Each bug can
// affect a client or violates Figure 2.
var mistakes = []mistake{
	{"counts a repeated vote twice", "ktoso/akka-raft#45", []string{"s.votes[from] = true", "s.votes[node.ID(100+len(s.votes))] = true"}},
	{"counts votes of an earlier term", "ktoso/akka-raft#46", []string{" && m.Term == s.term && m.Granted", " && m.Granted"}},
	{"a candidate forgets its vote when it follows", "ktoso/akka-raft#56", []string{
		"	s.role = node.FollowerRole\n" + followLeader, "if s.role == node.CandidateRole {\ns.votedFor = 0\n}\ns.role = node.FollowerRole\n" + followLeader,
	}},
	{"forgets its vote when it learns the leader", "camunda/camunda#5356", []string{followLeader, "if s.leader != from {\ns.votedFor = 0\n}\n" + followLeader}},
	{"restarts without its term and vote", "bakwc/PySyncObj#202", []string{"s.term = d.Number()\n		s.votedFor = d.ID()", "d.Number()\nd.ID()"}},
	{"doesn't record its vote for itself", "vesoft-inc/nebula#3415", []string{"s.votedFor = s.ID()", "s.votedFor = 0"}},
	{"adopts the lower term of an old leader", "vesoft-inc/nebula#2405", []string{
		"	s.observe(term)\n", "	s.observe(term)\nif from == s.lastLeader {\ns.term = term\n}\n",
		followLeader, followLeader + "s.lastLeader = from\n",
		"	leader          node.ID\n", "leader, lastLeader node.ID\n",
	}},
	{"commits its own tail after an empty message", "atomix/copycat#265", []string{
		"s.commitUpTo(min(m.Commit, match))", "s.commitUpTo(min(m.Commit, s.last()))",
		"		s.next[from] = retryFrom\n", "s.next[from] = retryFrom\nif retryFrom > s.base {\nprev := retryFrom - 1\n" +
			"s.Send(from, AppendEntries{Term: s.term, PrevIndex: prev, PrevTerm: s.entry(prev).Term, Commit: s.commit})\n}\n",
	}},
	{"overwrites conflicts and keeps the tail", "mofa-org/mofa#1151", []string{
		"			s.log = append(s.log[:index-s.base], m.Entries[i:]...)\n",
		"n := copy(s.log[index-s.base:], m.Entries[i:])\ns.log = append(s.log, m.Entries[i+n:]...)\n",
	}},
	{"acknowledges its whole log", "ravendb/ravendb#9330", []string{
		"Success: true, Index: match})", "Success: true, Index: s.last()})",
		"	switch {\n	case m.Success &&", "m.Index = min(m.Index, s.last()+1)\nif m.Success {\nm.Index = min(m.Index, s.last())\n}\nswitch {\n	case m.Success &&",
	}},
	{"derives matchIndex from nextIndex", "adjoint-io/raft#130", []string{
		"	s.Send(peer, AppendEntries{", "s.next[peer] += uint64(len(entries))\ns.Send(peer, AppendEntries{",
		"		s.match[from] = m.Index\n		s.next[from] = m.Index + 1\n", "s.next[from] = max(s.next[from], m.Index+1)\ns.match[from] = s.next[from] - 1\n",
	}},
	{"commits entries of earlier terms by counting", "bakwc/PySyncObj#169", []string{" && s.entry(n).Term == s.term", ""}},
	{"votes as if an empty log ended in term 0", "eBay/NuRaft#668", []string{
		"	upToDate :=", "if len(s.log) == 1 {\nlastTerm = 0\n}\n	upToDate :=",
	}},
	{"keeps conflicting entries after a snapshot", "scylladb/scylladb#9965", []string{"	if s.has(index, term) {", "	if index <= s.last() {"}},
	{"ignores a snapshot if its log is as long", "RedisLabs/raft#49", []string{"if m.LastIndex > s.commit {", "if m.LastIndex > s.last() {"}},

	{"saves a vote only with a new term", "", []string{
		"		s.observe(m.Term)\n		s.receiveRequestVote(from, m)\n", "newer := m.Term > s.term\ns.observe(m.Term)\ns.receiveRequestVote(from, m, newer)\n",
		"m RequestVote) {", "m RequestVote, newer bool) {",
		"		s.votedFor = from\n		s.saveVote()\n", "s.votedFor = from\nif newer {\ns.saveVote()\n}\n",
	}},
	{"sends its vote before it is durable", "", []string{"s.Send(from, RequestVoteReply{", "s.Env.Send(from, RequestVoteReply{"}},
	{"acknowledges entries before they are durable", "", []string{confirm, "s.Env." + confirm[len("s."):]}},
	{"a leader saves its entries only once they are committed", "", []string{
		"		s.saveFrom(s.last())\n", "",
		"		s.commitUpTo(n)\n", "s.saveFrom(s.commit + 1)\ns.commitUpTo(n)\n",
		"s.record(s.last()+1, nil)", "s.record(max(s.commit, s.base)+1, nil)",
	}},
	{"truncates after the entries of every message", "", []string{
		"	match := m.PrevIndex + uint64(len(m.Entries))\n",
		"match := m.PrevIndex + uint64(len(m.Entries))\nif match >= s.commit && match < s.last() {\ns.log = s.log[:match+1-s.base]\ns.saveVote()\n}\n",
	}},
	{"votes for a later term or a longer log", "", []string{upToDate, "m.LastTerm > lastTerm || m.LastIndex >= s.last()"}},
	{"votes by the last term alone", "", []string{upToDate, "m.LastTerm >= lastTerm"}},
	{"keeps matchIndex from an earlier term", "", []string{
		"	s.match = make(map[node.ID]uint64)\n", "if s.match == nil {\ns.match = make(map[node.ID]uint64)\n}\n",
		"n > s.commit &&", "n > s.commit && n <= s.last() &&",
	}},
	{"doesn't compare the previous term in a heartbeat", "", []string{
		"m.PrevIndex >= s.base && !s.has(m.PrevIndex, m.PrevTerm)",
		"m.PrevIndex > s.last() || len(m.Entries) > 0 && m.PrevIndex >= s.base && !s.has(m.PrevIndex, m.PrevTerm)",
	}},
	{"drops its whole log for a snapshot", "", []string{
		"		s.discard(m.LastIndex, m.LastTerm)\n", "s.base = m.LastIndex\ns.log = []Entry{{Term: m.LastTerm}}\n",
	}},
	{"saves a snapshot without its vote", "", []string{
		"{ s.Replace(s.record(s.base, s.snapshot)) }", "{\nvote := s.votedFor\ns.votedFor = 0\ns.Replace(s.record(s.base, s.snapshot))\ns.votedFor = vote\n}",
	}},
	{"stays leader after a reply with a higher term", "", []string{
		"		s.observe(m.Term)\n		s.receiveReply(from, m)\n", "role := s.role\ns.observe(m.Term)\ns.role = role\ns.receiveReply(from, m)\n",
	}},
	{"keeps the votes of its last election", "", []string{
		"	s.votes = map[node.ID]bool{s.ID(): true}\n", "if s.votes == nil || s.isMajority(len(s.votes)) {\ns.votes = map[node.ID]bool{s.ID(): true}\n}\n",
	}},
	{"votes for a candidate of an earlier term", "", []string{"granted := m.Term == s.term && ", "granted := "}},
}
