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
// clogged, and has a loss probability below 1. It ignores filters and corruption. It evaluates a
// copy of the link, so that the query doesn't affect the run.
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
