package paxos

import (
	"fmt"

	"quorumlab/internal/wal"
)

// ClusterError indicates that the disk or a snapshot belongs to a different cluster (see
// Config.Cluster). The server exits with this error.
type ClusterError = wal.ClusterError

// ErrCorrupt indicates disk corruption that the other servers cannot repair, such as an unreadable
// promise, or any corruption in a single-server cluster. The server exits with an error that wraps
// ErrCorrupt.
var ErrCorrupt = wal.ErrCorrupt

var errAlone = fmt.Errorf("paxos: part of the log or snapshot is lost, and there is no other server to recover it from: %w", ErrCorrupt)
