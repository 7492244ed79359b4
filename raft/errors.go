package raft

import "quorumlab/internal/wal"

// A server that cannot continue passes one of these errors, or a disk error, to node.Env.Exit. The
// errors may be wrapped, so test for them with errors.Is and errors.As.

// ErrDamaged indicates disk corruption that the other servers cannot repair: an unreadable term and
// vote, a malformed record, or any corruption in a single-server cluster. The disk is left
// unchanged. The server must not rejoin the cluster under the same ID, because it could then vote
// twice in a term.
var ErrDamaged = wal.ErrCorrupt

// ClusterError indicates that the disk or a snapshot belongs to a different cluster (see
// Config.Cluster). The server does not modify the disk or install the snapshot.
type ClusterError = wal.ClusterError
