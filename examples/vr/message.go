package vr

import (
	"quorumlab/node"
	"quorumlab/rsm"
)

// These are the messages from the paper. The primary of a view is servers[view % len(servers)].
type (
	// Prepare replicates log entries to a backup. With no entries, it serves as the paper's Commit
	// message.
	Prepare struct {
		View    uint64
		From    int // number of log entries that precede Entries
		Entries []rsm.Request
		Commit  int
	}
	// PrepareOK acknowledges a Prepare or StartView message, and reports the length of the sender's
	// log.
	PrepareOK struct {
		View uint64
		Held int
	}
	// GetState requests the primary's log, starting at index From.
	GetState struct{ From int }

	// StartViewChange proposes a change to View. Current is the sender's current view.
	StartViewChange struct {
		View, Current uint64
		Starts        []int // highest boot count of each server known to the sender
	}
	// DoViewChange sends a server's log to the primary of the new view.
	DoViewChange struct {
		View, LastNormal uint64
		Log              []rsm.Request
		Commit           int
	}
	// StartView sends the primary's log for a view, starting at index From.
	StartView struct {
		View   uint64
		From   int
		Log    []rsm.Request
		Commit int
	}

	// Recovery requests the current state from the other servers after a restart.
	Recovery struct {
		Start    int // sender's boot count, which serves as the paper's nonce
		Proposed uint64
	}
	// RecoveryResponse is the response to [Recovery]. It includes the log only if the sender is the
	// primary.
	RecoveryResponse struct {
		Start          int
		View, Proposed uint64
		Starts         []int
		Primary        bool
		Log            []rsm.Request
		Commit         int
	}
)

// MessagePurposes implements node.PurposeLister.
func (s *Server) MessagePurposes() [node.Purposes]string {
	return [node.Purposes]string{
		node.Replicate: "Prepare", node.Replicated: "PrepareOK",
		node.AskVote: "StartViewChange", node.Vote: "DoViewChange",
		node.CatchUp: "StartView+RecoveryResponse", node.CaughtUp: "GetState+Recovery",
	}
}
