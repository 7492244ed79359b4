package sim

import "slices"

// A network fault counts as having taken effect only if it affected a message that could otherwise
// have been delivered.

// idleLink is a link that a fault affected while the machine at either end was down.
type idleLink struct {
	*link
	lastArrival int64 // latest arrival time of the messages that the fault delayed, or zero
}

// anyLink reports whether test returns true for any link between two distinct machines.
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

// changesLink reports whether a fault changes the condition of link l. It leaves the resulting
// condition in w.scratchLink.
func (w *World) changesLink(a *activeFault, l *link) bool {
	w.scratchLink = linkCondition{}
	a.effect.link(l.from, l.to, &w.scratchLink)
	return w.scratchLink != linkCondition{}
}

// expose records that a message is using a link that a fault affects, which is evidence that the
// fault has taken effect. It is called for each active fault when a link recomputes its condition,
// which normally happens only for a message. Bandwidth faults are skipped, because they force every
// link to recompute its condition even without one.
func (w *World) expose(a *activeFault, l *link) {
	if _, isLimit := a.fault.(Bandwidth); !isLimit {
		w.exposeOn(a, l)
	}
}

// exposeOn records that a message is using link l while fault a affects that link. The fault then
// counts as having taken effect if the machines at both ends are running.
func (w *World) exposeOn(a *activeFault, l *link) {
	switch {
	case !a.changes || a.exposed || l.from == l.to || !w.changesLink(a, l):
	case !l.from.inOutage() && !l.to.inOutage():
		a.exposed = true
	case !slices.Contains(a.idleLinks, idleLink{link: l}):
		a.idleLinks = append(a.idleLinks, idleLink{link: l})
	}
}

// exposeLimits is called when a bandwidth limit delays or drops a message on l. It records that the
// responsible Bandwidth faults took effect.
func (w *World) exposeLimits(l *link) {
	for _, a := range w.active {
		if limit, ok := a.fault.(Bandwidth); ok && limit.BytesPerSecond == l.bandwidth {
			w.exposeOn(a, l)
		}
	}
}

// exposeArrival is called when a link blocks a message on arrival. The responsible fault counts as
// having taken effect even if the sender has crashed since sending the message.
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

// endIdleLinks records, when a fault ends, the arrival time of the last message that it delayed on
// each idle link. A link is idle if a machine at one end was down when the fault affected it. The
// time matters because the receiver may have restarted by then.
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

// reachesRunningMachines reports whether a fault affected a link on which a message could have been
// delivered.
func (w *World) reachesRunningMachines(a *activeFault) bool {
	end := w.endOf(a)
	return a.exposed || slices.ContainsFunc(a.idleLinks, func(l idleLink) bool {
		arrivesLater := l.lastArrival > end && runTogether(a.began, end, l.from) && runTogether(end, min(l.lastArrival, w.now), l.to)
		return arrivesLater || runTogether(a.began, end, l.from, l.to)
	})
}
