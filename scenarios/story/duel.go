package story

var duel = Story{
	Name:    "dueling-proposers",
	Title:   "Two proposers prevent each other from having a value chosen",
	Watch:   `How many attempts there are, and whether any value is chosen.`,
	Happens: `Two Paxos proposers prepare in turn. Each gets promises from a majority, but its Accept is refused, because the other one has prepared a higher number in the meantime. So it tries again with an even higher number. After a thousand attempts nothing is chosen. With random pauses between attempts, one of them soon succeeds. With a single proposer there is no duel.`,
	Why:     `Phase 1 stops all older proposals, whichever server made them. Safety needs this, but progress needs one proposer that is left alone for two round trips. No deterministic protocol can guarantee that if delays have no bound and a server may crash (Fischer, Lynch & Paterson, 1985). Random pauses, or a leader that the others trust for a while, make it almost certain.`,
	Read: []string{
		"Lamport, Paxos Made Simple, 2001, §2.4",
		"Fischer, Lynch & Paterson, Impossibility of Distributed Consensus with One Faulty Process, JACM 1985",
		"paxos/synod/testdata/duel.golden: the duel, message by message; paxos/election.go: which server tries, and when",
	},
	Question: `Raft's candidates can duel too. What is that called, and what ends it?`,
	Steps:    []string{"duel"},
	Acts: []Act{
		{Name: "no pauses", Wrong: true, Promise: "a thousand attempts, and nothing is chosen", play: measured("dueling-proposers", 1, "scripted/1000")},
		{Name: "random pauses", Promise: "a value is chosen in each of 50 runs", play: measured("dueling-proposers", 50, "back-off")},
		{Name: "one distinguished proposer", Promise: "the first attempt succeeds", play: measured("dueling-proposers", 50, "distinguished")},
	},
}
