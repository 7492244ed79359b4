package raft

import (
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Checks of configurations and snapshots.

// checkConfiguration: "a server always uses the latest configuration in its log,
// regardless of whether the entry is committed" (§6). So it uses none that has been
// removed from its log.
func (rec *recorded) checkConfiguration(s *Server) error {
	index := s.configuration().index
	switch {
	case index > rec.last():
		return violation(configurationInLog, "server %d uses the configuration at index %d, though its log ends at %d",
			rec.id, index, rec.last())
	case rec.configured() > max(index, s.snapshot.index), index > rec.base && index != rec.configured():
		return violation(configurationInLog, "server %d uses the configuration at index %d, though the newest in its log is at %d",
			rec.id, index, rec.configured())
	case s.change != nil && len(s.change.learners) == 0 && s.configuration().change != s.change.request.ID:
		// The change would end together with another one, and its administrator would
		// be told that it succeeded.
		return violation(configurationChange, "server %d has membership change %d under way, which has no learners and is not in the log",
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
	rec.configurations = slices.DeleteFunc(rec.configurations, func(c configured) bool { return c.index <= rec.base || c.index > rec.last() })
}

// checkChange: a leader changes the configuration only after the previous one is
// committed (dissertation §4.1), and also an entry of its own term. Otherwise, two
// majorities could exist without a common server, and applied entries could be
// overwritten (Ongaro, raft-dev, 2015).
func (rec *recorded) checkChange(s *Server, i Index) error {
	leads := s.role == Leader || rec.role == Leader && rec.term == s.currentTerm // a leader may have stepped down in the same event
	if rec.server != s || !leads {
		return nil // the entry is from its disk, or from the leader
	}
	if s.log.term(s.commitIndex) != s.currentTerm {
		return violation(stateMachineSafety, "server %d changes the configuration at index %d before an entry of its term %d is committed",
			rec.id, i, s.currentTerm)
	}
	if before := rec.configured(); before > s.commitIndex {
		return violation(configurationChange, "server %d changes the configuration at index %d before the one at index %d is committed",
			rec.id, i, before)
	}
	return nil
}

// checkStep: a configuration differs from the previous one in at most one server
// (dissertation §4.1), or there is a joint configuration between them (§4.3).
func (rec *recorded) checkStep(i Index, next *Configuration) error {
	if rec.configured() == 0 {
		return nil // it is the first one, or the previous one is only in a snapshot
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
		return violation(configurationChange, "server %d: configuration %v at index %d after %v", rec.id, next, i, before)
	}
	return nil
}

// checkAlone: of two leaders, only the newer one can commit anything. The majority that
// elected it no longer accepts entries from the older one.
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
			return violation(oneLeaderCommits, "servers %d and %d are leaders of terms %d and %d, each with a majority that follows it",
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

// checkSnapshot: a snapshot holds exactly the committed entries up to its index. All
// servers have the same state there.
func (inv *Invariants) checkSnapshot(h *recorded, s *Server, restarted bool) error {
	if err := h.checkSaved(s, restarted); err != nil {
		return err
	}
	snap := &s.snapshot
	if snap.index == 0 || snap.index == h.snapshot && !restarted {
		return nil
	}
	h.snapshot = snap.index
	if snap.index > inv.lastCommitted() || snap.hash != inv.commitment(snap.index).hash {
		return violation(snapshotSafety, "server %d: its snapshot at index %d does not hold the committed entries", h.id, snap.index)
	}
	if of := inv.commitment(snap.index).of; snap.term != of {
		return violation(logMatching, "server %d: its snapshot ends in an entry of term %d at index %d, where one of term %d was committed",
			h.id, snap.term, snap.index, of)
	}
	if err := inv.checkMembers(h, snap); err != nil {
		return err
	}
	if s.config.SnapshotFileBytes > 0 {
		return nil // only the server may read its disk
	}
	hash := rsm.HashBytes(0, snap.state.Whole())
	if known, found := inv.states[snap.index]; found && known != hash {
		return violation(snapshotSafety, "server %d: the state in its snapshot at index %d differs from another server's", h.id, snap.index)
	}
	inv.states[snap.index] = hash
	return nil
}

// checkMembers: a snapshot carries "the latest configuration in the log as of last
// included index" (§7).
func (inv *Invariants) checkMembers(h *recorded, snap *snapshot) error {
	index := Index(0)
	for _, c := range inv.members {
		if c.index <= snap.index {
			index = c.index
		}
	}
	if snap.configuration.index != index {
		return violation(snapshotSafety, "server %d: its snapshot at index %d holds the configuration of index %d, not that of %d",
			h.id, snap.index, snap.configuration.index, index)
	}
	return nil
}
