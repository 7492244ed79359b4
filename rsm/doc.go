// Package rsm defines the interface of a replicated state machine, including the requests and
// replies that clients and servers exchange. It is independent of the consensus protocol.
//
// A client sends a [Request] to any server and receives a [Reply]. The request carries a command,
// which is opaque to everything but the [StateMachine]. The protocol arranges all commands in a
// single order, and every replica applies them in that order to its own copy of the state machine.
// Because the state machine is deterministic, all replicas pass through the same states (Schneider,
// "Implementing Fault-Tolerant Services Using the State Machine Approach", 1990).
//
// # Writing a server
//
// An [Executor] handles the interaction with clients. The leader passes each request to
// [Executor.Submit], and every replica calls [Executor.Apply] for each committed request. A
// [Journal] stores the state that must survive a crash, and delays outgoing messages until that
// state is durable.
//
// # Exactly once
//
// A client that receives no response can't tell whether the request or the reply was lost. It has
// to retry, so the same command may appear in the log twice. [Sessions] make the duplicate
// harmless: each client numbers its requests, the replicated state stores the latest result for
// each client, and a duplicate request receives the stored result (Ongaro's dissertation, §6.3). A
// client may therefore have only one outstanding request per session. To issue concurrent requests,
// it opens multiple sessions, each with a different ClientID. Requests without a session or a
// sequence number are rejected. A [Client] implements retries and leader discovery for a single
// session.
//
// Sessions never expire. Each session occupies about 50 bytes plus the size of its latest result,
// in every replica's memory and in every snapshot, for the lifetime of the cluster. Clients should
// therefore reuse their sessions. Expiry would require all replicas to discard a session at the
// same log position, based on timestamps in the log or on the number of sessions. A client whose
// session had expired would also have to be notified, because its retry could otherwise be applied
// a second time (ibid.).
//
// # Reading
//
// A client may mark a command that doesn't modify the state as read-only. If the protocol can
// establish that its state is sufficiently up to date, it serves the request with [Executor.Read].
// Otherwise, the command goes through the log like any other.
//
// # Time
//
// A state machine that needs the current time implements [Stamper]. The server that appends a
// command to the log adds a timestamp from its local clock. All replicas then see the same time for
// that command, regardless of their own clocks.
//
// # State machines
//
// The scenarios use three small state machines: [Register], [KeyValue] and [Counter]. Functions
// such as [Put] encode their commands, and functions such as [DecodeKeyValueResult] decode their
// results. A state machine returns a result for every command. Because all replicas must behave
// identically, a command that can't be decoded leaves the state unchanged and produces a result
// that decodes as [ErrMalformed].
//
// A register that has never been written, or a key that has never been set, has no value. A missing
// value is distinct from an empty one, and a compare-and-set on a missing value always fails. To
// set a value only if it is missing, use [PutIfAbsent].
package rsm
