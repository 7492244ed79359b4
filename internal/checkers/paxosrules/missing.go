package paxosrules

import (
	"errors"
	"slices"

	"quorumlab/internal/checkers/paperrules"
	"quorumlab/node"
)

// reported extends paperrules.Reported with the information that only the Paxos rules need.
type reported struct {
	paperrules.Reported

	applied       bool // whether any server has reported a nonzero Status.Applied
	needsPromises bool // whether a proposal went unchecked because no message had carried a promise
}

// canRead reports whether the servers provide enough information for the checks to continue. A
// field that has always been zero is assumed to be unimplemented. Once a field has had a nonzero
// value, a zero is taken at face value and checked as usual.
func (c *Checker) canRead(s *server, h node.Handler, status node.Status) bool {
	reported := &c.reported
	reported.NoteStatus(status)
	reported.applied = reported.applied || status.Applied > 0
	if s.reader == nil {
		c.findMethods(s, h)
	}
	if c.config.Complete || reported.Missing != nil {
		return reported.Missing == nil
	}
	reported.CheckIndex(h, "First", status.First)
	reported.CheckIndex(h, "Last", status.Last)
	reported.CheckIndex(h, "Applied", status.Applied)
	switch {
	case reported.Missing != nil:
	case reported.Leader && !reported.Term:
		reported.SetMissing("the Status method of %T does not set Term; set it to the leader's ballot", h)
	case reported.applied && !reported.Last:
		reported.SetMissing("the Status method of %T does not set Last; set it to the highest slot in the log", h)
	case !reported.EntryTerm && status.Applied >= max(status.First, 1) && status.Applied <= status.Last && s.reader.LogEntry(status.Applied).Term == 0:
		reported.SetMissing("the LogEntry method of %T does not set Term; set it to the ballot in which the slot's value was accepted", h)
	case status.First == 0 && s.hasDroppedFirstSlot(status):
		reported.SetMissing("the Status method of %T does not set First; set it to the first slot after the snapshot, or to 1 if there is no snapshot", h)
	}
	return reported.Missing == nil
}

// hasDroppedFirstSlot reports whether a server has applied slot 1 and no longer stores its entry,
// as happens after a snapshot.
func (s *server) hasDroppedFirstSlot(status node.Status) bool {
	return status.Applied > 0 && status.Last > 0 && len(s.log) > 0 && !s.log[0].isEmpty() && proposal{s.reader.LogEntry(1)}.isEmpty()
}

// findMethods looks up the optional methods of a handler that has just started.
func (c *Checker) findMethods(s *server, h node.Handler) {
	s.reader, _ = h.(node.LogReporter)
	if s.reader == nil {
		c.reported.SetMissing("%T has no LogEntry method; add LogEntry(slot uint64) node.LogEntry", h)
	}
	if !c.checks(messageRules) {
		return
	}
	s.acceptor, _ = h.(node.Acceptor)
	if s.acceptor == nil {
		c.reported.SetMissing("%T has no PromisedBallot method; add PromisedBallot(slot uint64) uint64", h)
	}
}

// noteEntry records which fields are set in a new log entry.
func (c *Checker) noteEntry(p proposal) { c.reported.NoteEntry(p.Term, p.value() != "") }

// Missing must be called at the end of a run. It returns an error if the servers did not report
// enough information to check all rules. hasWritten indicates that a client write succeeded, in
// which case some server must have applied a command.
func (c *Checker) Missing(hasWritten bool) error {
	isHidden := func(sl *slot) bool { return sl.hidden }
	switch reported := &c.reported; {
	case reported.Missing != nil:
		return reported.Missing
	case hasWritten && !reported.Leader && c.checks(OneLeader):
		return errors.New("the Status method never reports a leader; set Role to node.LeaderRole while the server is the leader, or set Guarantees.NoLeader")
	case hasWritten && !reported.applied:
		return errors.New("the Status method does not set Applied; set it to the last slot applied to the state machine")
	case hasWritten && !reported.Command && !slices.ContainsFunc(c.slots, isHidden):
		return errors.New("the LogEntry method does not set Command; set it to string(request.Command)")
	case reported.needsPromises && len(c.grants) == 0:
		return errors.New("no message carries a promise; add a Promises() node.Promise method to the response to Prepare")
	}
	return nil
}
