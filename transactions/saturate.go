package transactions

import (
	"cmp"
	"slices"
)

// saturate adds the dependencies that follow from paths of the graph, until there are no
// more. For a version v of a register, its writer w, its reader r and another writer b:
// if b comes before r, it comes before w. If w comes before b, then r does too.
//
// This takes time that grows with the square of the history, so it stops early if there
// are thousands of transactions.
func (ix *index) saturate(g *graph, w walk) {
	reached := make([]int32, 2*g.nodes) // by state: the last writer from which a path led there
	readers := ix.readers()
	steps, timed := 0, w.kinds&ahead != 0
	for more := true; more; {
		more = false
		var fresh []edge
		for k := range ix.initial {
			if ix.lists[k] {
				continue
			}
			writers := ix.writers(int32(k), false)
			for _, b := range writers {
				steps += g.reach(b, w, reached) + len(writers)
				if steps > maxSteps {
					return
				}
				comes := func(t int32) bool { return reached[2*t] == b+1 }
				for _, other := range writers {
					if other == b {
						continue
					}
					v := ix.written(other, int32(k))
					before := comes(other) || w.nonadjacent && reached[2*other+1] == b+1
					for _, r := range readers.of(v) { // b comes before a reader of v
						before = before || r != b && comes(r)
					}
					if !before {
						continue
					}
					own := ix.written(b, int32(k))
					fresh = append(fresh, edge{b, other, own, ww, timed})
					for _, r := range readers.of(own) {
						fresh = append(fresh, edge{r, other, own, rw, timed})
					}
				}
			}
		}
		for _, e := range fresh {
			if e.from != e.to && !g.has(e) {
				g.push(e)
				more = true
			}
		}
		g.finish()
		clear(reached)
	}
}

// complete orders all versions whose order is open, without contradicting the graph.
func (ix *index) complete(g *graph) {
	position := g.topological(walk{kinds: ww | wr | ahead})
	readers := ix.readers()
	for k, initial := range ix.initial {
		writers := ix.writers(int32(k), ix.lists[k])
		slices.SortFunc(writers, func(a, b int32) int { return cmp.Compare(position[a], position[b]) })
		before := initial
		if order := ix.order[k]; len(order) > 0 {
			before = order[len(order)-1]
		}
		for _, t := range writers {
			if w := ix.versions[before].writer; w != none && ix.committed[w] {
				g.add(w, t, ww, before)
			}
			for _, r := range readers.of(before) {
				g.add(r, t, rw, before)
			}
			before = ix.written(t, int32(k))
		}
	}
	g.finish()
}

// topological returns the place of each node in an order that follows a walk, which must
// have no cycles.
func (g *graph) topological(w walk) []int32 {
	missing := make([]int32, g.nodes)
	eachSuccessor := func(node int32, see func(to int32)) {
		for _, e := range g.out(node) {
			if _, follows := w.step(2*node, &e); follows {
				see(e.to)
			}
		}
	}
	var order []int32
	for n := range g.nodes {
		eachSuccessor(n, func(to int32) { missing[to]++ })
	}
	for n := range g.nodes {
		if missing[n] == 0 {
			order = append(order, n)
		}
	}
	position := make([]int32, g.nodes)
	for i := 0; i < len(order); i++ {
		position[order[i]] = int32(i)
		eachSuccessor(order[i], func(to int32) {
			missing[to]--
			if missing[to] == 0 {
				order = append(order, to)
			}
		})
	}
	return position
}

// has reports whether a finished graph has an edge.
func (g *graph) has(e edge) bool {
	for _, known := range g.out(e.from) {
		if known.to == e.to && known.kind == e.kind {
			return true
		}
	}
	return false
}

// reach marks the states after the commit of a transaction, and returns how many edges
// it followed.
func (g *graph) reach(from int32, w walk, reached []int32) (steps int) {
	start := stateOf(from, w.nonadjacent)
	work := []int32{start}
	for len(work) > 0 {
		state := work[len(work)-1]
		work = work[:len(work)-1]
		out := g.out(state / 2)
		steps += len(out)
		for i := range out {
			if to, follows := w.step(state, &out[i]); follows && reached[to] != from+1 {
				reached[to] = from + 1
				work = append(work, to)
			}
		}
	}
	return steps
}
