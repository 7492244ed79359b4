package raft

import "quorumlab/node"

// Invariants implements node.InvariantLister. The five properties of Figure 3 come first.
func (inv *Invariants) Invariants() []node.Invariant {
	return []node.Invariant{
		{Name: electionSafety, Text: "At most one leader is elected in a term."},
		{Name: leaderAppendOnly, Text: "A leader never changes or removes entries of its log; it only appends."},
		{Name: logMatching, Text: "If two logs have an entry with the same index and term, they are equal up to this entry."},
		{Name: leaderCompleteness, Text: "A committed entry is in the logs of all later leaders."},
		{Name: stateMachineSafety, Text: "No two servers apply different entries at the same index."},
		{Name: termsNeverGoDown, Text: "The term of a server never decreases."},
		{Name: termsBegin, Text: "Each term begins with a candidate."},
		{Name: preVotes, Text: "Servers that hear from a leader grant no pre-votes."},
		{Name: sticks, Text: "Servers that hear from a leader vote for no other."},
		{Name: followersFollow, Text: "A follower's new entries are those of its leader."},
		{Name: matchIsTrue, Text: "A follower's disk holds all entries up to the leader's matchIndex for it."},
		{Name: durableIsTrue, Text: "A server's disk holds all entries that the server considers durable."},
		{Name: matchNeverDown, Text: "A leader's matchIndex for a follower never decreases."},
		{Name: commitNeverDown, Text: "The commit index of a server never decreases."},
		{Name: committedMajority, Text: "A majority of the disks holds each committed entry."},
		{Name: oneLeaderCommits, Text: "At most one leader has a majority that follows it."},
		{Name: quorumHeard, Text: "A leader that hears from no majority steps down."},
		{Name: configurationInLog, Text: "A server uses the newest configuration in its log."},
		{Name: configurationChange, Text: "The membership changes by one step at a time."},
		{Name: snapshotSafety, Text: "A snapshot holds the result of the committed entries."},
		{Name: snapshotDurable, Text: "A snapshot replaces entries only once it is on the disk."},
		{Name: repairedTruly, Text: "A repaired server has everything back that it had acknowledged."},
		{Name: readsOwnRound, Text: "A read waits until a majority has confirmed the leader after the read arrived."},
		{Name: leaseInTime, Text: "A leader's lease ends before another server can be elected."},
		{Name: leaseAlone, Text: "No server is elected while another one holds a lease."},
	}
}
