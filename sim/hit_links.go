package sim

import "slices"

// A fault of links has an effect only on a message that could otherwise have arrived.

// idleLink is a link that a fault has changed while one of its ends was down.
type idleLink struct {
	*link
	lastArrival int64 // of the messages that the fault has delayed, or zero
}

// anyLink reports whether a link between two machines passes a test.
func (w *World) anyLink(test func(l *link) bool) bool {
	for _, m := range w.machines {
		for _, l := range m.links {
			if l.from != l.to && test(l) {
				return true
			}
		}
	}
	return false
}

// changesLink reports whether a fault changes a link's condition. It leaves the change in w.scratchLink.
func (w *World) changesLink(a *activeFault, l *link) bool {
	w.scratchLink = linkCondition{}
	a.effect.link(l.from, l.to, &w.scratchLink)
	return w.scratchLink != linkCondition{}
}

// expose is called for each active fault when a link computes its condition, which it does for a message. Only a limit
// of the bandwidth makes links do that without one.
func (w *World) expose(a *activeFault, l *link) {
	if _, isLimit := a.fault.(Bandwidth); !isLimit {
		w.exposeOn(a, l)
	}
}

// exposeOn records that a message uses a link, if the fault changes it.
func (w *World) exposeOn(a *activeFault, l *link) {
	switch {
	case !a.changes || a.exposed || l.from == l.to || !w.changesLink(a, l):
	case !l.from.inOutage() && !l.to.inOutage():
		a.exposed = true
	case !slices.Contains(a.idleLinks, idleLink{link: l}):
		a.idleLinks = append(a.idleLinks, idleLink{link: l})
	}
}

// exposeLimits is called when the bandwidth of a link delays or drops a message.
func (w *World) exposeLimits(l *link) {
	for _, a := range w.active {
		if limit, ok := a.fault.(Bandwidth); ok && limit.BytesPerSecond == l.bandwidth {
			w.exposeOn(a, l)
		}
	}
}

// exposeArrival is called when a link stops an arriving message. That counts even if its sender has crashed since.
func (w *World) exposeArrival(l *link) {
	if !l.from.inOutage() || l.to.inOutage() {
		return
	}
	for _, a := range w.active {
		if a.changes && !a.exposed && a.effect.link != nil && w.changesLink(a, l) {
			a.exposed = w.scratchLink.cut || w.scratchLink.clogged || a.rule != nil && a.rule.stops != nil
		}
	}
}

// endIdleLinks records, at the end of a fault, until when its delayed messages may find their receivers running again.
func (w *World) endIdleLinks(a *activeFault) {
	_, holds := a.fault.(Clog)
	for i := range a.idleLinks {
		switch l := &a.idleLinks[i]; {
		case holds:
			l.lastArrival = w.now + 1
		case a.rule != nil && a.rule.drop < 1:
			l.lastArrival = l.due
		}
	}
}

// reachesRunningMachines reports whether a fault has changed a link on which a message could have arrived.
func (w *World) reachesRunningMachines(a *activeFault) bool {
	end := w.endOf(a)
	return a.exposed || slices.ContainsFunc(a.idleLinks, func(l idleLink) bool {
		arrivesLater := l.lastArrival > end && runTogether(a.began, end, l.from) && runTogether(end, min(l.lastArrival, w.now), l.to)
		return arrivesLater || runTogether(a.began, end, l.from, l.to)
	})
}
