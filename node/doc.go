// Package node defines the interface between a protocol and the environment that runs it.
//
// A protocol is a [Handler]: a state machine that reacts only to messages, timers and completed
// disk syncs. A handler has no goroutines, locks, clocks or sockets. Instead, it uses its [Env] to
// send messages, set timers, write to a disk and generate random numbers. The same handler
// therefore runs unchanged in the simulator of package sim, in a test that calls its four methods
// directly, or on a real network.
//
// # Time
//
// A call to a handler takes no virtual time. Each machine is a single worker that processes the
// events in its inbox one at a time, in order. A timer with a delay of zero fires after all events
// that are already in the inbox, which lets a protocol collect requests into a batch.
//
// # Durability
//
// A protocol writes to named files on a [Disk], and can read the data back immediately. A crash may
// destroy any data that is not covered by a completed sync. Syncs are asynchronous: the handler
// calls [Disk.Sync], continues to receive messages, and learns the result through [Handler.Synced].
// A message that depends on durable state, such as a vote, must not be sent until that state has
// been synced.
//
// # Crash and restart
//
// A [Factory] creates a new handler each time a machine boots. A crash discards the handler and its
// memory, and the old handler receives no more calls. The new handler's Start method recovers its
// state from the disk.
//
// Package node imports only the standard library, so a protocol that is written for it doesn't
// depend on the rest of Quorumlab.
package node
