package raftrules

import (
	"errors"
	"fmt"
	"slices"

	"quorumlab/node"
)

// reported tracks which information the servers have reported during a run. A rule cannot fail if
// the information that it needs is missing, so the run must not pass in that case either.
type reported struct {
	missing error // describes the missing information; stops further checks

	// Each flag is set once any server has reported a nonzero value for the corresponding field.
	term, leader, last, committed, entryTerm, command bool

	election bool // whether any leader has needed votes from other servers
}

func (r *reported) setMissing(format string, details ...any) {
	if r.missing == nil {
		r.missing = fmt.Errorf(format, details...)
	}
}

// canRead reports whether the servers provide enough information for the checks to continue. A
// field that has always been zero is assumed to be unimplemented. Once a field has had a nonzero
// value, a zero is taken at face value and checked as usual.
func (c *Checker) canRead(s *server, h node.Handler, status node.Status) bool {
	reported := &c.reported
	reported.term = reported.term || status.Term > 0
	reported.leader = reported.leader || status.Role == node.LeaderRole
	reported.last = reported.last || status.Last > 0
	reported.committed = reported.committed || status.Committed > 0
	if c.config.Rules&logRules != 0 && s.reader == nil {
		s.reader, _ = h.(node.LogReporter)
		if s.reader == nil {
			reported.setMissing("%T has no method LogEntry. Add LogEntry(index uint64) node.LogEntry", h)
		}
	}
	if c.config.Complete {
		return reported.missing == nil
	}
	if !reported.term && (reported.leader || reported.committed) {
		reported.setMissing("the method Status of %T returns no Term. Set it to the server's current term", h)
	}
	if !reported.last && (reported.committed || status.Applied > 0) {
		reported.setMissing("the method Status of %T returns no Last. Set it to the index of the last entry", h)
	}
	return reported.missing == nil
}

// noteEntry records which fields are set in a new log entry.
func (c *Checker) noteEntry(h node.LogReporter, e node.LogEntry) {
	reported := &c.reported
	reported.entryTerm = reported.entryTerm || e.Term > 0
	reported.command = reported.command || e.Command != "" || e.Text != ""
	if !reported.entryTerm && e.Name == "" && !c.config.Complete {
		reported.setMissing("the method LogEntry of %T returns no Term. Set it to the term of the entry", h)
	}
}

// Missing must be called at the end of a run. It returns an error if the servers did not report
// enough information to check all rules. hasWritten indicates that a client write succeeded, in
// which case some leader must have committed a command.
func (c *Checker) Missing(hasWritten bool) error {
	switch reported := &c.reported; {
	case reported.missing != nil:
		return reported.missing
	case hasWritten && !reported.leader:
		return errors.New("the method Status never returns the Role of a leader. Set Role to node.LeaderRole while the server leads")
	case hasWritten && !reported.committed:
		return errors.New("the method Status returns no Committed. Set it to the commit index")
	case hasWritten && !reported.command && len(c.entries) > 0 && c.hasSeenAllEntries():
		return errors.New("the method LogEntry returns no Command. Set it to string(request.Command)")
	case !reported.election || c.config.Rules&Promises == 0:
		return nil
	}
	if err := c.missingMessage(messageType.grantsVotes, "grants a vote. Add Votes() bool to the answer to RequestVote"); err != nil {
		return err
	}
	return c.missingMessage(messageType.asksForVotes, "asks for a vote. Add Content() node.Content to RequestVote, and return Candidacy: true")
}

// hasSeenAllEntries reports whether the checker has seen every committed entry in a log, rather
// than only as part of a snapshot.
func (c *Checker) hasSeenAllEntries() bool {
	return !slices.ContainsFunc(c.committed, func(known commit) bool { return known.entry == nil })
}

// missingMessage returns an error unless some message type satisfies hasPurpose and carries a
// reliable term.
func (c *Checker) missingMessage(hasPurpose func(messageType) bool, purpose string) error {
	err := errors.New("no message says that it " + purpose)
	for _, t := range c.messageTypes {
		switch {
		case !hasPurpose(t):
		case t.termField == nil:
			err = fmt.Errorf("%v has no field Term. Add it, with the term of the sender", t.Type)
		case t.ahead:
			err = fmt.Errorf("%v has had a Term above that of its sender. For a pre-vote and its answer, return PreVote: true from Content() node.Content", t.Type)
		default:
			return nil
		}
	}
	return err
}
