package broker

import "quorumlab/internal/server/local"

// Memory is an unreplicated in-memory queue. Create one with [NewMemory]. Its Do, Watch and Inspect
// methods behave like those of [Server], but never fail. Its Advance method moves the queue's clock
// forward.
type Memory = local.Memory

// NewMemory returns an empty in-memory queue.
func NewMemory() *Memory { return local.NewMemory() }
