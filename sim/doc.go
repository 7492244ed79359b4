// Package sim simulates machines, their network, disks and clocks, and the faults that
// affect them, in virtual time. A run depends only on its configuration and its seed,
// so it can be repeated exactly.
//
// A [World] is made from a [Config]. Machines are added with the [node.Factory] of
// their protocol. The script, which is the Go code around the run, injects faults and
// calls [World.Run] to advance time.
//
// # Virtual time
//
// Everything that will happen is an event in one queue, ordered by time. The simulator
// takes the first event from the queue, advances the time to it and handles it, which
// may add more events. It never waits: an hour without events takes no real time, and
// an election timeout of 150 ms takes exactly 150 ms of virtual time. Events at the
// same instant happen in the order in which they were caused. Config.ShuffleTies
// instead chooses the order from the seed, to find code that depends on it.
//
// # Machines
//
// A machine is one worker with a first-in-first-out inbox. Messages, expired timers and
// completed syncs wait in the inbox until the worker is free. A handler call takes no
// virtual time, but a message may cost CPU time ([CPU]), per message and per byte.
// Until this time is over, the messages that the handler sent wait in an outbox, and
// the next call waits too. Queues and overload therefore arise by themselves. A crash
// during this time also loses the outbox. A timer with a delay of zero expires after
// everything that is already in the inbox.
//
// Servers are named S1, S2, ... and clients C1, C2, ... They differ only in the faults
// that select them. The first boot is an event like any other, so nothing happens
// before the world runs. A machine whose process exits (see [node.Env]) stays down
// until the script restarts it. If a fault takes the whole machine down, it boots when
// that fault ends. After an exit, the files are unchanged and messages that were
// already sent still leave; a crash can lose both.
//
// Each machine has its own clock, on which its timers run. Faults can make it show a
// wrong time, run too fast or too slowly, or jump. A timer expires when the clock shows
// that it is due, and never earlier. A paused machine does nothing; events collect in
// its inbox until the pause ends.
//
// # The network
//
// Each pair of machines has two links, one in each direction, and each message has a
// number on its link. Its latency, and whether it is lost, duplicated or reordered,
// depends only on the seed, the link and this number ([Network]). Each of these
// properties has its own random numbers. Whether the fifth message from S1 to S2 is
// lost therefore doesn't depend on S3, or on whether messages can be duplicated. A
// message to the sender itself doesn't use the network.
//
// Machines may be in several regions with different distances. Links may have limited
// bandwidth, for which messages queue. Damaged messages are detected by a checksum and
// dropped. Faults can cut links in one or both directions, in the usual shapes of
// partitions ([Shape]), permanently or on and off. They can clog links, which delays
// messages without losing them, slow links down, and drop or delay messages by type
// ([Filter]) or one by one ([OneMessage]). [BareQuorums] and [Stragglers] choose the
// losses and late copies that matter most to a protocol with quorums.
//
// # Disks
//
// A process can read its writes at once, but a write is durable only after a later sync
// has completed ([DiskTiming]). A crash keeps an arbitrary part of the other data,
// chosen by the seed, as a journaling file system would: a prefix of the creations,
// replacements, truncations and removals, and any sectors of appended data. In a third
// of the crashes nothing survives, and in another third everything does.
// [World.CrashStates] lists every state that a crash at this moment can leave.
//
// Faults make disks slow or full, and make reads, writes and syncs fail. They let a
// sync report success without writing, or forget data that it could not write. They
// lose or misdirect sectors and flip bits of durable data. Damage becomes visible when
// the machine boots again after a crash. Until then, the process reads from the
// operating system's cache.
//
// # Faults
//
// A [Fault] is a plain value that says when something happens, to which machines, and
// what. A [Schedule] of faults can be printed, saved, edited and shrunk, because faults
// don't depend on each other. The random choices of a fault, such as the server that
// the [Target] "one" selects, depend only on the seed and the fault itself. Targets
// that name a role are resolved when the fault begins.
//
// A fault doesn't change a machine when it begins and restore it when it ends. If two
// such faults overlapped, the end of the first would undo the second. Instead, whenever
// a fault begins or ends, the simulator computes the condition of every machine and
// link from the configuration and all active faults. A machine crashes when its
// condition changes to down, and boots when it changes back, however many faults are
// involved. [World.Crash] and [World.Restart] count as one more fault.
//
// [Heal] repairs machines and the links between them permanently: machines that are
// down boot, and later faults don't affect them. It begins the second phase of a run,
// in which the healed machines must make progress whatever happens to the others.
//
// In files, a schedule is JSON, with durations and distributions as text:
//
//	{"version":1,"faults":[
//	  {"kind":"crash","start":"2s","end":"4.5s","target":"leader"},
//	  {"kind":"slow-cpu","start":"3s","target":"S1+S2","perMessage":"exponential(5ms)"},
//	  {"kind":"clock-jump","at":"5s","target":"one","by":"-100ms"},
//	  {"kind":"heal","at":"9s","target":"majority+clients"}
//	]}
//
// [ReadSchedule] reads such a file strictly and reports the position of an error.
// [Schedule.ValidateFor] finds faults for machines that don't exist.
//
// # Determinism
//
// The simulator reads no clock, starts no goroutines and never depends on the order of
// a map. Every random number comes from a stream that is made from the seed and a
// purpose. Protocols must be deterministic too, and this is checked. Each event of the
// trace is added to [World.Fingerprint], which is so cheap that it is always on: if two
// fingerprints differ, so do the runs. The fingerprint doesn't cover the content of
// messages, but [Lockstep] does. It runs two worlds side by side and reports the first
// event that differs, even in a single field of a message.
//
// The same configuration gives the same run on any machine, also as WebAssembly, with any
// GOMAXPROCS and with the race detector.
//
// Config.Strict checks that handlers don't change messages after sending them. It
// hashes everything that can be reached from a message, when it is sent and at each
// delivery, and ends the run if the hashes differ.
//
// # Observing a run
//
// An [Observer] gets each [Event] of the trace as it happens, or only events of the
// kinds that it asks for. The function passed to [World.Watch] checks a machine after
// each call of its handler. If it returns an error, for example because an invariant is
// broken, the run ends with a [Failure]. A panic in a handler also ends the run.
// Observers have no effect on the run, and events that are not observed cost only one
// comparison.
//
// Some observers write files: JSON Lines, a log for ShiViz, or a trace for Perfetto.
// [Ring] keeps the last events for a report. [Stats] always counts what happened, so
// that a successful run can show that its faults had an effect. [World.Marks] counts
// the situations that handlers have marked ([node.Mark]), and which faults were active
// at the time.
package sim
