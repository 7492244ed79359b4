package paxosrules

import (
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/blame"
	"quorumlab/node"
)

// readLearned checks the slots that a server has applied or compacted during a step.
func (c *Checker) readLearned(s *step) {
	for number := s.applied + 1; number <= s.upTo; number++ {
		sl := c.slot(number)
		if number < s.status.First {
			c.checkCompacted(s, sl)
		} else {
			c.checkLearned(s, sl, s.log[number-1].proposal)
		}
		if !slices.Contains(sl.learners, s.id) {
			sl.learners = append(sl.learners, s.id)
		}
	}
	s.applied = s.upTo
}

// checkLearned checks that p, which a server has just applied, has the chosen value.
func (c *Checker) checkLearned(s *step, sl *slot, p proposal) {
	if sl.learned != nil {
		if sl.learned.value() != p.value() {
			c.violate(SingleValue, s.learnerAdvice(), "%s treats %s as chosen in %s, but %s", s.id, c.describeContent(p), sl, c.describeDecision(sl))
		}
		return
	}
	if c.checks(ChosenByMajority) && !c.mayBeChosen(sl, p.value()) {
		c.violate(ChosenByMajority, advice{}, "%s treats %s as chosen in %s, but %s", s.id, c.describeContent(p), sl, c.describeSupport(sl, p.value()))
	}
	sl.learned = &p
}

// learnerAdvice selects the explanation to show when a server applies a value other than the chosen
// one.
func (s *step) learnerAdvice() advice {
	if s.status.Role == node.LeaderRole {
		return advice{}
	}
	return learnValue
}

// checkCompacted checks a slot that a server has compacted before we saw it apply the value.
func (c *Checker) checkCompacted(s *step, sl *slot) {
	switch {
	case sl.learned != nil || sl.hidden:
	case sl.chosen != nil:
		sl.learned = sl.chosen
	default:
		sl.hidden = true
		completes := func(a *acceptance) bool { return c.mayHaveMajority(sl, a.value(), s.id) }
		if c.config.Members > 1 && sl.find(completes) == nil {
			c.violate(ChosenByMajority, advice{}, "%s includes %s in its snapshot, but no majority has accepted a value there in the same ballot", s.id, sl)
		}
	}
}

// checkApplied checks that a server's applied slots still contain the values that it applied.
func (c *Checker) checkApplied(s *server) {
	for number := s.status.First; number <= min(s.applied, s.status.Last); number++ {
		if old, p := s.log[number-1].proposal, s.read(number); p.value() != old.value() {
			c.violate(SingleValue, advice{}, "%s has applied %s in %s, but now stores %s there", s.id, old, c.slot(number), c.describeContent(p))
		}
	}
}

// describeContent describes a slot's value, and its ballot if it has one.
func (c *Checker) describeContent(p proposal) string {
	switch {
	case p.ballot() != 0:
		return fmt.Sprintf("%s (%s)", c.formatDetail(p), c.formatDetail(p.ballot()))
	case p.value() == "" && p.Name == "":
		return "an empty entry"
	}
	return fmt.Sprint(c.formatDetail(p))
}

// describeDecision describes the evidence that a slot's learned value is chosen.
func (c *Checker) describeDecision(sl *slot) blame.Argument {
	if chosen := sl.chosen; chosen != nil && chosen.value() == sl.learned.value() {
		acceptors := sl.appendAcceptors(nil, *chosen)
		text := fmt.Sprintf("%s chose %s there", c.formatDetail(acceptors), c.describeContent(*chosen))
		return blame.Argument{Value: text, Subject: blame.Servers(acceptors...)}
	}
	text := fmt.Sprintf("%s applied %s there", c.formatDetail(sl.learners), c.describeContent(*sl.learned))
	return blame.Argument{Value: text, Subject: blame.Servers(sl.learners...)}
}

// maxListedBallots is the maximum number of ballots that describeSupport lists.
const maxListedBallots = 3

// describeSupport lists the servers that have accepted a value in its most recent ballots, and the
// last server to have lost it.
func (c *Checker) describeSupport(sl *slot, value string) string {
	var ballots []ballot
	var clauses []string
	loss := ""
	for _, a := range sl.acceptances {
		switch {
		case a.value() != value || a.copied:
		case a.lost:
			loss = fmt.Sprintf("; %s has lost its acceptance of %s", c.formatDetail(a.server), c.formatDetail(a.ballot()))
		case !slices.Contains(ballots, a.ballot()):
			ballots = append(ballots, a.ballot())
			clauses = append(clauses, fmt.Sprintf("by %s with %s", c.formatDetail(sl.appendAcceptors(nil, a.proposal)), c.formatDetail(a.ballot())))
		}
	}
	if len(clauses) == 0 {
		return "no server has accepted that value" + loss
	}
	if omitted := len(clauses) - maxListedBallots; omitted > 0 {
		clauses = append(clauses[omitted:], "by minorities with earlier ballots")
	}
	return fmt.Sprintf("in a cluster of %d, that value has been accepted only %s%s", c.config.Members, strings.Join(clauses, ", and "), loss)
}
