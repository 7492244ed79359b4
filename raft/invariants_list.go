package raft

import "quorumlab/node"

// Invariants implements node.InvariantLister. The five properties of Figure 3 come first.
func (inv *Invariants) Invariants() []node.Invariant {
	return []node.Invariant{
		{Name: electionSafety, Text: "At most one leader is elected in a term. A running server keeps its vote in that term, and a vote that elected a leader survives a restart."},
		{Name: leaderAppendOnly, Text: "A leader never overwrites or deletes entries in its log; it only appends."},
		{Name: logMatching, Text: "If two logs contain an entry with the same index and term, they are identical up to that entry."},
		{Name: leaderCompleteness, Text: "A committed entry is in the logs of all later leaders."},
		{Name: stateMachineSafety, Text: "No two servers apply different entries at the same index."},
		{Name: termsNeverGoDown, Text: "A running server's currentTerm never decreases."},
		{Name: termsBegin, Text: "Each term begins with an election."},
		{Name: preVotes, Text: "A server does not grant a pre-vote while it hears from a leader."},
		{Name: sticks, Text: "A server does not vote for another candidate while it hears from a leader."},
		{Name: followersFollow, Text: "A follower appends only entries that are in its leader's log."},
		{Name: matchIsTrue, Text: "A follower durably stores all entries up to the leader's matchIndex for that follower."},
		{Name: durableIsTrue, Text: "A server considers an entry durable only after it has been synced to disk."},
		{Name: matchNeverDown, Text: "A leader's matchIndex for a follower never decreases."},
		{Name: commitNeverDown, Text: "A running server's commitIndex never decreases."},
		{Name: committedMajority, Text: "Every committed entry is durably stored on a majority."},
		{Name: oneLeaderCommits, Text: "At most one leader has a majority that accepts its entries."},
		{Name: quorumHeard, Text: "A leader steps down if it loses contact with a majority."},
		{Name: configurationInLog, Text: "A server uses the latest configuration in its log."},
		{Name: configurationChange, Text: "The membership changes one step at a time."},
		{Name: newMembersRespond, Text: "Unless LearningRounds is zero, a leader proposes a new member only after that server has responded."},
		{Name: snapshotSafety, Text: "A snapshot covers exactly the committed entries up to its index, and in-memory snapshots at that index are equal."},
		{Name: snapshotDurable, Text: "A snapshot replaces log entries only once it is durable."},
		{Name: repairedTruly, Text: "A repaired server has recovered every committed entry that it had acknowledged."},
		{Name: readsOwnRound, Text: "A read waits until a majority has confirmed the leader after the read arrived."},
		{Name: leaseInTime, Text: "A leader's lease expires before another server can be elected."},
		{Name: leaseAlone, Text: "No server is elected while another server holds a lease."},
	}
}

// Skipped returns the names of the invariants that the checker does not enforce, because a server
// that it has seen is configured so that they need not hold. A name may appear more than once.
func (inv *Invariants) Skipped() (names []string) {
	for _, h := range inv.servers {
		if h.server == nil {
			continue
		}
		if !h.server.config.CheckQuorum {
			names = append(names, quorumHeard, sticks)
		}
		if h.server.config.Reads == ReadLease {
			names = append(names, readsOwnRound)
		}
	}
	return names
}
