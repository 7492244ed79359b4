// Package synod is a minimal implementation of single-decree Paxos. Read it before package paxos,
// alongside Lamport's "Paxos Made Simple" (2001), which comments cite as Paxos Made Simple §n. The
// package is named after the Synod, the assembly that passes a single decree in "The Part-Time
// Parliament" (1998).
//
// There are three roles, each running on separate machines and implemented in a separate file:
//
//   - A [Proposer] tries to get its value chosen. Each attempt uses a new proposal number and has
//     two phases. In phase 1, the proposer asks the acceptors for a promise ([Prepare]). In phase
//     2, it asks them to accept a value ([Accept]).
//   - An [Acceptor] accepts proposals, and may accept multiple proposals with increasing numbers.
//     It durably stores the highest number that it has promised and the last proposal that it
//     accepted.
//   - A [Learner] finds out which value was chosen.
//
// A value is chosen once a majority of the acceptors has accepted the same proposal with that
// value. This is the case as soon as the proposal is durable on the last of those acceptors, even
// if no machine ever finds out.
//
// # Why at most one value is chosen
//
// An acceptor that responds to Prepare(n) promises not to accept any proposal numbered less than n,
// and reports the last proposal that it accepted. A proposer continues once it has promises from a
// majority. Any two majorities intersect, so if a value has been chosen with a lower number, or
// still could be, at least one promise reports it. The proposer must then propose the reported
// value with the highest number. It may propose its own value only if no promise reports a value.
//
// # Why it may take forever
//
// "It's easy to construct a scenario in which two proposers each keep issuing a sequence of
// proposals with increasing numbers, none of which are ever chosen" (Paxos Made Simple §2.4).
// testdata/duel.golden shows such a duel. This is not a flaw specific to Paxos: in an asynchronous
// system in which machines can crash, every consensus algorithm has executions that never terminate
// (Fischer, Lynch and Paterson, 1985). Such an execution requires an unlucky message order over and
// over again, so a random delay before each retry ends it in practice; see Config.Backoff.
//
// # From one value to many
//
// Package paxos runs one instance of this protocol for each slot of a log. Each server plays all
// three roles, and phase 1 covers all slots together. Usually only one proposer, the leader, is
// active, so duels are rare.
package synod
