package paxosrules_test

import "quorumlab/internal/testing/textbook"

func variant(name string, edits ...string) textbook.Variant {
	return textbook.Variant{Name: name, Edits: edits}
}

// Lines of the textbook Paxos that multiple variants change.
const (
	raisePromise  = "	s.promised = m.Ballot // the Prepare for this ballot may have been lost\n"
	checkAccept   = "m Accept) {\n	if m.Ballot < s.promised {"
	checkAccepted = "s.role != node.LeaderRole || m.Ballot != s.ballot"
	checkPromise  = "s.role != node.CandidateRole || m.Ballot != s.ballot"
	store         = "		s.at(p.Slot).accepted = p\n		slots = append(slots, p.Slot)\n"
	saveAccepted  = "	s.save(m.Proposals...)\n"
	isHigher      = "p.Ballot > s.reported[p.Slot].Ballot"
	report        = "			accepted = append(accepted, p)\n"
	askCatchUp    = "	if s.applied < m.Applied {\n"

	// learnFromHeartbeat infers chosen values from a heartbeat, for entries that satisfy a
	// condition.
	learnFromHeartbeat = "for s.applied < m.Applied && s.at(s.applied+1).accepted.Ballot "
	learnAccepted      = " {\ns.receiveChosen(Chosen{Proposals: []Proposal{s.at(s.applied + 1).accepted}})\n}\n" + askCatchUp
)

// mistakes lists bugs that a language model wrote. Each bug can affect a client or violates a rule
// of the paper.
var mistakes = []textbook.Variant{
	variant("doesn't raise its promise when it accepts", raisePromise, ""),
	variant("counts acceptances of an earlier ballot", checkAccepted, "s.role != node.LeaderRole"),
	variant("counts promises for an earlier ballot", checkPromise, "s.role != node.CandidateRole"),
	variant("counts a repeated promise twice", "s.promises[from] = true", "s.promises[node.ID(100+len(s.promises))] = true"),
	variant("counts a repeated acceptance twice", "t.acceptors[from] = true", "t.acceptors[node.ID(100+len(t.acceptors))] = true"),
	variant("treats half of an even cluster as a majority", "2*count > len(s.servers)", "2*count >= len(s.servers)"),
	variant("keeps the promises of its failed ballot", "	s.promises = make(map[node.ID]bool)\n", "if s.promises == nil || s.isMajority(len(s.promises)) {\ns.promises = make(map[node.ID]bool)\n}\n"),
	variant("adopts the first report", isHigher, "s.reported[p.Slot].Ballot == 0"),
	variant("adopts the last report", isHigher, "true"),
	variant("compares only the rounds of reports", isHigher, "p.Ballot.round() > s.reported[p.Slot].Ballot.round()"),
	variant("compares only rounds when it accepts", checkAccept, "m Accept) {\n	if m.Ballot.round() < s.promised.round() {", raisePromise, "s.promised = max(s.promised, m.Ballot)\n"),
	variant("accepts any ballot", checkAccept, "m Accept) {\n	if false {", raisePromise, "s.promised = max(s.promised, m.Ballot)\n"),
	variant("accepts a lower ballot in an empty slot", checkAccept, "m Accept) {\n	if m.Ballot < s.promised && m.Proposals[0].Slot <= uint64(len(s.log)) {", raisePromise, "s.promised = max(s.promised, m.Ballot)\n"),
	variant("reports its promise as the accepted ballot", report, "p.Ballot = m.Ballot - 1\n"+report),
	variant("omits chosen slots from its promise", "p.Ballot != 0 {\n"+report, "p.Ballot != 0 && !s.isChosen(slot) {\n"+report),
	variant("stops its report at the first gap", report+"		}\n", report+"} else {\nbreak\n}\n"),
	variant("keeps the old ballot for the same value", store,
		"if old := &s.at(p.Slot).accepted; old.Ballot == 0 || string(old.Value.Command) != string(p.Value.Command) {\n*old = p\n}\nslots = append(slots, p.Slot)\n"),
	variant("doesn't save a promise", "		s.promised = m.Ballot\n		s.save()\n", "s.promised = m.Ballot\n"),
	variant("doesn't save a proposal that replaces another", store, "if s.at(p.Slot).accepted.Ballot == 0 {\ns.save(p)\n}\n"+store, saveAccepted, "s.save()\n"),
	variant("doesn't save a higher ballot for the same value", store,
		"if old := s.at(p.Slot).accepted; old.Ballot == 0 || string(old.Value.Command) != string(p.Value.Command) {\ns.save(p)\n}\n"+store, saveAccepted, "s.save()\n"),
	variant("saves only the first proposal of a batch", saveAccepted, "s.save(m.Proposals[0])\n"),
	variant("saves its old promise with a proposal", raisePromise, "", saveAccepted, saveAccepted+raisePromise),
	variant("sends its promise before it is durable", "s.Send(from, Promise{", "s.Env.Send(from, Promise{"),
	variant("acknowledges a proposal before it is durable", "s.Send(from, Accepted{", "s.Env.Send(from, Accepted{"),
	variant("loads the first proposal of each slot", "			s.at(p.Slot).accepted = p\n		}\n	}\n	s.highest", "if s.at(p.Slot).accepted.Ballot == 0 {\ns.at(p.Slot).accepted = p\n}\n}\n}\ns.highest"),
	variant("reuses a ballot after a restart", "s.maxRound = d.Number()", "d.Number()"),
	variant("uses the same ballots as other servers", "s.maxRound, s.ID())", "s.maxRound, 1)"),
	variant("keeps its open proposals for its next ballot", "	s.open = make(map[uint64]tally)\n", "old := s.open\ns.open = make(map[uint64]tally)\n",
		"		s.assign(s.reported[s.next].Value)\n", "p := s.assign(s.reported[s.next].Value)\nmaps.Copy(s.open[p.Slot].acceptors, old[p.Slot].acceptors)\n"),
	variant("learns any accepted value from a heartbeat", askCatchUp, learnFromHeartbeat+"!= 0"+learnAccepted),
	variant("learns from the heartbeat of a leader that has learned elsewhere", askCatchUp, learnFromHeartbeat+"== m.Ballot"+learnAccepted),
	variant("sends accepted values to a lagging server", "		chosen = append(chosen, s.at(slot).chosen)\n",
		"p := s.at(slot).accepted\nif p.Ballot == 0 {\np = s.at(slot).chosen\n}\nchosen = append(chosen, p)\n"),
	variant("adopts a late promise as the leader", "func (s *Server) receivePromise(from node.ID, m Promise) {\n	if s.role != node.CandidateRole", "func (s *Server) receivePromise(from node.ID, m Promise) {\n	if s.role == node.FollowerRole"),
	variant("raises its ballot after a rejection without phase 1", "		s.observe(m.Promised)\n", "if s.role == node.LeaderRole && m.Promised > s.highest {\ns.ballot = newBallot(m.Promised.round()+1, s.ID())\ns.highest = s.ballot\n}\ns.observe(m.Promised)\n"),
	variant("leaves gaps unfilled", "		s.assign(s.reported[s.next].Value)\n", "if p := s.reported[s.next]; p.Ballot != 0 {\ns.assign(p.Value)\n} else {\ns.next++\n}\n"),
	variant("never catches up", "		s.Send(from, CatchUp{First: s.applied + 1})\n", ""),
}

// styles are correct variants that store their state in other ways.
var styles = []textbook.Variant{
	variant("learners keep the ballot that they had accepted", "		s.at(p.Slot).chosen = p\n",
		"if old := s.at(p.Slot).accepted; old.Ballot != 0 {\np.Ballot = old.Ballot\n}\ns.at(p.Slot).chosen = p\n"),
	variant("learners use an infinite ballot", "		s.at(p.Slot).chosen = p\n", "p.Ballot = 1 << 60\ns.at(p.Slot).chosen = p\n"),
	variant("the first ballot skips phase 1", "	s.highest = s.promised\n",
		"s.highest = s.promised\nif s.promised == 0 && s.ID() == 1 {\ns.ballot = newBallot(0, 1)\ns.highest = s.ballot\ns.promised = s.ballot\ns.save()\ns.lead()\n}\n"),
	variant("candidates merge promises into their logs", "			s.reported[p.Slot] = p\n",
		"s.reported[p.Slot] = p\nif p.Ballot > s.at(p.Slot).accepted.Ballot {\ns.at(p.Slot).accepted = p\n}\n"),
	// The other servers' promises can elect a leader before its own acceptor has promised the
	// ballot.
	variant("the leader counts itself before its disk has synced", "		s.broadcast(Accept{Ballot: s.ballot, Proposals: []Proposal{s.assign(request)}})\n",
		"p := s.assign(request)\nif s.promised == s.ballot {\ns.at(p.Slot).accepted = p\ns.save(p)\ns.open[p.Slot].acceptors[s.ID()] = true\n}\n"+
			"s.broadcast(Accept{Ballot: s.ballot, Proposals: []Proposal{p}})\n"),
}
