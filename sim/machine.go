package sim

import (
	"fmt"
	"math/rand/v2"

	"quorumlab/node"
)

// Servers are numbered from 1 and clients from firstClient. An ID therefore tells
// whether a machine is a server, and doesn't depend on the number of other machines.
const firstClient = 1001

// Name returns the name of a machine in traces and messages: S1, S2, ... for servers
// and C1, C2, ... for clients.
func Name(id node.ID) string {
	switch {
	case id == 0:
		return "-"
	case id < firstClient:
		return fmt.Sprintf("S%d", id)
	}
	return fmt.Sprintf("C%d", id-firstClient+1)
}

// machine is one simulated machine. It is one worker with an inbox: calls of its
// handler never overlap, and events wait while it is busy.
type machine struct {
	world   *World
	id      node.ID
	index   int32
	factory node.Factory

	handler     node.Handler // nil while down
	incarnation uint32       // number of crashes and exits so far; events of earlier incarnations are ignored
	up          bool
	booting     bool     // reading its disk before the handler starts
	booted      bool     // has read its disk, but was paused before the handler could start
	stopped     bool     // by the script
	healed      bool     // no longer affected by faults
	host        *machine // see Colocate; usually nil
	condition   machineCondition
	pauses      []Span // only of a client
	clock       clock
	highest     int64 // reading of the clock before any of its changes
	disturbed   int64 // when it last started or had wrong timers, see Rounds

	outages []outage

	inbox     ring[uint32] // slots of waiting events
	busy      bool         // until the CPU time of the last call is over
	outboxDue bool         // the CPU time is over, but the machine was paused before the outbox could be sent
	cost      int64        // of the current call, in nanoseconds
	call      longCall     // the one that keeps it busy
	outbox    []outgoing   // messages sent by a call whose CPU time is not over

	timers  []timer
	random  *rand.Rand
	handled uint64 // number of messages in all incarnations
	work    stream // for the CPU cost of calls
	disk    disk
	rots    int // see DiskState
	rotFile string
	links   []*link // to each machine, by index
}

// outgoing is a message that leaves when the CPU time of the call that sent it is over.
type outgoing struct {
	link    *link
	message node.Message
	seal    uint32 // hash of its content, in strict mode
}

// AddServer adds a server and returns its ID: 1, 2, 3, ... It boots when the world
// runs. There can be at most a thousand.
func (w *World) AddServer(factory node.Factory) node.ID {
	if len(w.servers) == firstClient-1 {
		panic(fmt.Sprintf("sim: more than %d servers", firstClient-1))
	}
	m := w.add(node.ID(len(w.servers)+1), factory)
	w.servers = append(w.servers, m)
	return m.id
}

// AddClient adds a client machine and returns its ID. It boots when the world runs.
// Faults that target servers don't affect clients.
func (w *World) AddClient(factory node.Factory) node.ID {
	m := w.add(node.ID(firstClient+len(w.clients)), factory)
	w.clients = append(w.clients, m)
	return m.id
}

func (w *World) add(id node.ID, factory node.Factory) *machine {
	m := &machine{world: w, id: id, index: int32(len(w.machines)), factory: factory}
	seed := streamOf(w.config.Seed, purposeMachine, uint64(id))
	m.random = rand.New(rand.NewPCG(seed.Uint64(), seed.Uint64()))
	m.work = streamOf(w.config.Seed, purposeWork, uint64(id))
	m.disk = newDisk(m)
	w.machines = append(w.machines, m)
	links := make([]link, 2*len(w.machines)-1) // from and to the others, and to itself
	for i, peer := range w.machines {
		links[2*i].join(m, peer)
		if peer != m {
			links[2*i+1].join(peer, m)
		}
	}
	w.refresh()
	w.At(w.Now(), func() { w.bootIfDown(m) })
	return m
}

// machine returns the machine with the given ID, or nil.
func (w *World) machine(id node.ID) *machine {
	if i := int(id) - 1; i >= 0 && i < len(w.servers) {
		return w.servers[i]
	}
	if i := int(id) - firstClient; i >= 0 && i < len(w.clients) {
		return w.clients[i]
	}
	return nil
}

// Handler returns the handler that runs on a machine, or nil if the machine is down.
func (w *World) Handler(id node.ID) node.Handler {
	if m := w.machine(id); m != nil {
		return m.handler
	}
	return nil
}

// Waiting returns how many events wait in the inbox of a machine, and how many of its syncs are
// under way.
func (w *World) Waiting(id node.ID) (events, syncs int) {
	m := w.machine(id)
	return int(m.inbox.count), len(m.disk.syncs)
}

// Leader returns the server that considers itself the leader, or zero. If there are
// several, it returns the one with the highest term.
func (w *World) Leader() node.ID {
	var leader node.ID
	var highest uint64
	for _, m := range w.servers {
		if l, ok := m.handler.(node.Leader); ok {
			if term, leads := l.Leads(); leads && (leader == 0 || term > highest) {
				leader, highest = m.id, term
			}
		}
	}
	return leader
}

// known returns the machine with an ID that a script has passed. It panics if there is
// none.
func (w *World) known(id node.ID) *machine {
	m := w.machine(id)
	if m == nil {
		panic(fmt.Sprintf("sim: there is no machine %d", id))
	}
	return m
}
