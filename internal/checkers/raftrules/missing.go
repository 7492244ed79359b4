package raftrules

import (
	"errors"
	"fmt"
	"slices"

	"quorumlab/internal/checkers/paperrules"
	"quorumlab/node"
)

// reported extends paperrules.Reported with the information that only Raft's rules need.
type reported struct {
	paperrules.Reported

	committed bool // whether any server has reported a nonzero Status.Committed
	election  bool // whether any leader has needed votes from other servers
}

// canRead reports whether the servers provide enough information for the checks to continue. A
// field that has always been zero is assumed to be unimplemented. Once a field has had a nonzero
// value, a zero is taken at face value and checked as usual.
func (c *Checker) canRead(s *server, h node.Handler, status node.Status) bool {
	reported := &c.reported
	reported.NoteStatus(status)
	reported.committed = reported.committed || status.Committed > 0
	if c.config.Rules&logRules != 0 && s.reader == nil {
		s.reader, _ = h.(node.LogReporter)
		if s.reader == nil {
			reported.SetMissing("%T has no LogEntry method; add LogEntry(index uint64) node.LogEntry", h)
		}
	}
	if c.config.Complete {
		return reported.Missing == nil
	}
	// If Committed or Applied exceeds Last, readCommitted reports a violation.
	reported.CheckIndex(h, "First", status.First)
	reported.CheckIndex(h, "Last", status.Last)
	if !reported.Term && (reported.Leader || reported.committed) {
		reported.SetMissing("the Status method of %T does not set Term; set it to currentTerm", h)
	}
	if !reported.Last && (reported.committed || status.Applied > 0) {
		reported.SetMissing("the Status method of %T does not set Last; set it to the index of the last log entry", h)
	}
	return reported.Missing == nil
}

// noteEntry records which fields are set in a new log entry.
func (c *Checker) noteEntry(h node.LogReporter, e node.LogEntry) {
	reported := &c.reported
	reported.NoteEntry(e.Term, e.Command != "" || e.Text != "")
	if !reported.EntryTerm && e.Name == "" && !c.config.Complete {
		reported.SetMissing("the LogEntry method of %T does not set Term; set it to the entry's term", h)
	}
}

// Missing must be called at the end of a run. It returns an error if the servers did not report
// enough information to check all rules. hasWritten indicates that a client write succeeded, in
// which case some leader must have committed a command.
func (c *Checker) Missing(hasWritten bool) error {
	switch reported := &c.reported; {
	case reported.Missing != nil:
		return reported.Missing
	case hasWritten && !reported.Leader:
		return errors.New("the Status method never reports a leader; set Role to node.LeaderRole while the server is the leader")
	case hasWritten && !reported.committed:
		return errors.New("the Status method does not set Committed; set it to commitIndex")
	case hasWritten && !reported.Command && len(c.entries) > 0 && c.hasSeenAllEntries():
		return errors.New("the LogEntry method does not set Command; set it to string(request.Command)")
	case !reported.election || c.config.Rules&Promises == 0:
		return nil
	}
	if err := c.missingMessage(messageType.grantsVotes, "granting a vote; add a Votes() bool method to the RequestVote reply"); err != nil {
		return err
	}
	return c.missingMessage(messageType.asksForVotes, "requesting a vote; add a Content() node.Content method to RequestVote that returns Candidacy: true")
}

// hasSeenAllEntries reports whether the checker has seen every committed entry in a log, rather
// than only as part of a snapshot.
func (c *Checker) hasSeenAllEntries() bool {
	return !slices.ContainsFunc(c.committed, func(known commit) bool { return known.entry == nil })
}

// missingMessage returns an error unless the servers have sent a message type with the given
// purpose, such as requesting a vote, whose Term field the checker can rely on.
func (c *Checker) missingMessage(hasPurpose func(messageType) bool, purpose string) error {
	err := errors.New("no message type is marked as " + purpose)
	for _, t := range c.messageTypes {
		switch {
		case !hasPurpose(t):
		case t.termField == nil:
			err = fmt.Errorf("%v has no Term field; add one and set it to the sender's term", t.Type)
		case t.ahead:
			err = fmt.Errorf("%v carried a Term higher than its sender's currentTerm; for pre-vote requests and replies, add a Content() node.Content method that returns PreVote: true", t.Type)
		default:
			return nil
		}
	}
	return err
}
