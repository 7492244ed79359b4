package transactions

import "slices"

// class is a kind of cycle.
type class struct {
	// start is an edge that every such cycle has. The rest of the cycle follows rest.
	start dependency
	rest  walk
}

// classes are the kinds of cycles without the order of time, from bad to less bad. A
// kind excludes those before it only because they are searched first.
var classes = []class{
	{ww, walk{kinds: ww}},                              // G0
	{wr, walk{kinds: ww | wr}},                         // G1c
	{rw, walk{kinds: ww | wr}},                         // G-single
	{rw, walk{kinds: ww | wr | rw, nonadjacent: true}}, // G-nonadjacent
	{rw, walk{kinds: ww | wr | rw}},                    // G2-item
}

// forbidden returns the cycles that a level forbids.
func (l Level) forbidden() []class {
	switch {
	case l.dirty:
		return classes[:1]
	case l.skew == skewAny:
		return classes[:2]
	case l.skew == skewAdjacent:
		return classes[:4]
	}
	return classes
}

// walk returns the paths that must not lead back to their start at a level.
func (l Level) walk() walk {
	all := l.forbidden()
	w := all[len(all)-1].rest
	w.kinds |= ahead
	return w
}

// maxSteps limits the search for the shortest cycle. It is reached only if thousands of
// transactions depend on each other.
const maxSteps = 100_000_000

// cycles returns the shortest cycle of each class that a level forbids. It leaves out a
// class if a worse cycle implies it.
func (ix *index) cycles(g *graph) [][]edge {
	l := ix.level
	if _, cyclic := g.components(l.walk()); !cyclic {
		return nil
	}
	finder := newFinder(g, ix.isAhead)
	var found [][]edge
	var levels []int // of the found ones
	for _, extra := range []dependency{0, ahead} {
		for i, c := range l.forbidden() {
			implied := slices.ContainsFunc(levels, func(before int) bool { return before <= i && (before > 1) == (i > 1) })
			if implied || extra != 0 && l.order == orderNone {
				continue
			}
			c.rest.kinds |= extra
			if cycle := finder.shortest(c); cycle != nil {
				found, levels = append(found, cycle), append(levels, i)
			}
		}
	}
	if found == nil { // the search was too long
		found = append(found, finder.any(l.walk()))
	}
	return found
}

// finder searches for cycles with breadth-first searches, which share their memory.
type finder struct {
	*graph
	earlier func(a, b int32) bool // whether a is ahead of b in time
	from    []int32               // by state: the edge that led there
	before  []int32               // by state: the state before
	visited []int32               // by state: the last search that came there
	search  int32
	steps   int
}

func newFinder(g *graph, earlier func(a, b int32) bool) *finder {
	return &finder{graph: g, earlier: earlier, from: make([]int32, 2*g.nodes), before: make([]int32, 2*g.nodes), visited: make([]int32, 2*g.nodes)}
}

// shortest returns the shortest cycle of a class, or nil. It tries short ones first,
// because they take little time.
func (f *finder) shortest(c class) []edge {
	whole := c.rest
	whole.kinds |= c.start
	component, cyclic := f.components(whole)
	if !cyclic {
		return nil
	}
	f.steps = 0
	for maxLength := 2; maxLength < 2*int(f.nodes); maxLength *= 2 {
		var best []edge
		for i := range f.edges {
			e := &f.edges[i]
			start := stateOf(e.to, c.rest.nonadjacent && c.start == rw)
			if e.kind != c.start || e.timed && c.rest.kinds&ahead == 0 || component[start] <= 0 || component[start] != component[2*e.from] {
				continue
			}
			if cycle := f.closeCycle(int32(i), start, c.rest, maxLength); cycle != nil {
				best, maxLength = cycle, len(cycle)-1
			}
			if len(best) == 2 || f.steps > maxSteps {
				break
			}
		}
		if best != nil || f.steps > maxSteps {
			return best
		}
	}
	return nil
}

// closeCycle returns the shortest cycle of at most a number of edges that begins with an edge
// and follows a walk. Edges that pass don't count.
func (f *finder) closeCycle(first, start int32, w walk, maxLength int) (cycle []edge) {
	origin := f.edges[first].from
	f.search++
	f.visited[start] = f.search
	f.from[start] = first
	f.before[start] = -1
	now, next := []int32{start}, []int32(nil)
	for length := 1; len(now) > 0 && length <= maxLength && cycle == nil; length++ {
		for i := 0; i < len(now); i++ { // now grows
			state := now[i]
			if state == 2*origin {
				return f.path(state)
			}
			if w.kinds&ahead != 0 && length < maxLength && cycle == nil && state/2 < f.transactions && f.earlier(state/2, origin) {
				cycle = append(f.path(state), edge{from: state / 2, to: origin, kind: ahead})
			}
			out := f.out(state / 2)
			f.steps += len(out)
			for j := range out {
				to, follows := w.step(state, &out[j])
				if !follows || f.visited[to] == f.search || out[j].kind == ahead && length+2 > maxLength {
					continue
				}
				f.visited[to] = f.search
				f.from[to] = f.first[state/2] + int32(j)
				f.before[to] = state
				if out[j].kind == pass {
					now = append(now, to)
				} else {
					next = append(next, to)
				}
			}
		}
		now, next = next, now[:0]
	}
	return cycle
}

// path returns the edges to a state. Those that pass become part of the edge before.
func (f *finder) path(state int32) []edge {
	var edges []edge
	to := int32(-1)
	for ; state >= 0; state = f.before[state] {
		e := f.edges[f.from[state]]
		if to < 0 {
			to = e.to
		}
		if e.kind != pass {
			e.to = to
			edges = append(edges, e)
			to = -1
		}
	}
	slices.Reverse(edges)
	return edges
}

// any returns some cycle of a graph that has one.
func (f *finder) any(w walk) []edge {
	component, _ := f.components(w)
	for i := range f.edges {
		e := &f.edges[i]
		to, follows := w.step(2*e.from, e)
		if follows && e.kind != pass && component[to] > 0 && component[to] == component[2*e.from] {
			if cycle := f.closeCycle(int32(i), to, w, int(f.nodes)); cycle != nil {
				return cycle
			}
		}
	}
	return nil
}

// cycleName returns Adya's name for a cycle, with the suffix that Elle adds if the order
// of time is a part of it.
func (l Level) cycleName(cycle []edge) string {
	var kinds dependency
	antis, adjacent := 0, false
	for i, e := range cycle {
		kinds |= e.kind
		if e.timed {
			kinds |= ahead
		}
		if e.kind == rw {
			antis++
			adjacent = adjacent || cycle[(i+1)%len(cycle)].kind == rw
		}
	}
	name := "G2-item"
	switch {
	case antis == 1:
		name = "G-single"
	case antis > 1 && !adjacent:
		name = "G-nonadjacent"
	case antis == 0 && kinds&wr != 0:
		name = "G1c"
	case antis == 0:
		name = "G0"
	}
	switch {
	case kinds&ahead == 0:
		return name
	case l.order == orderProcess:
		return name + "-process"
	}
	return name + "-realtime"
}
