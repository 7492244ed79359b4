package raft

import "quorumlab/internal/grading/cluster"

// rules explains the guarantees whose violation costs points. The first five are quoted from Figure
// 3 of the Raft paper.
var rules = map[string]cluster.Rule{
	electionSafety: {
		Text: `"at most one leader can be elected in a given term" (§5.2)`,
		Hint: "When may a server grant its vote? Which replies count as votes, and for which term? Which state must survive a crash?",
	},
	leaderAppendOnly: {
		Text: `"a leader never overwrites or deletes entries in its log; it only appends new entries" (§5.3)`,
		Hint: "Does a server modify its existing log entries when it becomes leader?",
	},
	logMatching: {
		Text: `"if two logs contain an entry with the same index and term, then the logs are identical in all entries up through the given index" (§5.3)`,
		Hint: "What does a follower check before it accepts entries, and how does it handle conflicting entries?",
	},
	leaderCompleteness: {
		Text: `"if a log entry is committed in a given term, then that entry will be present in the logs of the leaders for all higher-numbered terms" (§5.4)`,
		Hint: "Which candidates may receive a vote (§5.4.1)? Which entries may a leader commit by counting replicas (§5.4.2)? Do the entries that a follower acknowledges survive a crash?",
	},
	cluster.StateMachineSafety: {
		Text: `"if a server has applied a log entry at a given index to its state machine, no other server will ever apply a different log entry for the same index" (§5.4.3)`,
		Hint: "When a follower advances commitIndex, up to which index is its log known to match the leader's? What happens if the message is stale?",
	},
	termsNeverGoBack: {
		Text: "currentTerm increases monotonically (Figure 2)",
	},
	cluster.LeaderLasts: {
		Text: "a leader sends periodic heartbeats, and a follower that receives them does not start an election (§5.2)",
		Hint: "Which messages reset the election timer? Does the leader keep sending heartbeats?",
	},
	cluster.LeaderIsElected: {
		Text: "a follower starts an election if it does not hear from a leader within the election timeout (§5.2)",
		Hint: "Is the election timer always reset, with a new random timeout? Is votedFor cleared when a new term begins?",
	},
	cluster.LogIsCompacted: {
		Text: "a snapshot replaces all log entries up to and including lastIncludedIndex (§7)",
	},
	readsStayOut: {
		Text: "read-only requests are handled without writing anything to the log (§8)",
	},
	cluster.Linearizability: {
		Text: "a read returns the most recently written value, and every command takes effect exactly once (§8)",
		Hint: "Is each command applied once, in order, and only after it is committed? Do snapshots contain all the necessary state? Before serving a read, does the leader confirm that it is still the leader and that its commitIndex is up to date?",
	},
	cluster.AppliedOnce: {
		Text: "a client retries a command if it receives no response, but the command must take effect only once (§8)",
		Hint: "Is every committed entry applied to s.Machine once, in order? Do snapshots include the client sessions (s.Machine.Snapshot), and are they restored?",
	},
	cluster.LeftBehind: {
		Text: "a leader retries AppendEntries until all followers eventually store all log entries (§5.3)",
		Hint: "How does the leader find the index at which a follower's log diverges from its own?",
	},
	cluster.ServiceResumes: {
		Text: "the cluster must respond to clients as long as a majority of the servers is up and connected (§2)",
		Hint: "How does the leader find the index at which a follower's log diverges from its own? Does every pending request eventually receive a response?",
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
