package paxos

import (
	"quorumlab/internal/checkers/paxosrules"
	"quorumlab/internal/grading/cluster"
)

// guarantees is the set of rules whose violation costs points. The rules about promises can
// sometimes be violated safely, so the per-step checks only warn about them.
const guarantees = paxosrules.OneLeader | paxosrules.OneValuePerBallot | paxosrules.ChosenStays | paxosrules.ChosenByMajority | paxosrules.SingleValue

// checker checks the Paxos invariants during one run.
type checker struct {
	paper      *paxosrules.Checker // nil until a server has reported the cluster size
	hasLearned bool
}

func newChecker() cluster.Judge { return &checker{} }

// Check implements cluster.Judge.
func (c *checker) Check(s *cluster.Server) error {
	now := s.Now
	if c.paper == nil {
		c.paper = paxosrules.New(paxosrules.Config{Rules: guarantees, Members: max(len(now.Members), 1), Complete: true, Describe: cluster.TextOf, SlotName: "instance"})
	}
	if s.Started {
		c.paper.Starting(s.ID)
	}
	if now.Applied > now.Committed {
		return cluster.Broken(cluster.StateMachineSafety, "%s has applied instance %d, but has only learned the chosen values up to instance %d", s.Name, now.Applied, now.Committed)
	}
	c.hasLearned = c.hasLearned || now.Committed > 0
	now.Applied = now.Committed // in the first stage, servers learn values without applying them
	if violations := c.paper.CheckStatus(s.ID, s.Handler, now); len(violations) > 0 {
		// The failure report quotes the rule separately.
		return cluster.Broken(violations[0].Name(), "%s", violations[0].Fact)
	}
	return nil
}

// CheckEnd implements cluster.Judge.
func (c *checker) CheckEnd([]*cluster.Server) error {
	if !c.hasLearned {
		return cluster.Broken(valueIsChosen, "no server has learned a chosen value by the end of the run, long after the last fault")
	}
	return nil
}
