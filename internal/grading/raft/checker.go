package raft

import (
	"strings"

	"quorumlab/internal/grading/cluster"
	"quorumlab/internal/raftrules"
	"quorumlab/node"
)

// checks says what a stage checks beside elections.
type checks struct{ log, disk, reads bool }

// rules returns the rules that cost points: those that the paper guarantees. The others, such as that a server saves
// a term before it sends it, can be broken without harm. The checks of single steps warn of that.
func (c checks) rules() raftrules.Rules {
	if !c.log {
		return raftrules.ElectionSafety | raftrules.TermsNeverGoBack
	}
	return raftrules.Figure3 | raftrules.TermsNeverGoBack | raftrules.CommittedNeverChange
}

// checker checks the rules of a run.
type checker struct {
	checks
	paper   *raftrules.Checker
	started map[node.ID]node.Handler
}

func newJudge(c checks) func() cluster.Judge {
	return func() cluster.Judge {
		paper := raftrules.New(raftrules.Config{Rules: c.rules(), Complete: true, Describe: cluster.TextOf})
		return &checker{checks: c, paper: paper, started: make(map[node.ID]node.Handler)}
	}
}

// Check implements cluster.Judge.
func (c *checker) Check(s *cluster.Server) error {
	if c.started[s.ID] != s.Handler {
		c.started[s.ID] = s.Handler
		c.paper.Starting(s.ID)
	}
	if now := s.Now; c.log && now.Applied > now.Committed {
		return cluster.Broken(cluster.StateMachineSafety, "%s has lastApplied %d, commitIndex %d, and a log up to %d", s.Name, now.Applied, now.Committed, now.Last)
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

// toError leaves out what the paper demands, because the grader quotes that itself.
func toError(v raftrules.Violation) error {
	if v.Rule == raftrules.CommittedNeverChange {
		return cluster.Broken(cluster.StateMachineSafety, "%s", v.Fact)
	}
	return cluster.Broken(v.Name(), "%s", v.Fact)
}

// checkReads checks that the entries that a server has appended are no reads.
func (c *checker) checkReads(s *cluster.Server) error {
	if !c.reads {
		return nil
	}
	log := s.Handler.(node.LogReporter)
	for index := max(s.Before.Last+1, s.Now.First); index <= s.Now.Last; index++ {
		if text := log.LogEntry(index).Text; text != "" && !strings.Contains(text, "=") {
			return cluster.Broken(readsStayOut, "entry %d in the log of %s is a read of %s", index, s.Name, text)
		}
	}
	return nil
}

// checkSnapshot checks the term that a server keeps with a new snapshot, against the entry after it (Figure 13, rules 6 and 7).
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
	return cluster.Broken(logMatching, "before entry %d of term %d, %s has a snapshot that ends with term %d, and another log has an entry of term %d", first, next, s.Name, included, before)
}

// CheckEnd implements cluster.Judge.
func (c *checker) CheckEnd([]*cluster.Server) error { return nil }
