package sim

import "quorumlab/node"

// WatchLinks registers a function that is called whenever a fault may have broken or restored a
// link. The function is passed a predicate that reports whether messages can currently travel from
// one machine to another.
func (w *World) WatchLinks(changed func(connected func(from, to node.ID) bool)) {
	w.linksChanged = func() { changed(w.carriesMessages) }
}

// carriesMessages reports whether messages can currently travel from one machine to another. It
// evaluates a copy of the link, so that the query doesn't affect the run.
func (w *World) carriesMessages(from, to node.ID) bool {
	for _, l := range w.known(from).links {
		if l.to.id == to {
			copied := *l
			w.computeCondition(&copied)
			return !copied.cut && !copied.clogged && copied.loss < 1
		}
	}
	return false
}
