package story

var duel = Story{
	Name:    "dueling-proposers",
	Title:   "Two proposers keep preempting each other, so no value is chosen",
	Watch:   `The number of attempts, and whether a value is ever chosen.`,
	Happens: `Two Paxos proposers take turns running phase 1. Each receives promises from a majority, but its Accept is rejected because the other proposer has since prepared a higher proposal number, so it retries with an even higher number. After a thousand attempts, no value has been chosen. With random backoff between attempts, one proposer soon succeeds. With a single proposer, there is no contention at all.`,
	Why:     `Phase 1 preempts all earlier proposals, whichever server made them. This is necessary for safety, but progress requires one proposer to run uninterrupted for two round trips. No deterministic protocol can guarantee that if delays are unbounded and a server may crash (Fischer, Lynch & Paterson, 1985). Random backoff or a stable leader makes progress almost certain in practice.`,
	Read: []string{
		"Lamport, Paxos Made Simple, 2001, §2.4",
		"Fischer, Lynch & Paterson, Impossibility of Distributed Consensus with One Faulty Process, JACM 1985",
		"paxos/synod/testdata/duel.golden: a message-by-message trace; paxos/election.go: when a server tries to become leader",
	},
	Question: `Raft candidates can also compete with each other. What is that called, and how does Raft resolve it?`,
	Steps:    []string{"duel"},
	Acts: []Act{
		{Name: "no pauses", Wrong: true, Promise: "no value is chosen in a thousand attempts", play: measured("dueling-proposers", 1, "scripted/1000")},
		{Name: "random pauses", Promise: "a value is chosen in each of 50 runs", play: measured("dueling-proposers", 50, "back-off")},
		{Name: "one distinguished proposer", Promise: "the first attempt succeeds", play: measured("dueling-proposers", 50, "distinguished")},
	},
}
