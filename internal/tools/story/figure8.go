package story

var figure8 = Story{
	Name:  "figure-8",
	Title: "An entry is stored on a majority, but is not committed",
	Watch: `The log entries at index 2, and S1's commit index. In step (c), an entry from term 2 is on three of the five servers while S1 is the leader of term 4.`,
	Happens: `S1 is the leader of term 2. It replicates an entry only to S2, and then crashes. S5 wins term 3 with votes from S3 and S4, appends a different entry at the same index, and also crashes. The runs below start at this point. S1 restarts, wins term 4, and replicates its entry from term 2 to S3, so that a majority now stores the entry.
There are two possible endings, called (d) and (e) in the paper and (d1) and (d2) in the dissertation. In d1, S1 crashes. S5 wins again, because its last entry is from term 3, which is newer than the last entries of S2, S3 and S4. It then overwrites the entry that was stored on a majority. In d2, S1 first replicates an entry from its current term to a majority. S5 can then no longer win, and both entries are committed.`,
	Why: `Voters compare the terms of the last log entries. No matter how many servers store an old entry, a candidate whose last entry has a higher term can still win, unless a majority also stores an entry from the leader's current term. A leader therefore counts replicas only for entries from its current term, and commits earlier entries indirectly (§5.4.2). Each new leader immediately appends a no-op entry, so that it does not have to wait for a client request (§8).`,
	Read: []string{
		"Ongaro & Ousterhout, In Search of an Understandable Consensus Algorithm, USENIX ATC 2014, §5.4.2 and Figure 8",
		"raft/commit.go: the commit rule; raft/testdata/traces/figure-8-overwritten and figure-8-committed: message-by-message traces of both endings",
	},
	Question: `Paxos has no such rule. How does a new Paxos leader handle old values, and why does that make the rule unnecessary? (quorumlab experiment paxos-raft-logs compares the two protocols.)`,
	Acts: []Act{
		{Name: "d1: S1 crashes", Promise: "S1 commits nothing in (c), and S5 overwrites the entry on all five servers", play: measured("figure-8", 1, "d1")},
		{Name: "d2: S1 first commits an entry of its own term", Promise: "both entries are committed, and S5 does not win", play: measured("figure-8", 1, "d2")},
	},
	Bugs:  []string{"commit-previous-term"},
	Steps: []string{"figure-8-overwritten", "figure-8-committed"},
}
