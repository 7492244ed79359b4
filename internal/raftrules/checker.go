package raftrules

import (
	"cmp"
	"fmt"
	"strings"

	"quorumlab/node"
)

// Config says what a Checker checks.
type Config struct {
	Rules Rules
	// Members is the number of voting servers, from S1 on. Only Majorities and SeesMessages need it.
	Members int
	// SeesMessages promises a call of Sent for each message. OneVote needs that, and so does
	// TermsNeverGoBack in a restart.
	SeesMessages bool
	// Complete promises that Status and LogEntry set all their fields. A zero is then never taken for a gap.
	Complete bool
	// Describe returns the command of an entry in a few words, or nothing.
	Describe func(node.LogEntry) string
}

// Checker checks one run.
type Checker struct {
	config  Config
	servers []*server // from S1 on
	leaders map[uint64]node.ID
	votes   map[voteKey]node.ID

	entries   []*entry // by index, from 1 on: the entries that any log has had there
	committed []commit // by index, from 1 on
	announced uint64   // the highest commit index of a server that has sent a message since

	messageTypes []messageType
	reported     reported
	violations   []Violation // of the current step
}

// server is what a server has shown last. That stays while it is down.
type server struct {
	id     node.ID
	status node.Status      // First is at least 1, and Last at least First-1
	reader node.LogReporter // nil from a start until the first Check
	log    []*entry         // by index, from 1 on; nil where a snapshot has always hidden the entry
	// committed is the highest index that it has committed, applied or put into a snapshot since its start.
	// Status.Committed may fall: Figure 2 allows that if a message is old.
	committed uint64
	sentTerm  uint64 // the highest term that it has sent
	outbox    []sent // in the current step
	starting  bool
}

// step is a call of a server's handler.
type step struct {
	*server
	before    node.Status // zero after a start
	restarted bool
}

// keepsLeading reports whether the server has led the same term before and after the step.
func (s *step) keepsLeading() bool {
	return s.before.Role == node.LeaderRole && s.status.Role == node.LeaderRole && s.before.Term == s.status.Term
}

// New returns a checker for one run.
func New(config Config) *Checker {
	c := &Checker{config: config, leaders: make(map[uint64]node.ID), votes: make(map[voteKey]node.ID)}
	if config.Members > 0 {
		c.server(node.ID(config.Members))
	}
	return c
}

func (c *Checker) server(id node.ID) *server {
	for len(c.servers) < int(id) {
		c.servers = append(c.servers, &server{id: node.ID(len(c.servers) + 1), status: node.Status{First: 1}})
	}
	return c.servers[id-1]
}

// Starting is called before a server starts or restarts.
func (c *Checker) Starting(id node.ID) {
	s := c.server(id)
	s.reader = nil
	s.starting = true
}

// Exited is called instead of Check after a call in which the server's process has ended. Its state may be
// half changed then, but the messages that it has sent before still leave.
func (c *Checker) Exited(id node.ID) []Violation {
	s := c.server(id)
	s.reader = nil
	c.violations = nil
	c.readOutbox(s, false)
	return c.violations
}

// Check is called after each call of a server's handler. It returns what the call has broken, the
// most telling violation first.
func (c *Checker) Check(id node.ID, h node.Handler) []Violation {
	reporter, ok := h.(node.StatusReporter)
	if !ok {
		c.reported.setMissing("%T has no method Status. Add Status() node.Status", h)
		return nil
	}
	return c.CheckStatus(id, h, reporter.Status())
}

// CheckStatus is Check for a caller that already has the server's status.
func (c *Checker) CheckStatus(id node.ID, h node.Handler, status node.Status) []Violation {
	s := &step{server: c.server(id)}
	if !c.canRead(s.server, h, status) {
		s.outbox = s.outbox[:0]
		return nil
	}
	c.violations = nil
	s.restarted = s.starting
	if !s.restarted {
		s.before = s.status
	}
	s.starting = false
	s.status = status
	s.status.First = max(status.First, 1)
	s.status.Last = max(status.Last, s.status.First-1)

	c.checkTerm(s, h)
	elected := status.Role == node.LeaderRole && !s.keepsLeading()
	if elected {
		c.checkElection(s)
	}
	if c.config.Rules&logRules != 0 {
		c.checkLog(s, elected)
	}
	if len(s.outbox) > 0 || !c.config.SeesMessages {
		c.announced = max(c.announced, s.committed)
	}
	c.readOutbox(s.server, true)
	return c.violations
}

// CheckAll is called at the end of a run. It reads all logs once more, because a step reads only the
// entries that a Raft is likely to change.
func (c *Checker) CheckAll() []Violation {
	c.violations = nil
	for _, s := range c.servers {
		if s.reader != nil && c.reported.missing == nil {
			last := &step{server: s, before: s.status}
			c.checkChanges(last, s.firstDifference(s.status.First, s.status.Last)-1)
		}
	}
	return c.violations
}

// isAlone reports whether a server is a majority by itself.
func (c *Checker) isAlone(s *server) bool { return c.config.Members == 1 || len(s.status.Members) == 1 }

// violate records a violation, if the rule is checked.
func (c *Checker) violate(rule Rules, a advice, format string, details ...any) {
	if c.config.Rules&rule == 0 {
		return
	}
	var words []any
	for _, detail := range details {
		words = append(words, c.formatDetail(detail))
	}
	c.violations = append(c.violations, Violation{Rule: rule, Fact: fmt.Sprintf(format, words...), advice: a})
}

// formatDetail returns the names of servers and entries, and other details as they are.
func (c *Checker) formatDetail(detail any) any {
	switch d := detail.(type) {
	case node.ID:
		return fmt.Sprintf("S%d", d)
	case []node.ID:
		var names []string
		for _, id := range d {
			names = append(names, fmt.Sprintf("S%d", id))
		}
		if last := len(names) - 1; last > 0 {
			return strings.Join(names[:last], ", ") + " and " + names[last]
		}
		return cmp.Or(strings.Join(names, ""), "no server")
	case *entry:
		if command := c.config.Describe(d.LogEntry); command != "" {
			return fmt.Sprintf("%s, term %d", command, d.Term)
		}
		return fmt.Sprintf("term %d", d.Term)
	}
	return detail
}
