package lab

import "quorumlab/lab/internal/options"

// Settings configure a protocol for a scenario. A protocol ignores settings that it doesn't
// have. The zero value is the default. The fields are:
//
//   - SnapshotEvery (int) is the number of commands between two snapshots. Zero means the protocol's default.
//   - SnapshotFileBytes (int) makes snapshots live on the disk, in files of about this length, as in the queue's
//     server. Zero means that they are also in memory.
//   - Reads (Reads) is the way to answer read-only requests. Empty means through the log.
//   - NoPreVote lets a server run for election without asking whether it could win. A server that doesn't hear from
//     the leader can then depose it, even if the others do.
//   - NoCheckQuorum lets a leader stay leader without hearing from a quorum.
//   - EagerCommit makes leaders send a new commit index at once.
//   - Plain is the same as the setting additions=off, except that a lease keeps the additions that it needs. With
//     terms=own, in a script and in a swarm, it switches off only batching, pipelining, and writing to the leader's
//     disk in parallel with the followers'. Raft still skips whole terms when it looks for the last common entry.
//     Otherwise a follower that is thousands of entries behind would need as many round trips, and no time limit
//     for recovery would hold.
//   - InFlight (int) is the maximum number of uncommitted entries or slots. Zero means the protocol's default.
//   - CandidateBackoff makes servers wait longer after each failed election. Runs have it by default, except with
//     terms=own and in a script. NoBackoff switches it off.
//   - OneByOne allows only membership changes of a single server. Paxos doesn't need this limit, but gets the same
//     changes.
//   - NoLearning gives new servers a vote at once, before they have caught up.
//   - DriftBound (float64) is how many times faster one server's clock may run than another's. Leases depend on it.
//     Zero means the protocol's default.
//   - StopToChange makes Paxos stop the old configuration at each membership change, instead of using the new one a
//     window of slots later. It has no effect on Raft.
//   - FlexibleQuorums makes Paxos's quorums smaller than a majority by one in phase 2, and larger in phase 1. It
//     has no effect on Raft.
//   - Named gives the cluster a name, which the servers store on their disks.
//   - NoBatching makes a leader replicate each command by itself.
//   - NoPipelining makes a leader wait for answers before it sends more commands.
//   - NoParallelWrite makes a leader sync its own log before it sends entries.
//   - NoReorderBuffer makes a follower of Raft reject entries that have overtaken earlier ones.
//   - EarlyRequests makes clients with a Rate begin before the first election. A server of Paxos then takes
//     requests before it leads, and the first one makes it run for election.
//   - EqualTerms gives Paxos the values of Raft's options, instead of those of its DefaultConfig. Runs have it by
//     default, except with terms=own and in a script. See docs/reference/terms.md.
//   - ElectionTimeout (time.Duration) is the shortest time that a server waits for the leader. It waits up to twice
//     as long. Zero means 150 ms.
//   - Heartbeat (time.Duration) is the longest time that a leader stays silent. Zero means a third of
//     ElectionTimeout.
//   - WriteQuorum (int) is the number of servers that must store a command, the leader included. An election then
//     needs all other servers, and one more. Zero means majorities. See Protocol.TakesWriteQuorum.
//   - NoBackoff switches CandidateBackoff off.
//   - Polling makes the consumers of a queue ask for messages, and publishers send one batch at a time.
//
// Those without a type are of type bool.
type Settings = options.Settings

// Reads is a way to answer read-only requests.
type Reads = options.Reads

// The ways.
const (
	ReadLog    = options.ReadLog    // through the log, like a write
	ReadQuorum = options.ReadQuorum // the leader first asks a quorum whether it is still the leader
	ReadLease  = options.ReadLease  // the leader has a lease, which relies on clocks
)
