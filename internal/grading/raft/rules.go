package raft

import "quorumlab/internal/grading/cluster"

// rules explains the guarantees whose violation costs points. The first five are quoted from Figure
// 3 of the Raft paper.
var rules = map[string]cluster.Rule{
	electionSafety: {
		Text: `"at most one leader can be elected in a given term" (§5.2)`,
		Hint: "When may a server vote? Which answers count as votes, and for which term? What must it remember after a crash?",
	},
	leaderAppendOnly: {
		Text: `"a leader never overwrites or deletes entries in its log; it only appends new entries" (§5.3)`,
		Hint: "What does a server do with the entries in its log when it becomes leader?",
	},
	logMatching: {
		Text: `"if two logs contain an entry with the same index and term, then the logs are identical in all entries up through the given index" (§5.3)`,
		Hint: "What does a follower compare before it accepts entries, and what does it do with entries that conflict?",
	},
	leaderCompleteness: {
		Text: `"if a log entry is committed in a given term, then that entry will be present in the logs of the leaders for all higher-numbered terms" (§5.4)`,
		Hint: "Which candidates may get a vote (§5.4.1)? Which entries may a leader commit by counting (§5.4.2)? What does a follower confirm, and is it still there after a crash?",
	},
	cluster.StateMachineSafety: {
		Text: `"if a server has applied a log entry at a given index to its state machine, no other server will ever apply a different log entry for the same index" (§5.4.3)`,
		Hint: "Up to which entry does a follower know that its log agrees with the leader's, when it sets commitIndex? What if a message is old?",
	},
	termsNeverGoBack: {
		Text: "currentTerm only increases (Figure 2)",
	},
	cluster.LeaderLasts: {
		Text: "a leader sends heartbeats, and a follower that hears them starts no election (§5.2)",
		Hint: "Which messages reset the election timer? Are there always heartbeats?",
	},
	cluster.LeaderIsElected: {
		Text: "a follower that hears from no leader for an election timeout starts an election (§5.2)",
		Hint: "Is the election timer always set again, with a new random time? Is votedFor empty in a new term?",
	},
	cluster.LogIsCompacted: {
		Text: "a snapshot replaces all entries up to the last one that it includes (§7)",
	},
	readsStayOut: {
		Text: "reads are answered without writing anything into the log (§8)",
	},
	cluster.Linearizability: {
		Text: "a read returns the newest value written before it, and every command takes effect once (§8)",
		Hint: "Is every command applied once, in order, and only when it is committed? Do the snapshots have everything that this needs? Does a leader that answers a read still lead, and know all committed entries?",
	},
	cluster.AppliedOnce: {
		Text: "a client repeats a command if it gets no answer, and the command must still take effect only once (§8)",
		Hint: "Does s.Machine get every committed entry once, in order? Do snapshots contain the clients' sessions (s.Machine.Snapshot), and are they restored?",
	},
	cluster.LeftBehind: {
		Text: "a leader sends the entries that a follower lacks until all followers store all entries (§5.3)",
		Hint: "How does a leader find the entry from which a follower's log differs?",
	},
	cluster.ServiceResumes: {
		Text: "clients are answered as long as a majority of the servers works and is connected (§2)",
		Hint: "How does a leader find the entry from which a follower's log differs? Does everything that waits get an answer?",
	},
}

const (
	electionSafety     = "Election Safety"
	leaderAppendOnly   = "Leader Append-Only"
	logMatching        = "Log Matching"
	leaderCompleteness = "Leader Completeness"
	termsNeverGoBack   = "Terms Never Go Back"
	readsStayOut       = "Reads Stay Out of the Log"
)
