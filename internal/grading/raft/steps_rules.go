package raft

import (
	"maps"

	"quorumlab/internal/grading/cluster"
)

// These constants name the rules that are checked for each step.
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
		higherTerm: {Text: "a request or reply with a higher term makes a server take that term and become a follower (Figure 2, All Servers)"},
		lowerTerm:  {Text: `"reply false if term < currentTerm" (Figure 2, rule 1 of RequestVote and AppendEntries)`},
		grantingVotes: {
			Text: "a server grants its vote if votedFor is empty or the candidate, and the candidate's log is at least as up-to-date as its own (Figure 2, RequestVote, rule 2)",
			Hint: "Of two logs, the one with the higher last term is more up-to-date. With the same last term, it is the longer one (§5.4.1).",
		},
		oneVote: {
			Text: "votedFor is the candidate that got the vote in the current term, and no other gets it (Figure 2, State; RequestVote, rule 2)",
			Hint: "Empty votedFor when currentTerm rises, and at no other time.",
		},
		startingElections: {Text: "a new candidate increments currentTerm, votes for itself, and sends its term and its last entry to all others (Figure 2, Candidates)"},
		majorityOfVotes: {
			Text: "a candidate becomes leader when it has the votes of a majority (Figure 2, Candidates)",
			Hint: "Count each server once, only granted votes, and only those of the current term.",
		},
		followingLeaders: {Text: "a candidate that gets AppendEntries from a new leader becomes a follower (Figure 2, Candidates)"},
		electionTimer: {
			Text: "a follower becomes a candidate if the election timeout passes without AppendEntries from the current leader, and without a vote that it grants (Figure 2, Followers)",
			Hint: "Set the timer when the server boots, hears from the current leader, grants a vote, starts an election, or stops leading, and at no other time.",
		},
		heartbeats: {Text: "a leader repeats its heartbeats while it is idle (Figure 2, Leaders)", Hint: "A timer doesn't start again by itself."},
		previousEntry: {
			Text: "reply false if the log has no entry at prevLogIndex whose term is prevLogTerm (Figure 2, AppendEntries, rule 2)",
			Hint: "This holds for heartbeats too. The log may be shorter than prevLogIndex.",
		},
		conflictingEntries: {
			Text: "an entry with the same index and another term removes the old one and all that follow; entries that the log lacks are appended (Figure 2, AppendEntries, rules 3 and 4)",
			Hint: "A message can be old. Entries that follow its last one may be newer. Delete nothing before the first conflict: these entries may be committed, even if this server doesn't know it yet.",
		},
		followerCommits: {Text: "commitIndex starts at 0, and rises to the minimum of leaderCommit and the index of the last new entry (Figure 2, AppendEntries, rule 5)"},
		sendingEntries:  {Text: "prevLogIndex and prevLogTerm describe the entry before the new ones, and leaderCommit is the leader's commitIndex (Figure 2, AppendEntries)"},
		matchIndex: {
			Text: "matchIndex starts at 0, and is the highest entry that is known to be replicated on a server (Figure 2, State)",
			Hint: "A reply confirms only the message that it answers: prevLogIndex plus the number of its entries. Both logs may be longer.",
		},
		retrying:            {Text: "if AppendEntries fails because the logs differ, the leader decrements nextIndex and tries again (Figure 2, Leaders)"},
		leaderCommits:       {Text: "a leader commits entry N if a majority has a matchIndex of at least N, and the entry is of the current term (Figure 2, Leaders; §5.4.2)"},
		persistentState:     {Text: "currentTerm, votedFor and the log are on stable storage before a server answers (Figure 2, State)", Hint: "Call s.Persist before you send, and s.Load at the start."},
		installingSnapshots: {Text: "a snapshot keeps the index and term of its last entry, and the entries that follow stay if the log has this entry, and only then (§7; Figure 13, rules 6 and 7)"},
	}
	maps.Copy(all, rules)
	return all
}
