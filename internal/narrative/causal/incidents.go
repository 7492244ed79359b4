package causal

import (
	"slices"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// Incident is something that happens to the cluster between two handler calls.
type Incident struct {
	Kind    IncidentKind
	At      time.Duration
	Next    Index     // first call after the incident
	Order   int       // position among all incidents and fault ends, which may be simultaneous
	Machine node.ID   // for Crashed, Restarted, Paused and Resumed
	Cut     []Link    // for LinksChanged: all links between servers that are now cut
	Fault   sim.Fault // for FaultBegan

	AffectsClients bool   // for LinksChanged: whether links between clients and servers changed too
	Exit           string // for Crashed: the error with which the process exited, if it stopped itself
	Syncing        bool   // for Crashed: whether a disk sync was in progress
}

// IncidentKind is the kind of an [Incident].
type IncidentKind uint8

// The first five kinds are observed effects, whichever fault caused them.
const (
	Crashed IncidentKind = iota + 1
	Restarted
	Paused
	Resumed
	LinksChanged
	FaultBegan
)

// Link is one direction of the connection between two machines.
type Link struct{ From, To node.ID }

func (h *History) addIncident(incident Incident) {
	incident.Next = Index(len(h.Calls))
	incident.Order = h.nextOrder()
	h.Incidents = append(h.Incidents, incident)
}

func (h *History) nextOrder() int { return len(h.Incidents) + len(h.FaultEnds) + 1 }

func (h *History) recordFault(e *sim.Event) {
	fault := e.Note.(sim.Fault)
	if e.Kind == sim.FaultBegan {
		h.addIncident(Incident{Kind: FaultBegan, At: e.At, Fault: fault})
		h.begun = fault
	} else {
		h.FaultEnds = append(h.FaultEnds, Incident{At: e.At, Next: Index(len(h.Calls)), Order: h.nextOrder(), Fault: fault})
	}
	// An exploration does not report its links, but it only ever isolates one server at a time.
	if isolated, _ := sim.TraitsOf(fault).Cuts.Machines(); !h.isSimulated() && len(isolated) > 0 {
		h.recordLinks(func(from, to node.ID) bool {
			return e.Kind == sim.FaultEnded || from != isolated[0] && to != isolated[0]
		})
	}
}

// recordVictims runs during the events after the start of a fault, which has only then taken effect.
func (h *History) recordVictims() {
	if world, ok := h.world.(*sim.World); ok && h.begun != nil {
		h.Victims[h.begun.String()], _ = world.Affected(h.begun)
		if h.LinkFaults == nil {
			h.LinkFaults = make(map[string]sim.Fault)
		}
		h.LinkFaults[h.begun.String()] = world.ResolveLinks(h.begun)
	}
	h.begun = nil
}

func (h *History) recordLinks(connected func(from, to node.ID) bool) {
	var cut []Link
	for from := node.ID(1); int(from) <= len(h.Servers); from++ {
		for to := node.ID(1); int(to) <= len(h.Servers); to++ {
			if from != to && !connected(from, to) {
				cut = append(cut, Link{from, to})
			}
		}
	}
	clientLinks := h.countCutClientLinks(connected)
	affectsClients := clientLinks != h.cutClientLinks
	h.cutClientLinks = clientLinks
	if slices.Equal(cut, h.cut) {
		return
	}
	h.cut = cut
	now := h.world.Now()
	// One fault may change the links in multiple steps, of which only the result matters.
	if n := len(h.Incidents); n > 0 {
		if last := &h.Incidents[n-1]; last.Kind == LinksChanged && last.At == now && int(last.Next) == len(h.Calls) {
			last.Cut = cut
			last.AffectsClients = last.AffectsClients || affectsClients
			return
		}
	}
	h.addIncident(Incident{Kind: LinksChanged, At: now, Cut: cut, AffectsClients: affectsClients})
}

func (h *History) countCutClientLinks(connected func(from, to node.ID) bool) (count int) {
	for server := range h.Servers {
		for client := range h.Clients {
			a, b := node.ID(server+1), ClientID(client+1)
			if h.isSimulated() && (!connected(a, b) || !connected(b, a)) {
				count++
			}
		}
	}
	return count
}

// recordPauses polls the machines, because the simulator does not report the start of a pause, or
// its end if the machine is down. A change that is visible now was made by the previous event.
func (h *History) recordPauses() {
	world, ok := h.world.(*sim.World)
	if !ok {
		return
	}
	poll := func(id node.ID) {
		if world.Paused(id) == h.paused[id] {
			return
		}
		h.paused[id] = !h.paused[id]
		kind := Resumed
		if h.paused[id] {
			kind = Paused
		}
		h.addIncident(Incident{Kind: kind, At: h.latest, Machine: id})
	}
	for i := range h.Servers {
		poll(node.ID(i + 1))
	}
	// A script may have thousands of clients, so we poll only those that are paused or were just now.
	paused := world.PausedClients()
	clients := slices.Concat(h.pausedClients, paused)
	slices.Sort(clients)
	for _, id := range clients {
		if id <= ClientID(len(h.Clients)) {
			poll(id)
		}
	}
	h.pausedClients = paused
}

// Resumed records the end of a machine's pause.
func (h *History) Resumed(id node.ID) {
	h.Record.Resumed(id)
	if h.paused[id] {
		h.paused[id] = false
		h.addIncident(Incident{Kind: Resumed, At: h.world.Now(), Machine: id})
	}
}
