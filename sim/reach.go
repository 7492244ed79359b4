package sim

// A script creates a client for each request, so a world can contain thousands of clients that no
// fault has ever selected. Such bystanders are healthy, and every fault treats their links alike. The
// functions in this file let a fault skip them, so that its cost does not grow with their number.

// extendReach records that a fault has selected m. It must be called before the fault changes m or
// treats its links differently from those of other clients.
func (w *World) extendReach(m *machine) { w.reach = max(w.reach, int(m.index)+1) }

// reached returns a prefix of w.machines that contains every server, and every client that a fault
// has ever selected.
func (w *World) reached() []*machine { return w.machines[:w.reach] }

// representatives is like reached, but adds two bystanders, which stand for all the others and for
// the links between them.
func (w *World) representatives() []*machine {
	if w.wiring != nil { // each link may be different
		return w.machines
	}
	return w.machines[:min(w.reach+2, len(w.machines))]
}

// anyPair reports whether test returns true for any two distinct representatives.
func (w *World) anyPair(test func(from, to *machine) bool) bool {
	machines := w.representatives()
	// Nearly every fault affects a server's links, so those are tried before the far more numerous
	// links between clients.
	for _, server := range w.servers {
		for _, peer := range machines {
			if peer == server {
				continue
			}
			if test(server, peer) || test(peer, server) {
				return true
			}
		}
	}
	clients := w.representativeClients()
	for _, from := range clients {
		for _, to := range clients {
			if from != to && test(from, to) {
				return true
			}
		}
	}
	return false
}

func (w *World) representativeClients() []*machine {
	return w.clients[:len(w.representatives())-len(w.servers)]
}
