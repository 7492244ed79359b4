package sim

import "quorumlab/node"

// WatchLinks registers a function that is called whenever a fault may have broken or restored a
// link. The function is passed a predicate that reports whether the link from one machine to
// another is currently up, meaning that it is not partitioned or clogged, and its loss probability
// is below 1.
func (w *World) WatchLinks(changed func(connected func(from, to node.ID) bool)) {
	w.linksChanged = func() { changed(w.carriesMessages) }
}

// carriesMessages reports whether the link from one machine to another is neither partitioned nor
// clogged, and has a loss probability below 1. It ignores filters and corruption. It does not call
// computeCondition, which would record that the link's faults affected a message.
func (w *World) carriesMessages(from, to node.ID) bool {
	for _, l := range w.known(from).links {
		if l.to.id != to {
			continue
		}
		c := w.config.Network.condition()
		for _, a := range w.active {
			if a.effect.link != nil && l.mayFail() {
				a.effect.link(l.from, l.to, &c)
			}
		}
		return !c.cut && !c.clogged && c.loss < 1
	}
	return false
}
