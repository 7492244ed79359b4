package transactions

// dependency is the kind of an edge, which gives the reason that one transaction must precede
// another.
type dependency uint8

const (
	ww    dependency = 1 << iota // the target overwrote a version that the source wrote
	wr                           // the target read a version that the source wrote
	rw                           // the target overwrote a version that the source read (an anti-dependency)
	ahead                        // the source precedes the target in process or real-time order
	pass                         // continues the previous edge through a helper node
)

// edge connects two nodes, each of which is a transaction or a helper node. Helper nodes reduce the
// number of edges: a single path through them can connect a thousand transactions to a thousand
// others.
type edge struct {
	from, to int32
	version  int32 // the version that the source transaction wrote or read
	kind     dependency
	// timed reports whether the dependency relies on process or real-time order to establish which
	// of two versions is newer.
	timed bool
}

// graph is a directed dependency graph. The transactions are numbered first, followed by the helper
// nodes.
type graph struct {
	transactions, nodes int32
	edges               []edge // sorted by source node
	// edges added since the last finish, stored in blocks to avoid the memory cost of growing one
	// slice
	added [][]edge
	first []int32
}

func (g *graph) add(from, to int32, kind dependency, version int32) {
	if from != to {
		g.push(edge{from: from, to: to, version: version, kind: kind})
	}
}

// addTimed adds a dependency that was inferred from real-time order.
func (g *graph) addTimed(from, to int32, kind dependency, version int32) {
	if from != to {
		g.push(edge{from, to, version, kind, true})
	}
}

func (g *graph) push(e edge) {
	if n := len(g.added); n == 0 || len(g.added[n-1]) == cap(g.added[n-1]) {
		g.added = append(g.added, make([]edge, 0, 16<<min(n, 12)))
	}
	block := &g.added[len(g.added)-1]
	*block = append(*block, e)
}

// node adds a helper node and returns its index.
func (g *graph) node() int32 {
	g.nodes++
	return g.nodes - 1
}

// finish merges the newly added edges into g.edges, sorted by source node.
func (g *graph) finish() {
	g.first = make([]int32, g.nodes+2)
	blocks := append([][]edge{g.edges}, g.added...)
	for _, block := range blocks {
		for _, e := range block {
			g.first[e.from+2]++
		}
	}
	for i := 2; i < len(g.first); i++ {
		g.first[i] += g.first[i-1]
	}
	g.edges, g.added = make([]edge, g.first[g.nodes+1]), nil
	for _, block := range blocks {
		for _, e := range block {
			g.edges[g.first[e.from+1]] = e
			g.first[e.from+1]++
		}
	}
}

func (g *graph) out(node int32) []edge { return g.edges[g.first[node]:g.first[node+1]] }

// walk specifies which edges a path through the graph may follow.
type walk struct {
	kinds dependency
	// nonadjacent forbids two consecutive anti-dependency (rw) edges.
	nonadjacent bool
}

// stateOf encodes a search state, which consists of a node and whether it was reached by an
// anti-dependency edge.
func stateOf(node int32, anti bool) int32 {
	if anti {
		return 2*node + 1
	}
	return 2 * node
}

// step returns the search state reached by following e, and reports whether w allows that edge.
func (w walk) step(state int32, e *edge) (next int32, follows bool) {
	switch {
	case e.kind&(w.kinds|pass) == 0 || e.timed && w.kinds&ahead == 0:
		return 0, false
	case !w.nonadjacent:
		return stateOf(e.to, false), true
	case e.kind == pass:
		return stateOf(e.to, state&1 == 1), true
	}
	return stateOf(e.to, e.kind == rw), e.kind != rw || state&1 == 0
}

// components numbers the strongly connected components of the search states, using Tarjan's
// algorithm (1972), and reports whether there is a cycle. States that are not on a cycle have a
// component number of zero or less.
func (g *graph) components(w walk) (component []int32, cyclic bool) {
	component = make([]int32, 2*g.nodes)
	number := make([]int32, 2*g.nodes) // discovery order; 0 means not yet visited
	low := make([]int32, 2*g.nodes)
	type frame struct{ state, next int32 }
	var stack []int32
	var calls []frame
	count, components := int32(0), int32(0)
	for root := int32(0); root < 2*g.nodes; root += 2 {
		if number[root] != 0 {
			continue
		}
		calls = append(calls, frame{root, g.first[root/2]})
		for len(calls) > 0 {
			f := &calls[len(calls)-1]
			s := f.state
			if number[s] == 0 {
				count++
				number[s], low[s] = count, count
				stack = append(stack, s)
			}
			if f.next < g.first[s/2+1] {
				e := &g.edges[f.next]
				f.next++
				to, follows := w.step(s, e)
				if !follows {
					continue
				}
				if number[to] == 0 {
					calls = append(calls, frame{to, g.first[to/2]})
				} else if component[to] == 0 {
					low[s] = min(low[s], number[to])
				}
				continue
			}
			calls = calls[:len(calls)-1]
			if len(calls) > 0 {
				parent := calls[len(calls)-1].state
				low[parent] = min(low[parent], low[s])
			}
			if low[s] != number[s] {
				continue
			}
			components++
			size := 0
			for top := int32(-1); top != s; size++ {
				top = stack[len(stack)-1]
				stack = stack[:len(stack)-1]
				component[top] = components
			}
			if size > 1 {
				cyclic = true
			} else {
				component[s] = -1
			}
		}
	}
	return component, cyclic
}
