package broker

import "quorumlab/internal/server/local"

// Memory is a queue in memory, without replication. Create it with [NewMemory]. Its methods Do, Watch,
// Inspect and Upgraded are like those of [Server], and never fail. Advance(d) sets its clock forward.
type Memory = local.Memory

// NewMemory returns an empty queue.
func NewMemory() *Memory { return local.NewMemory() }
