// Package etcdraft is an adapter that tests etcd-io/raft in Quorumlab. To test your own
// implementation, copy this package and replace etcd's protocol with yours.
//
// # What an adapter does
//
// Quorumlab runs a protocol as a [node.Handler] that responds to each [rsm.Request] with an
// [rsm.Reply]. [Server] wraps a [raft.RawNode] which, like a handler, has no goroutines, clock or
// sockets. A RawNode takes input through Tick and Step, and produces output through Ready. The
// adapter is responsible for:
//
//   - Client requests: an [rsm.Executor] tracks pending requests, applies committed entries and
//     responds to clients (requests.go, reads.go).
//   - Time: a [node.Timer] drives Tick (server.go).
//   - Messages: etcd's messages are wrapped in a [Message] and sent unchanged (message.go).
//   - Storage: persistent state is saved in a write-ahead log and restored after a crash (wal.go,
//     journal.go, record.go, snapshot.go).
//   - Status: faults and reports need to know the current leader and term.
//
// [Protocol] describes the adapter to package lab, which then runs it in the same way as the
// built-in Raft and Paxos.
//
// # Durability
//
// A server must not send a vote or acknowledge an entry until the corresponding state is durable.
// With AsyncStorageWrites, etcd-io/raft attaches such messages to a MsgStorageAppend as its
// responses, and the adapter sends them only after the data has been synced. All other messages are
// sent immediately, so the leader and its followers write their logs in parallel.
//
// Some of these responses are addressed to the server itself, for example so that a leader can
// count its own copy of an entry. They are also delayed until the sync completes, in journal.held.
//
// # Batching
//
// The adapter uses a zero-delay timer to process each Ready only after all pending messages.
// Requests that arrive together therefore share one disk write and one message, as they do in
// package raft, which makes the two implementations comparable.
//
// # Randomness
//
// etcd-io/raft is normally nondeterministic, because it generates election timeouts from
// crypto/rand. However, crypto/rand.Reader is a variable, so the adapter replaces it with the
// machine's seeded generator during each handler call (dice.go). The same seed then always produces
// the same run, as a test verifies. The cost is a global lock, which serialises parallel runs.
//
// # Limitations
//
// Lease reads are served as quorum reads. etcd measures its lease in ticks between quorum checks,
// and a paused process does not tick, so a leader could rely on its lease for longer than its
// followers honour it. The adapter also rejects membership changes, although the library supports
// them.
package etcdraft
