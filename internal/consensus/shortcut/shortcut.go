// Package shortcut lets a simulation disable the two client safeguards in §8 of the Raft paper.
// Only packages rsm and lab may import it, so that a real server always keeps both safeguards.
package shortcut

import "quorumlab/node"

// Env is an environment in which an rsm.Executor gives up linearizability.
type Env struct {
	node.Env
	LocalReads      bool // every server serves reads from its applied state
	NoDeduplication bool // every copy of a request is applied
}
