// Package rsm defines replicated state machines: the requests of clients and the
// replies of servers, whatever the protocol between them.
//
// A client sends a [Request] to any server and gets a [Reply]. The request carries a
// command, whose bytes only the [StateMachine] understands. The protocol puts the
// commands into one order, and every replica applies them in that order to its own copy
// of the state machine. Because the state machine is deterministic, all replicas go
// through the same states (Schneider, "Implementing Fault-Tolerant Services Using the
// State Machine Approach", 1990).
//
// # Writing a server
//
// An [Executor] serves the clients. A leader gives it each request with [Executor.Submit], and
// every replica calls [Executor.Apply] for each committed request. A [Journal] keeps what a
// server must not forget in a crash, and holds its messages back until the disk has that.
//
// # Exactly once
//
// A client that gets no answer can't tell a lost request from a lost reply. It sends
// the request again, so the same command may appear in the log twice. [Sessions] make
// the second copy harmless: each client numbers its requests, the replicated state
// keeps the newest answer to each client, and a repeated request gets that answer
// (Ongaro's dissertation, §6.3). A client may therefore have only one outstanding
// request per session. For concurrent requests it opens more sessions, each with a new
// ClientID. Requests without a session or a sequence number are refused. A [Client]
// repeats the requests of one session, and finds the leader for them.
//
// Sessions never expire. Each one costs its newest answer and about 50 bytes, in memory
// and in every snapshot of each replica, for the lifetime of the cluster. Clients
// should therefore reuse their sessions. To expire a session, all replicas would have
// to do so at the same position in the log, based on the log's own clock or on the
// number of sessions. A client that returned later would have to be told, because its
// retry could be applied a second time (ibid.).
//
// # Reading
//
// A client may mark a command that changes nothing as read-only. If the protocol knows
// that its state is recent enough, it answers with [Executor.Read]. Otherwise the
// command goes through the log like any other.
//
// # Time
//
// A state machine that needs the time implements [Stamper]. The server that puts a
// command into the log adds a timestamp from its own clock. All replicas then see the
// same time for the same command, whatever their own clocks say.
//
// # State machines
//
// The scenarios use three small state machines: [Register], [KeyValue] and [Counter].
// Functions such as [Put] return their commands, and functions such as
// [DecodeKeyValueResult] decode their answers. A state machine answers every command.
// If it can't decode one, it changes nothing, because every replica must do the same,
// and the answer decodes as [ErrMalformed].
//
// A register that was never written and a key that was never set have no value. This is
// different from an empty value: comparisons with a missing value always fail. To set a
// missing value, use [PutIfAbsent].
package rsm
