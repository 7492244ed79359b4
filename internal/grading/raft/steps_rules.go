package raft

import (
	"maps"

	"quorumlab/internal/grading/cluster"
)

// These constants name the Raft rules against which each call to a student's server is checked.
const (
	higherTerm          = "A Higher Term Wins"
	lowerTerm           = "A Lower Term Is Refused"
	grantingVotes       = "Granting Votes"
	oneVote             = "One Vote in Each Term"
	startingElections   = "Starting an Election"
	majorityOfVotes     = "A Majority Elects"
	followingLeaders    = "Candidates Follow a Leader"
	electionTimer       = "The Election Timer"
	heartbeats          = "Heartbeats"
	previousEntry       = "The Previous Entry Matches"
	conflictingEntries  = "Only Conflicts Remove Entries"
	followerCommits     = "What a Follower Commits"
	sendingEntries      = "Sending Entries"
	matchIndex          = "What matchIndex Means"
	retrying            = "Going Back"
	leaderCommits       = "What a Leader Commits"
	persistentState     = "Persistent State"
	installingSnapshots = "Snapshots Keep What Follows"
)

// allRules returns the explanations of both the guarantees and the per-step rules.
func allRules() map[string]cluster.Rule {
	all := map[string]cluster.Rule{
		higherTerm: {Text: "if a request or response contains a higher term, the server adopts that term and converts to follower (Figure 2, All Servers)"},
		lowerTerm:  {Text: `"reply false if term < currentTerm" (Figure 2, rule 1 of RequestVote and AppendEntries)`},
		grantingVotes: {
			Text: "a server grants its vote if votedFor is null or candidateId, and the candidate's log is at least as up-to-date as its own (Figure 2, RequestVote, rule 2)",
			Hint: "The log whose last entry has the higher term is more up-to-date. If the last terms are equal, the longer log is more up-to-date (§5.4.1).",
		},
		oneVote: {
			Text: "a server votes for at most one candidate per term, and records that candidate in votedFor (Figure 2, State; RequestVote, rule 2)",
			Hint: "Clear votedFor when currentTerm increases, and at no other time.",
		},
		startingElections: {Text: "a new candidate increments currentTerm, votes for itself, and sends RequestVote with its term, lastLogIndex and lastLogTerm to all other servers (Figure 2, Candidates)"},
		majorityOfVotes: {
			Text: "a candidate becomes leader when it has received votes from a majority of the servers (Figure 2, Candidates)",
			Hint: "Count only votes that were granted in the current term, and count each server once.",
		},
		followingLeaders: {Text: "a candidate that receives AppendEntries from a new leader converts to follower (Figure 2, Candidates)"},
		electionTimer: {
			Text: "a follower converts to candidate if the election timeout elapses without it receiving AppendEntries from the current leader or granting a vote (Figure 2, Followers)",
			Hint: "Reset the election timer only when the server boots, hears from the current leader, grants a vote, starts an election, or steps down as leader.",
		},
		heartbeats: {Text: "a leader keeps sending heartbeats during idle periods (Figure 2, Leaders)", Hint: "Timers do not repeat, so set the timer again each time it expires."},
		previousEntry: {
			Text: "reply false if the log has no entry at prevLogIndex whose term is prevLogTerm (Figure 2, AppendEntries, rule 2)",
			Hint: "This check also applies to heartbeats. Remember that the log may end before prevLogIndex.",
		},
		conflictingEntries: {
			Text: "if an existing entry conflicts with a new one (same index, different term), delete it and all that follow it, then append any entries not already in the log (Figure 2, AppendEntries, rules 3 and 4)",
			Hint: "AppendEntries may be stale, so the log can contain newer entries beyond the end of the message. Delete nothing before the first conflict: those entries may be committed, even if this server does not know it yet.",
		},
		followerCommits: {Text: "commitIndex starts at 0, and advances to min(leaderCommit, index of last new entry) (Figure 2, AppendEntries, rule 5)"},
		sendingEntries:  {Text: "prevLogIndex and prevLogTerm identify the entry immediately preceding the new entries, and leaderCommit is the leader's commitIndex (Figure 2, AppendEntries)"},
		matchIndex: {
			Text: "matchIndex starts at 0, and is the index of the highest entry known to be replicated on a server (Figure 2, State)",
			Hint: "A reply acknowledges only the entries in its request, up to prevLogIndex + len(entries). Both logs may be longer than that.",
		},
		retrying:            {Text: "if AppendEntries fails because of log inconsistency, the leader decrements nextIndex and retries (Figure 2, Leaders)"},
		leaderCommits:       {Text: "a leader commits entry N if a majority has matchIndex ≥ N and the entry is from the current term (Figure 2, Leaders; §5.4.2)"},
		persistentState:     {Text: "currentTerm, votedFor and the log must be updated on stable storage before the server responds (Figure 2, State)", Hint: "Call s.Persist before sending, and call s.Load in Start."},
		installingSnapshots: {Text: "a snapshot records the index and term of its last entry; later log entries are retained if and only if the log contains a matching entry (§7; Figure 13, rules 6 and 7)"},
	}
	maps.Copy(all, rules)
	return all
}
