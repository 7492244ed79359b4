package paxosrules

import (
	"quorumlab/node"
)

// Config specifies which rules a Checker checks and how it words their violations.
type Config struct {
	// Rules is the set of rules to check. If it includes a rule about promises, the caller must
	// call Sent for every message.
	Rules Rules
	// Members is the number of acceptors, whose IDs start at 1.
	Members int
	// Complete indicates that the servers' Status and LogEntry methods set all fields, so that a
	// zero value is never reported as missing information. The caller must then validate the log
	// indexes with paperrules.Indexes.
	Complete bool
	// Describe returns a short description of an entry's command, or "" if there is none.
	Describe func(node.LogEntry) string
	// SlotName is the word for a log position. If empty, it defaults to "slot".
	SlotName string
}

// Checker checks a single run of a Paxos implementation.
type Checker struct {
	config  Config
	servers []*server // indexed by server ID minus 1
	slots   []*slot   // indexed by slot number minus 1
	leaders map[ballot]node.ID
	grants  map[node.Promise]*grant
	lowest  ballot            // lowest ballot that any server has promised or accepted
	names   map[ballot]string // the servers' own notation for each ballot

	reported   reported
	violations []Violation // violations found in the current step
}

// ballot is a proposal number. Zero means no ballot.
type ballot uint64

// server holds the state that a server most recently reported. The state is kept while the server
// is down.
type server struct {
	id       node.ID
	status   node.Status      // normalised so that First >= 1
	reader   node.LogReporter // nil between a restart and the next Check
	acceptor node.Acceptor    // nil if no enabled rule needs it
	log      []entry          // log[i] is the entry last seen in slot i+1, even if it has since been compacted
	applied  uint64           // highest slot applied or compacted since the server last started

	promised     ballot         // highest ballot in any promise for all slots that the server has sent
	slotPromises []node.Promise // highest promise sent for each single slot that is not yet decided
	outbox       []sentPromise  // promises sent in the current step
	sends        int            // number of messages sent to servers before the current step
	sending      int            // number of messages sent to servers in the current step

	starting bool
	// unseen is set if the process exited in a step in which it sent messages. Those messages may
	// acknowledge proposals that we will see only after the restart.
	unseen bool
}

// step describes a single call to a server's handler.
type step struct {
	*server
	before    node.Status // status before the call; zero after a restart
	restarted bool
	upTo      uint64 // highest slot applied or compacted after the call
}

// New returns a checker for one run.
func New(config Config) *Checker {
	c := &Checker{config: config, leaders: make(map[ballot]node.ID), grants: make(map[node.Promise]*grant), names: make(map[ballot]string)}
	c.server(node.ID(config.Members))
	return c
}

func (c *Checker) server(id node.ID) *server {
	for len(c.servers) < int(id) {
		c.servers = append(c.servers, &server{id: node.ID(len(c.servers) + 1)})
	}
	return c.servers[id-1]
}

func (c *Checker) checks(rules Rules) bool { return c.config.Rules&rules != 0 }

func (c *Checker) isMajority(count int) bool { return 2*count > c.config.Members }

// Starting must be called before a server starts or restarts.
func (c *Checker) Starting(id node.ID) {
	s := c.server(id)
	s.reader = nil
	s.starting = true
}

// Exited must be called instead of Check if the server's process exited during a handler call. The
// server's state may then be only partly updated, so Exited records only the messages that were
// sent before the exit, which are still delivered.
func (c *Checker) Exited(id node.ID) []Violation {
	s := c.server(id)
	s.reader = nil
	s.unseen = s.unseen || s.sending > 0
	c.readOutbox(s)
	return nil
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
//
// A server counts as having learned the slots up to status.Applied. Committed is not used, because
// a follower may know that a slot is chosen before it knows the value.
func (c *Checker) CheckStatus(id node.ID, h node.Handler, status node.Status) []Violation {
	s := &step{server: c.server(id)}
	if !c.canRead(s.server, h, status) {
		s.outbox = s.outbox[:0]
		return nil
	}
	c.violations = nil
	s.restarted = s.starting
	if s.restarted {
		s.applied = 0
	} else {
		s.before = s.status
	}
	s.starting = false
	s.unseen = false
	s.status = status
	s.status.First = max(status.First, 1)
	s.upTo = max(s.applied, status.Applied, s.status.First-1)

	c.checkLeader(s)
	// The log comes first, because a server may accept a proposal and then promise a higher ballot
	// in the same step.
	c.readLog(s)
	c.readLearned(s)
	c.readOutbox(s.server)
	c.checkPromised(s)
	return c.violations
}

// CheckAll must be called at the end of a run. It rereads the applied slots, which Check skips.
func (c *Checker) CheckAll() []Violation {
	c.violations = nil
	for _, s := range c.servers {
		if s.reader != nil && c.reported.Missing == nil {
			c.checkApplied(s)
		}
	}
	return c.violations
}

// checkLeader checks that no other server has led the ballot of a server that has just become the
// leader.
func (c *Checker) checkLeader(s *step) {
	b := ballot(s.status.Term)
	if s.status.Term != s.before.Term {
		c.noteName(b, s.status.TermName)
	}
	if s.status.Role != node.LeaderRole || b == 0 || s.before.Role == node.LeaderRole && s.before.Term == s.status.Term {
		return
	}
	if other := c.leaders[b]; other != 0 && other != s.id {
		c.violate(OneLeader, advice{}, "%s and %s both became leader with %s", other, s.id, b)
	}
	c.leaders[b] = s.id
}

// leads reports whether the server is the leader of ballot b.
func (s *server) leads(b ballot) bool {
	return s.status.Role == node.LeaderRole && ballot(s.status.Term) == b
}
