package raft

import (
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// This file contains the invariant checks for configurations and snapshots.

// checkConfiguration checks that "a server always uses the latest configuration in its log,
// regardless of whether the entry is committed" (§6). In particular, the server must not use a
// configuration that has been truncated from its log.
func (rec *recorded) checkConfiguration(s *Server) error {
	index := s.configuration().index
	switch {
	case index > rec.last():
		return violation(configurationInLog, "server %d uses the configuration from index %d, but its last log index is %d",
			rec.id, index, rec.last())
	case rec.configured() > max(index, s.snapshot.index), index > rec.base && index != rec.configured():
		return violation(configurationInLog,
			"server %d uses the configuration from index %d, but the latest configuration in its log is at index %d",
			rec.id, index, rec.configured())
	case s.change != nil && len(s.change.learners) == 0 && s.configuration().change != s.change.request.ID:
		// The leader is tracking a membership change that is not the latest one in its log.
		// Committing that other change would complete this one, and the administrator would wrongly
		// be told that it had succeeded.
		return violation(configurationChange,
			"server %d is still tracking membership change %d, which is neither in its log nor waiting for learners",
			rec.id, s.change.request.ID)
	}
	return nil
}

// configured returns the index of the newest configuration in the log, or zero if there
// is none.
func (rec *recorded) configured() Index {
	if n := len(rec.configurations); n > 0 {
		return rec.configurations[n-1].index
	}
	return 0
}

// forgetConfigurations drops configurations that are no longer in the log.
func (rec *recorded) forgetConfigurations() {
	rec.configurations = slices.DeleteFunc(rec.configurations, func(c configured) bool {
		return c.index <= rec.base || c.index > rec.last()
	})
}

// checkChange checks that a leader appends a configuration only after committing both the previous
// configuration (dissertation §4.1) and an entry from its own term. Otherwise, two disjoint
// majorities could form and overwrite applied entries (Ongaro, raft-dev, 2015).
func (rec *recorded) checkChange(s *Server, i Index) error {
	// a leader may append the entry and step down in one handler call
	ledThisTerm := rec.role == Leader && rec.term == s.currentTerm
	leads := s.role == Leader || ledThisTerm
	if rec.server != s || !leads {
		return nil // the entry was read from disk or received from the leader
	}
	if s.log.term(s.commitIndex) != s.currentTerm {
		return violation(stateMachineSafety,
			"server %d appended a configuration at index %d before committing an entry from its current term %d",
			rec.id, i, s.currentTerm)
	}
	if before := rec.configured(); before > s.commitIndex {
		return violation(configurationChange,
			"server %d appended a configuration at index %d before the previous configuration at index %d was committed",
			rec.id, i, before)
	}
	return rec.checkNewMembers(s, i)
}

// checkNewMembers checks that a leader adds only servers that have acknowledged some of its log
// (dissertation §4.2.1). A server that is not running would otherwise enlarge the majority without
// contributing to it. checkMatch verifies the acknowledgements themselves.
func (rec *recorded) checkNewMembers(s *Server, i Index) error {
	if s.config.LearningRounds == 0 {
		return nil
	}
	for _, id := range s.log.at(i).Configuration.Voters {
		if rec.configuration.has(id) {
			continue
		}
		if p := s.peer(id); p == nil || p.matchIndex == 0 {
			return violation(newMembersRespond,
				"server %d appended a configuration at index %d that adds server %d, which has not responded",
				rec.id, i, id)
		}
	}
	return nil
}

// checkStep checks that consecutive configurations either differ by at most one server
// (dissertation §4.1) or are linked by a joint configuration (§4.3).
func (rec *recorded) checkStep(i Index, next *Configuration) error {
	if rec.configured() == 0 {
		return nil // there is no previous configuration in the log to compare with
	}
	before, ok := rec.configurations[len(rec.configurations)-1].Configuration, false
	switch {
	case before.Joint():
		ok = !next.Joint() && sameServers(next.Voters, before.Voters)
	case next.Joint():
		ok = sameServers(next.Old, before.Voters)
	default:
		ok = difference(next.Voters, before.Voters) <= 1
	}
	if !ok {
		return violation(configurationChange,
			"server %d has configuration %v at index %d, which is not a valid successor of %v",
			rec.id, next, i, before)
	}
	return nil
}

// checkAlone checks that, if two servers consider themselves leader, the one with the older term
// cannot commit. The majority that elected the newer leader must no longer accept entries from the
// older leader.
func (inv *Invariants) checkAlone(h *recorded, s *Server) error {
	for _, other := range inv.servers {
		if other == h || other.server == nil || other.server.role != Leader || other.role != Leader {
			continue
		}
		older, newer := other, h
		if other.term > s.currentTerm {
			older, newer = h, other
		}
		if inv.followed(older) {
			return violation(oneLeaderCommits,
				"servers %d and %d are the leaders of terms %d and %d, and a majority would still accept entries from the older leader",
				older.id, newer.id, older.server.currentTerm, newer.server.currentTerm)
		}
	}
	return nil
}

// followed reports whether a majority of a leader's configuration still accepts its
// entries.
func (inv *Invariants) followed(leader *recorded) bool {
	c := leader.server.Configuration()
	for _, group := range [][]node.ID{c.Voters, c.Old} {
		listeners := 0
		for _, other := range inv.servers {
			if other.server != nil && slices.Contains(group, other.id) && other.server.currentTerm <= leader.server.currentTerm {
				listeners++
			}
		}
		if len(group) > 0 && listeners < majority(len(group)) {
			return false
		}
	}
	return true
}

// checkSnapshot checks that a snapshot reflects exactly the committed entries up to its index, and
// that all snapshots at the same index contain the same state.
func (inv *Invariants) checkSnapshot(h *recorded, s *Server, restarted bool) error {
	if err := h.checkSaved(s, restarted); err != nil {
		return err
	}
	snap := &s.snapshot
	alreadyChecked := snap.index == h.snapshot && !restarted // a restart reloads the snapshot from disk
	if snap.index == 0 || alreadyChecked {
		return nil
	}
	h.snapshot = snap.index
	if snap.index > inv.lastCommitted() || snap.hash != inv.commitment(snap.index).hash {
		return violation(snapshotSafety, "server %d has a snapshot at index %d that does not match the committed entries", h.id, snap.index)
	}
	if of := inv.commitment(snap.index).of; snap.term != of {
		return violation(logMatching,
			"server %d has a snapshot with lastIncludedTerm=%d and lastIncludedIndex=%d, but the committed entry at that index is from term %d",
			h.id, snap.term, snap.index, of)
	}
	if err := inv.checkMembers(h, snap); err != nil {
		return err
	}
	if s.config.SnapshotFileBytes > 0 {
		return nil // the state is on disk, which only the server itself may read
	}
	hash := rsm.HashBytes(0, snap.state.Whole())
	if known, found := inv.states[snap.index]; found && known != hash {
		return violation(snapshotSafety,
			"server %d has a snapshot at index %d whose state differs from another server's snapshot at that index",
			h.id, snap.index)
	}
	inv.states[snap.index] = hash
	return nil
}

// checkMembers checks that a snapshot contains "the latest configuration in the log as of last
// included index" (§7).
func (inv *Invariants) checkMembers(h *recorded, snap *snapshot) error {
	index := Index(0)
	for _, c := range inv.members {
		if c.index <= snap.index {
			index = c.index
		}
	}
	if snap.configuration.index != index {
		return violation(snapshotSafety,
			"server %d has a snapshot at index %d that contains the configuration from index %d instead of index %d",
			h.id, snap.index, snap.configuration.index, index)
	}
	return nil
}
