package raft

import (
	"strings"

	"quorumlab/docs/exercises/grading/cluster"
	"quorumlab/node"
)

// checks says what a stage checks beside elections.
type checks struct{ log, disk, reads bool }

// placed is an entry at an index.
type placed struct{ index, term uint64 }

// logged is what was seen of an entry: its text, and the term of the entry before it.
type logged struct {
	text   string
	before uint64
}

// committed is a committed entry, and the term of the server that committed it first. It
// has no term if no server has shown it.
type committed struct {
	node.LogEntry
	in uint64
}

// checker checks the rules of a run.
type checker struct {
	checks
	leaders   map[uint64]string // by term
	entries   map[placed]logged
	committed []committed // by index, from 1 on
	// logs has the entries of each server, from index 1 on. Those that a snapshot includes are
	// what others have committed there.
	logs map[node.ID][]node.LogEntry
}

func judge(c checks) func() cluster.Judge {
	return func() cluster.Judge {
		return &checker{checks: c, leaders: make(map[uint64]string), entries: make(map[placed]logged), logs: make(map[node.ID][]node.LogEntry)}
	}
}

// Check implements cluster.Judge.
func (c *checker) Check(s *cluster.Server) error {
	now, before := s.Now, s.Before
	if now.Term < before.Term {
		return cluster.Broken(termsNeverGoBack, "%s went back from term %d to term %d", s.Name, before.Term, now.Term)
	}
	if s.Elected {
		if other := c.leaders[now.Term]; other != "" && other != s.Name {
			return cluster.Broken(electionSafety, "%s and %s are both leader of term %d", other, s.Name, now.Term)
		}
		c.leaders[now.Term] = s.Name
	}
	if !c.log {
		return nil
	}
	if err := c.checkLog(s); err != nil {
		return err
	}
	if !s.Elected {
		return nil
	}
	for i, e := range c.committed {
		if index := uint64(i + 1); e.Term != 0 && now.Term > e.in && index >= now.First && (index > now.Last || c.logs[s.ID][i] != e.LogEntry) {
			return cluster.Broken(leaderCompleteness, "%s is leader of term %d, but its log lacks entry %d (%s of term %d), which was committed", s.Name, now.Term, index, cluster.TextOf(e.LogEntry), e.Term)
		}
	}
	return nil
}

// checkLog compares the log with that of the last call, and new entries with those of
// other servers.
func (c *checker) checkLog(s *cluster.Server) error {
	now, before, name, log := s.Now, s.Before, s.Name, c.logs[s.ID]
	h := s.Handler.(node.LogReporter)
	defer func() { c.logs[s.ID] = log }()
	if now.Committed > now.Last || now.Applied > now.Committed {
		return cluster.Broken(cluster.StateMachineSafety, "%s has lastApplied %d, commitIndex %d, and a log up to %d", name, now.Applied, now.Committed, now.Last)
	}
	// Entries that were there stay as they were, unless the end of the log changed too.
	same := uint64(len(log))
	for same > 0 && (same > now.Last || same >= now.First && h.LogEntry(same) != log[same-1]) {
		same--
	}
	if leads := before.Role == node.LeaderRole && now.Role == node.LeaderRole && before.Term == now.Term; leads && same < uint64(len(log)) {
		return cluster.Broken(leaderAppendOnly, "%s, the leader of term %d, has changed or removed entry %d of its own log", name, now.Term, same+1)
	}
	if same < before.Committed && same+1 >= now.First {
		return cluster.Broken(cluster.StateMachineSafety, "%s has changed or removed entry %d, which it had committed", name, same+1)
	}
	log = log[:same]
	if err := c.checkSnapshot(s); err != nil {
		return err
	}
	for index := same + 1; index <= now.Last; index++ {
		if index < now.First { // a snapshot covers it
			e := node.LogEntry{}
			if index <= uint64(len(c.committed)) {
				e = c.committed[index-1].LogEntry
			}
			log = append(log, e)
			continue
		}
		e := h.LogEntry(index)
		if c.reads && e.Text != "" && !strings.Contains(e.Text, "=") {
			return cluster.Broken(readsStayOut, "entry %d in the log of %s is a read of %s", index, name, e.Text)
		}
		log = append(log, e)
		seen := logged{text: e.Text}
		if index > now.First {
			seen.before = log[index-2].Term
		} else {
			seen.before = h.LogEntry(index - 1).Term // that of the snapshot
		}
		at := placed{index, e.Term}
		old, known := c.entries[at]
		if !known {
			c.entries[at] = seen
			continue
		}
		if old.text != seen.text {
			return cluster.Broken(logMatching, "entry %d of term %d is %s in the log of %s, and was %s in another", index, e.Term, cluster.TextOf(e), name, cluster.TextOf(node.LogEntry{Text: old.text}))
		}
		if old.before != seen.before && index > now.First && old.before != 0 {
			return cluster.Broken(logMatching, "before entry %d of term %d, the log of %s has an entry of term %d, and another log has one of term %d", index, e.Term, name, seen.before, old.before)
		}
	}
	for uint64(len(c.committed)) < now.Committed {
		c.committed = append(c.committed, committed{})
	}
	for index := max(now.First, before.Committed+1); index <= now.Committed; index++ {
		e, other := log[index-1], c.committed[index-1]
		if other.Term == 0 {
			c.committed[index-1] = committed{e, now.Term}
		} else if other.LogEntry != e {
			return cluster.Broken(cluster.StateMachineSafety, "%s commits entry %d as %s of term %d, but another server has already committed %s of term %d there", name, index, cluster.TextOf(e), e.Term, cluster.TextOf(other.LogEntry), other.Term)
		}
	}
	return nil
}

// checkSnapshot checks that the entry after a new snapshot belongs behind it (Figure 13, rules 6 and 7).
func (c *checker) checkSnapshot(s *cluster.Server) error {
	first := s.Now.First
	if first <= s.Before.First || first > s.Now.Last {
		return nil
	}
	h := s.Handler.(node.LogReporter)
	included, next := h.LogEntry(first-1).Term, h.LogEntry(first).Term
	before := c.entries[placed{first, next}].before
	if before == 0 || included == 0 || before == included {
		return nil
	}
	return cluster.Broken(logMatching, "before entry %d of term %d, %s has a snapshot that ends with term %d, and another log has an entry of term %d", first, next, s.Name, included, before)
}

// CheckEnd implements cluster.Judge.
func (c *checker) CheckEnd([]*cluster.Server) error { return nil }
