// Package blob holds bytes that never change, in memory or in a file. It lets a state be
// larger than the memory.
//
// A state machine keeps its data in blobs, and a snapshot is a [List] of them. When package wal
// has written a blob to a file of the snapshot, the blob gives up its memory, and reads that file
// from then on. A [Span] is a part of a blob. A blob may also be composed of spans, so that a
// changed piece of a snapshot needs no copy of its unchanged contents before it is written.
//
// Files are read, not mapped into memory. So no slice ever points into a file that may be
// removed, every read is checked against a checksum, and the code is the same on every system
// and in the simulator.
//
// A state machine has no way to report an error of the disk. A read that fails panics with a
// [ReadError], and the protocol then stops the server.
package blob
