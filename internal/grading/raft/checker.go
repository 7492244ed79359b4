package raft

import (
	"strings"

	"quorumlab/internal/checkers/raftrules"
	"quorumlab/internal/grading/cluster"
	"quorumlab/node"
)

// checks specifies which features a stage checks in addition to leader election.
type checks struct{ log, disk, reads bool }

// rules returns the rules whose violation costs points, which are the properties that the paper
// guarantees. Other rules, such as persisting a term before sending it, can sometimes be violated
// safely, so the per-step checks only warn about them.
func (c checks) rules() raftrules.Rules {
	if !c.log {
		return raftrules.ElectionSafety | raftrules.TermsNeverGoBack
	}
	return raftrules.Figure3 | raftrules.TermsNeverGoBack | raftrules.CommittedNeverChange
}

// checker checks Raft's invariants during one run.
type checker struct {
	checks
	paper *raftrules.Checker
}

func newJudge(c checks) func() cluster.Judge {
	return func() cluster.Judge {
		paper := raftrules.New(raftrules.Config{Rules: c.rules(), Complete: true, Describe: cluster.TextOf})
		return &checker{checks: c, paper: paper}
	}
}

// Check implements cluster.Judge.
func (c *checker) Check(s *cluster.Server) error {
	if s.Started {
		c.paper.Starting(s.ID)
	}
	if now := s.Now; c.log && now.Applied > now.Committed {
		return cluster.Broken(cluster.StateMachineSafety, "%s has applied an uncommitted entry: lastApplied=%d, commitIndex=%d, last log index %d", s.Name, now.Applied, now.Committed, now.Last)
	}
	if violations := c.paper.CheckStatus(s.ID, s.Handler, s.Now); len(violations) > 0 {
		return toError(violations[0])
	}
	if !c.log {
		return nil
	}
	if err := c.checkSnapshot(s); err != nil {
		return err
	}
	return c.checkReads(s)
}

// toError converts v to a grading error. It omits the statement of the rule, because the failure
// report quotes the rule separately.
func toError(v raftrules.Violation) error {
	if v.Rule == raftrules.CommittedNeverChange {
		return cluster.Broken(cluster.StateMachineSafety, "%s", v.Fact)
	}
	return cluster.Broken(v.Name(), "%s", v.Fact)
}

// checkReads checks that none of the entries that the server has just appended is a read.
func (c *checker) checkReads(s *cluster.Server) error {
	if !c.reads {
		return nil
	}
	log := s.Handler.(node.LogReporter)
	for index := max(s.Before.Last+1, s.Now.First); index <= s.Now.Last; index++ {
		if text := log.LogEntry(index).Text; text != "" && !strings.Contains(text, "=") {
			return cluster.Broken(readsStayOut, "entry %d in %s's log is a read of %s", index, s.Name, text)
		}
	}
	return nil
}

// checkSnapshot checks that the last included term of a new snapshot is consistent with the log
// entry that follows the snapshot (Figure 13, rules 6 and 7).
func (c *checker) checkSnapshot(s *cluster.Server) error {
	first := s.Now.First
	if first <= s.Before.First || first > s.Now.Last {
		return nil
	}
	log := s.Handler.(node.LogReporter)
	included, next := log.LogEntry(first-1).Term, log.LogEntry(first).Term
	before := c.paper.TermBefore(first, next)
	if before == 0 || included == 0 || before == included {
		return nil
	}
	return cluster.Broken(logMatching, "entry %d (term %d) in %s's log follows a snapshot with lastIncludedTerm=%d, but in another log the same entry follows an entry from term %d", first, next, s.Name, included, before)
}

// CheckEnd implements cluster.Judge.
func (c *checker) CheckEnd([]*cluster.Server) error { return nil }
