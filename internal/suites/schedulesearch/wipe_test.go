package schedulesearch

import (
	"errors"
	"slices"

	"quorumlab/internal/simulation/fakedisk"
	"quorumlab/internal/wal"
	"quorumlab/node"
	"quorumlab/paxos"
)

// recovery models how a queue server that has lost its disk bounds its loss (mq/broker/witness.go).
// Each peer responds in the next step that includes it.
type recovery struct {
	loss    wal.Loss
	awaited []node.ID
}

// canRepair reports whether the queue server guarantees a repair in such a cluster.
func (c cluster) canRepair() bool {
	return c.Paxos != nil && c.Machines == len(c.members()) && c.Paxos.Phase1Quorum == 0
}

func (m *machine) wipe() {
	if m.Exited != nil {
		return
	}
	m.Kill()
	m.Storage, m.Exited, m.corrupted, m.recovery = fakedisk.Disk{}, errors.New("wiped"), true, recovery{}
	for _, other := range m.world.machines {
		if other != m {
			m.awaited = append(m.awaited, other.ID())
		}
	}
}

// hearFrom adds a peer's bounds, and starts the server once all peers have responded.
func (m *machine) hearFrom(peer *machine) {
	if peer.Exited != nil || !slices.Contains(m.awaited, peer.ID()) {
		return
	}
	m.awaited = slices.DeleteFunc(m.awaited, func(id node.ID) bool { return id == peer.ID() })
	s, window := peer.server.(*paxos.Server).State(), paxos.Slot(m.world.Cluster.Paxos.Window)
	m.loss.Round = m.world.highestTerm // the invariants also demand the promises that no longer matter
	m.loss.Slot = max(m.loss.Slot, uint64(max(s.Last, s.Chosen, s.RepairThrough)+window))
	if len(m.awaited) == 0 {
		m.world.fail(wal.MarkLoss(&m.Storage, "paxos", m.loss))
		m.Storage.Sync()
		m.Storage.EndSync(nil)
		m.boot()
	}
}
