package raftrules

import (
	"fmt"

	"quorumlab/internal/checkers/paperrules"
	"quorumlab/internal/text/blame"
	"quorumlab/node"
)

// Config specifies which rules a Checker checks and what information is available to it.
type Config struct {
	Rules Rules
	// Members is the number of voting servers, whose IDs start at 1. It is required only for the
	// Majorities rules and with SeesMessages.
	Members int
	// SeesMessages indicates that the caller calls Sent for every message. This is required to
	// check OneVote, and to check TermsNeverGoBack across a restart.
	SeesMessages bool
	// Complete indicates that the servers' Status and LogEntry methods set all fields, so that a
	// zero value is never reported as missing information. The caller must then validate the log
	// indexes with paperrules.Indexes.
	Complete bool
	// Describe returns a short description of an entry's command, or "" if there is none.
	Describe func(node.LogEntry) string
}

// Checker checks a single run of a Raft implementation.
type Checker struct {
	config  Config
	servers []*server // indexed by server ID minus 1
	leaders map[uint64]node.ID
	votes   map[voteKey]node.ID

	entries   []*entry // entries[i] lists every entry that any log has had at index i+1
	committed []commit // committed[i] is the committed entry at index i+1
	announced uint64   // highest commit index that any server had when it sent a message, so that others may know of it

	messageTypes []messageType
	reported     reported
	violations   []Violation // violations found in the current step
}

// server holds the state that a server most recently reported. The state is kept while the server
// is down.
type server struct {
	id     node.ID
	status node.Status      // normalised so that First >= 1 and Last >= First-1
	reader node.LogReporter // nil between a restart and the next Check
	log    []*entry         // log[i] is the entry at index i+1, or nil if it was only ever seen in a snapshot
	// committed is the highest index that the server has committed, applied or included in a
	// snapshot since it last started. Status.Committed may decrease, which Figure 2 allows when an
	// old message arrives.
	committed uint64
	sentTerm  uint64 // highest term in any message that the server has sent
	outbox    []sent // messages sent in the current step
	starting  bool
}

// step describes a single call to a server's handler.
type step struct {
	*server
	before    node.Status // status before the call; zero after a restart
	restarted bool
}

// keepsLeading reports whether the server was leader of the same term both before and after the
// handler call.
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

// Starting must be called before a server starts or restarts.
func (c *Checker) Starting(id node.ID) {
	s := c.server(id)
	s.reader = nil
	s.starting = true
}

// Exited must be called instead of Check if the server's process exited during a handler call. The
// server's state may then be only partly updated, so Exited checks only the messages that were sent
// before the exit, which are still delivered.
func (c *Checker) Exited(id node.ID) []Violation {
	s := c.server(id)
	s.reader = nil
	c.violations = nil
	c.readOutbox(s, false)
	return c.violations
}

// Check must be called after every call to a server's handler. It returns the violations that the
// call caused, with the most informative first.
func (c *Checker) Check(id node.ID, h node.Handler) []Violation {
	status, ok := c.reported.StatusOf(h)
	if !ok {
		return nil
	}
	return c.CheckStatus(id, h, status)
}

// CheckStatus is like Check, but takes the server's status as an argument.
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

// CheckAll must be called at the end of a run. It rereads all logs in full, because Check reads
// only the entries that a Raft implementation is likely to change.
func (c *Checker) CheckAll() []Violation {
	c.violations = nil
	for _, s := range c.servers {
		if s.reader != nil && c.reported.Missing == nil {
			last := &step{server: s, before: s.status}
			c.checkChanges(last, s.firstDifference(s.status.First, s.status.Last)-1)
		}
	}
	return c.violations
}

// isAlone reports whether a server is a majority by itself.
func (c *Checker) isAlone(s *server) bool { return c.config.Members == 1 || len(s.status.Members) == 1 }

// violate records a violation of rule, unless that rule is disabled.
func (c *Checker) violate(rule Rules, a advice, format string, details ...any) {
	if c.config.Rules&rule == 0 {
		return
	}
	fact := paperrules.Sprintf(c.formatDetail, format, details...)
	c.violations = append(c.violations, Violation{Rule: rule, Fact: fact, Subject: c.subjectOf(details), advice: a})
}

// subjectOf returns the servers and log indexes among the details of a violation.
func (c *Checker) subjectOf(details []any) blame.Subject {
	subject := paperrules.SubjectOf(details...)
	var commands []string
	for _, detail := range details {
		if e, ok := detail.(*entry); ok {
			commands = append(commands, c.config.Describe(e.LogEntry))
		}
	}
	subject.SameCommand = len(commands) == 2 && commands[0] != "" && commands[0] == commands[1]
	return subject
}

// formatDetail formats a server ID, a list of IDs or a log entry for a violation message. It
// returns any other value unchanged.
func (c *Checker) formatDetail(detail any) any {
	e, ok := detail.(*entry)
	if !ok {
		return paperrules.FormatServers(detail)
	}
	if command := c.config.Describe(e.LogEntry); command != "" {
		return fmt.Sprintf("%s, term %d", command, e.Term)
	}
	return fmt.Sprintf("term %d", e.Term)
}
