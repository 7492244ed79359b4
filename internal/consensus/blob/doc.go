// Package blob provides immutable byte sequences that are stored either in memory or in a file. It
// allows a state machine's state to be larger than the available memory.
//
// A state machine keeps its data in blobs, and a snapshot is a [List] of blobs. Once package wal
// has written a blob to a snapshot file, the blob releases its memory and reads from that file
// instead. A [Span] is a range within a blob. A blob can also be composed of spans, so that a
// modified piece of a snapshot can refer to its unchanged contents without copying them before it
// is written.
//
// Files are read rather than memory-mapped. As a result, no slice ever points into a file that may
// be removed, every read is verified against a checksum, and the same code runs on every operating
// system and in the simulator.
//
// A state machine has no way to return a disk error. A failed read therefore panics with a
// [ReadError], and the protocol then stops the server.
package blob
