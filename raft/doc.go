// Package raft implements the Raft consensus algorithm (Ongaro and Ousterhout, "In
// Search of an Understandable Consensus Algorithm", USENIX ATC 2014; below "the paper",
// cited as Raft §n). Read it beside Figure 2 of the paper.
//
// Every server keeps a copy of one log of commands and applies the committed entries,
// in order, to its own state machine. The logs agree, so the state machines do too. One
// server, the leader, decides what is in the log.
//
// # From Figure 2 to the code
//
// Each rule of Figure 2 is listed with its file and its function.
//
// State:
//
//	save currentTerm and votedFor                      election.go: saveTerm
//	save the log                                       replication.go: appendEntries
//	answer only after saving                           journal.go: promise
//	initialise nextIndex and matchIndex                election.go: becomeLeader
//
// The receiver of AppendEntries:
//
//	(1) refuse an older term                           replication.go: receiveAppendEntries
//	(2) refuse if the previous entry doesn't match     log.go: matches
//	(3) delete from a conflicting entry on             replication.go: mergeEntries
//	(4) append the new entries                         replication.go: mergeEntries
//	(5) follow leaderCommit, up to the last new entry  replication.go: receiveAppendEntries
//
// The receiver of RequestVote:
//
//	(1) refuse an older term                           election.go: grantsVote
//	(2) vote once in a term                            election.go: grantsVote
//	(2) vote only for a log that is up-to-date         log.go: upToDate
//
// All servers:
//
//	apply committed entries in order                   commit.go: commit
//	adopt a higher term, and become a follower         election.go: observeTerm
//
// Followers:
//
//	answer candidates and leaders                      server.go: Receive
//	become a candidate after a timeout                 election.go: electionTimeout
//
// Candidates:
//
//	begin a term, vote, and request votes              election.go: startElection
//	lead with the votes of a majority                  election.go: countVotes
//	give way to a new leader                           replication.go: follow
//	try again after a timeout                          election.go: electionTimeout
//
// Leaders:
//
//	send heartbeats                                    replication.go: sendHeartbeats
//	append clients' commands                           client.go: flushBatch
//	send the entries from nextIndex on                 replication.go: replicate
//	on success, raise matchIndex                       replication.go: receiveAppendEntriesReply
//	on a mismatch, lower nextIndex                     replication.go: backUp
//	commit an entry of this term on a majority         commit.go: advanceCommitIndex
//
// InstallSnapshot, in Figure 13 of the extended paper:
//
//	send a chunk                                       install.go: sendPiece
//	receive it                                         install.go: receiveInstallSnapshot
//
// # Terms and elections
//
// Time is divided into numbered terms, with at most one leader each (§5.1). A follower
// that hears from no leader for a random time becomes a candidate: it increments its
// term, votes for itself and requests votes from the others. Each server has one vote
// per term. It refuses it to a candidate whose log is less up-to-date than its own
// (§5.4.1). A candidate with votes from a majority becomes leader. Any two majorities
// share a server, so a term can't have two leaders. A server that sees a higher term
// than its own adopts it and becomes a follower. See election.go.
//
// # Replication
//
// The leader appends each client request to its log and sends it to the followers in
// AppendEntries. Each message also names the entry before the new ones. A follower that
// lacks that entry rejects the message. The leader then moves nextIndex back until the
// logs match, and from there on replaces the follower's entries with its own (§5.3).
// See replication.go.
//
// In the paper, each follower has one RPC under way at a time. Here, the leader sends
// entries without waiting for answers. It keeps no record of messages under way,
// because the consistency check finds every gap: the follower rejects the next message,
// at the latest a heartbeat, and says where to continue. If a message only arrived too
// early, the follower keeps it until the one before it arrives (early.go).
//
// Three more things make commands cheap (dissertation §10.2):
//
//   - Batching: requests that arrive at the same instant, or while the server is
//     busy, share one write and one message. A timer without delay collects them.
//   - ParallelWrite: the leader and its followers write to their disks at the same
//     time.
//   - A message with entries replaces a heartbeat. A busy leader sends no separate
//     heartbeats.
//
// On an idle network, a command takes n-1 messages, their answers, and two message
// delays until it is committed. With ThriftyDelay, it takes fewer messages (thrifty.go).
//
// # Commitment
//
// An entry is committed once a majority stores it durably. From then on it is never
// lost or changed. The leader counts copies only for entries of its own term; these
// commit all entries before them (§5.4.2, Figure 8). That is also why a leader begins
// its term with a no-op entry (§8). See commit.go.
//
// Followers learn the commit index with the next message, or at once with EagerCommit.
//
// # Safer elections
//
// These settings of [Config] come from Ongaro's dissertation ("Consensus: Bridging
// Theory and Practice", Stanford, 2014). Without them, the algorithm is Figure 2 of the
// paper.
//
//   - PreVote: a server that was cut off would return with a higher term and depose a
//     working leader. With PreVote, it first asks whether it could win (prevote.go).
//   - CheckQuorum: a leader without a majority would stay leader, and keep its
//     clients and followers waiting. With CheckQuorum it steps down, and servers that
//     hear from a leader ignore candidates (checkquorum.go).
//   - CandidateTimeoutMin, CandidateTimeoutMax and CandidateBackoff set how soon a
//     candidate that did not win tries again (election.go).
//
// # Reads
//
// A read can go through the log like a write. The leader can also answer it alone, if
// it makes sure that it is still the leader: it asks a majority, or relies on a bound
// on clock drift. See reads.go.
//
// # Compaction
//
// Each server takes snapshots of its state and removes the entries before them from its
// log (snapshot.go). If a follower needs entries that the leader has removed, the
// leader sends it the snapshot in chunks (install.go).
//
// # Membership
//
// The members of the cluster are part of the log. An entry can hold a [Configuration],
// which a server uses as soon as the entry is in its log. Servers are added and removed
// one at a time, or several at once through a joint configuration (configuration.go,
// membership.go). A leader can transfer its leadership to another server, for example
// before it is removed (transfer.go).
//
// # Durability
//
// The log is kept in a write-ahead log. Term and vote, and the snapshot, have their own
// files. An answer is a promise, such as "you have my vote" or "I store these entries",
// so it is sent only after the disk holds what it promises. AppendEntries promises
// nothing about the leader's own disk, so the leader sends it at once and writes in
// parallel. The leader counts its own copy once its disk holds the entries
// (dissertation §10.2.1). See journal.go.
//
// A server stops if its disk reports an error. It never retries a failed sync, because
// the operating system may have marked the lost pages as written (Rebello et al., "Can
// Applications Recover from fsync Failures?", USENIX ATC 2020).
//
// A server with a damaged disk neither votes nor becomes a candidate until its peers
// have restored everything that it may have acknowledged. See repair.go. One kind of
// damage can't be detected: damage to the records of the very last sync looks like a
// write that a crash interrupted.
//
// # Shared memory
//
// An AppendEntries message shares the memory of the leader's log, and all servers share
// the bytes of a command with the client that sent it. Nothing is copied, so nothing
// that was sent may ever change. When a log is truncated, later entries therefore go to
// a new array.
//
// # Errors
//
// An invalid setting is a [ConfigError]. A request or membership change that can't be
// granted is refused, with the reason in the reply. A server that can't continue stops
// (node.Env.Exit) and leaves its disk unchanged. The error is [ErrDamaged] if the
// damage can't be repaired, [ClusterError] if the disk belongs to another cluster, or
// else the error of the disk.
//
// # Observing a server
//
// [Server.State] returns the state of a server, to print or draw. [Invariants] checks
// the servers after every event and names the property that was broken: one from the
// paper's Figure 3, or a rule that follows from it. Marks (note.go) show which rare
// situations a batch of runs has reached. testdata/traces has the examples from the
// papers, message by message.
//
// Some rules have no name in the paper. Invariants reports them under the property that
// they protect. Election Safety covers a candidate that wins without votes from a
// majority. State Machine Safety covers a leader that counts copies of an entry of an
// earlier term (Figure 8), a follower that commits what no leader has committed, and a
// configuration change that begins too early (raft-dev, 2015). In these cases, it may
// take many more steps before a wrong entry is applied.
package raft
