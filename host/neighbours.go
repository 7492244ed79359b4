package host

import (
	"sync"

	"quorumlab/node"
)

// Neighbours connects servers that run in the same process. They exchange messages in memory, which
// takes less than half the time of a TCP connection. The zero value is ready to use.
type Neighbours struct {
	// Exclusive specifies that these servers are the whole cluster and have no clients. They discard
	// every message that arrives over the network, so that no other process can join them or read
	// their data. It must not be changed after the first server has started.
	Exclusive bool

	mu       sync.RWMutex
	machines map[node.ID]*machine
}

func (n *Neighbours) join(m *machine) {
	if n == nil {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.machines == nil {
		n.machines = make(map[node.ID]*machine)
	}
	n.machines[m.id] = m
}

// leave removes a server, and notifies the others as if its connections had closed.
func (n *Neighbours) leave(m *machine) {
	if n == nil {
		return
	}
	n.mu.Lock()
	delete(n.machines, m.id)
	var others []*machine
	for _, other := range n.machines {
		others = append(others, other)
	}
	n.mu.Unlock()
	for _, other := range others {
		other.network.lost(m.id, m.network.currentGreeting())
	}
}

func (n *Neighbours) isExclusive() bool { return n != nil && n.Exclusive }

func (n *Neighbours) find(id node.ID) *machine {
	if n == nil {
		return nil
	}
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.machines[id]
}
