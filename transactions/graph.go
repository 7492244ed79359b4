package transactions

// dependency is the kind of an edge: why one transaction comes before another.
type dependency uint8

const (
	ww    dependency = 1 << iota // it wrote a version that the other replaced
	wr                           // it wrote a version that the other read
	rw                           // it read a version that the other replaced
	ahead                        // it was earlier, in the order that the level keeps
	pass                         // continues the edge before it
)

// edge leads from one transaction to another, or through helper nodes, which save edges:
// a single path through them can connect a thousand transactions with a thousand others.
type edge struct {
	from, to int32
	version  int32 // the one that was written or read first
	kind     dependency
	// timed means that the dependency follows from the order that the level keeps, which
	// shows that one version is newer than another.
	timed bool
}

// graph is a directed graph. The first nodes are the transactions.
type graph struct {
	transactions, nodes int32
	edges               []edge   // sorted by from
	added               [][]edge // since finish, in blocks, because a growing slice needs much more memory
	first               []int32
}

func (g *graph) add(from, to int32, kind dependency, version int32) {
	if from != to {
		g.push(edge{from: from, to: to, version: version, kind: kind})
	}
}

// addTimed adds a dependency that follows from the order of time.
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

// node adds a helper node.
func (g *graph) node() int32 {
	g.nodes++
	return g.nodes - 1
}

// finish sorts the edges by their first node.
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

// walk says which paths are followed.
type walk struct {
	kinds dependency
	// nonadjacent forbids two anti-dependencies in a row.
	nonadjacent bool
}

// A state is a node, and whether the last edge to it was an anti-dependency.
func stateOf(node int32, anti bool) int32 {
	if anti {
		return 2*node + 1
	}
	return 2 * node
}

// step returns the state after an edge, or false if the walk must not follow it.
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

// components numbers the strongly connected components of the states, with the algorithm
// of Tarjan (1972). States that aren't on a cycle get 0.
func (g *graph) components(w walk) (component []int32, cyclic bool) {
	component = make([]int32, 2*g.nodes)
	number := make([]int32, 2*g.nodes) // in the order of discovery; 0 is new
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
