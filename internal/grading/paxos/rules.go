package paxos

import (
	"quorumlab/internal/grading/cluster"
	"quorumlab/internal/grading/steps"
)

const (
	oneValue          = "Only a Single Value Is Chosen"
	chosenByMajority  = "A Majority Accepts a Chosen Value"
	chosenStays       = "Higher Ballots Keep the Chosen Value"
	oneValuePerBallot = "A Ballot Has One Value"
	oneLeader         = "A Ballot Has One Leader"
	valueIsChosen     = steps.ValueIsChosen

	// The remaining constants name the rules that are checked for each step.
	ownBallots      = "A Ballot Is Used Once"
	promising       = "What a Promise Says"
	choosingValues  = "What a Proposer May Propose"
	keepingPromises = "An Acceptor Keeps Its Promise"
	learning        = "What a Learner Learns"
	announcing      = "A Leader Announces Only Its Own Choices"
	stableStorage   = "Stable Storage"
	timers          = "Timers"
)

// rules explains the guarantees and the per-step rules. Quotations are from Lamport, Paxos Made
// Simple (2001).
var rules = map[string]cluster.Rule{
	ownBallots: {
		Text: "each proposer has its own ballots, gives a ballot one value, and begins phase 1 with a higher ballot than any that it has used (§2.5)",
		Hint: "Does the ballot contain the server's ID? Is it saved before the Prepare leaves?",
	},
	promising: {
		Text: "an acceptor answers a Prepare with a promise to accept no lower ballot, and with the highest-numbered proposal that it has accepted (§2.2, phase 1b)",
	},
	choosingValues: {
		Text: "with the promises of a majority, a proposer takes the value of the highest-numbered proposal that they report, and any value only if there is none (§2.2, phase 2a)",
		Hint: "Count each server once, and only promises for the current ballot. Of their reports for this instance, take the one with the highest ballot.",
	},
	keepingPromises: {
		Text: "an acceptor accepts a proposal unless it has answered a higher ballot, and remembers it (§2.2, phase 2b)",
		Hint: "Accepting a ballot also promises it, even if its Prepare was lost.",
	},
	learning: {
		Text: "a server learns a value only when a majority has accepted it, and applies the instances in order (§2.3, §3)",
		Hint: "The chosen value may differ from the one that this server has accepted. Chosen can arrive out of order, or never.",
	},
	announcing: {
		Text: "if followers learn from heartbeats, a leader learns chosen values only by counting the answers to its own ballot (lesson 7)",
		Hint: "A leader that gets Chosen or Snapshot from another server has to ignore it, or stop leading first. This holds even where it has proposed nothing yet.",
	},
	stableStorage: {
		Text: "an acceptor records its answer in stable storage before it sends it (§2.5)",
		Hint: "Call s.Persist before you send, and s.Load at the start.",
	},
	timers: {
		Text: "a proposer tries again after a timeout, but not while a leader works (§2.4, §3)",
		Hint: "A timer doesn't start again by itself. A heartbeat starts the attempt timer again, and a leader stops its own.",
	},
	oneValue: {
		Text: `"only a single value is chosen" (§2.1), in each instance`,
		Hint: "How many acceptors have to accept a proposal (§2.2)? Which answers count, and for which ballot and instance?",
	},
	chosenByMajority: {
		Text: "a value is chosen when a majority of the acceptors has accepted the same proposal (§2.2)",
		Hint: "Which answers does a proposer count? Is one that comes late for this ballot, or for an earlier one?",
	},
	chosenStays: {
		Text: `"if a proposal with value v is chosen, then every higher-numbered proposal issued by any proposer has value v" (§2.2)`,
		Hint: "Which of the reported values must a proposer take? What does an acceptor report, and what does it refuse after a promise? What must it remember after a crash?",
	},
	oneValuePerBallot: {
		Text: `"different proposers choose their numbers from disjoint sets of numbers" (§2.5), and a proposer never uses one for two values`,
		Hint: "Can two servers choose the same ballot? Can a server use one again, for example after a crash? Does a late promise change what it proposes?",
	},
	oneLeader: {
		Text: `"different proposers choose their numbers from disjoint sets of numbers" (§2.5)`,
		Hint: "Can two servers choose the same ballot?",
	},
	valueIsChosen: {
		Text: "a value is chosen as soon as a majority of the servers works and is connected (§2.4)",
		Hint: "Is there another attempt if messages are lost? Does its ballot beat those that others have promised? Do two proposers interrupt each other for ever?",
	},
	cluster.LeftBehind: {
		Text: "a server that works and is connected learns what was chosen (§2.3)",
		Hint: "How does a server notice that it lacks values? Does it ask for them, and who answers?",
	},
	cluster.StateMachineSafety: {
		Text: "all servers apply the same commands in the same order (§3)",
		Hint: "Does a server apply an instance only after all earlier ones, and only when its value is chosen?",
	},
	cluster.LeaderLasts: {
		Text: "a server begins phase 1 only if it hears from no leader (§3)",
		Hint: "Does a heartbeat start the attempt timer again? Does the leader stop its own?",
	},
	cluster.LeaderIsElected: {
		Text: "a server that hears from no leader tries to become one, by phase 1 for all instances (§3)",
		Hint: "Is Role set, after phase 1 too? Is the attempt timer always set again, with a new random time?",
	},
	cluster.LogIsCompacted: {
		Text: "a snapshot replaces all instances up to the last one that it includes",
	},
	cluster.Linearizability: {
		Text: "a read returns the newest value written before it, and every command takes effect once (§3)",
		Hint: "Is every command applied once, in order, and only when it is chosen? Do the snapshots have everything that this needs?",
	},
	cluster.AppliedOnce: {
		Text: "a client repeats a command if it gets no answer, and the command must still take effect only once",
		Hint: "Does s.Machine get every chosen value, in order? Do snapshots contain the clients' sessions (s.Machine.Snapshot), and are they restored?",
	},
	cluster.ServiceResumes: {
		Text: "clients are answered as long as a majority of the servers works and is connected (§3)",
		Hint: "What happens to a command if another value is chosen in its instance? Are lost messages repeated? Are empty instances filled?",
	},
}
