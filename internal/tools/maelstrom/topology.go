package maelstrom

import "math"

// topologies maps each --topology value to a function that returns the neighbours of node i in a
// cluster of n nodes, in Maelstrom's order. The caller filters out i itself and any out-of-range
// indexes.
var topologies = map[string]func(i, n int) []int{
	"line": func(i, _ int) []int { return []int{i - 1, i + 1} },
	"grid": func(i, n int) []int {
		side := int(math.Ceil(math.Sqrt(float64(n))))
		neighbours := []int{i + side, i - side}
		if (i+1)%side != 0 {
			neighbours = append(neighbours, i+1)
		}
		if i%side != 0 {
			neighbours = append(neighbours, i-1)
		}
		return neighbours
	},
	"total": func(_, n int) (all []int) {
		for j := range n {
			all = append(all, j)
		}
		return all
	},
	"tree": tree(2), "tree2": tree(2), "tree3": tree(3), "tree4": tree(4),
}

func tree(children int) func(i, n int) []int {
	return func(i, _ int) []int {
		neighbours := []int{(i - 1) / children}
		for child := range children {
			neighbours = append(neighbours, i*children+1+child)
		}
		return neighbours
	}
}

// topology returns the neighbours of each node.
func topology(name string, nodes []string) map[string][]string {
	all := make(map[string][]string)
	if name == "line" && len(nodes) == 1 { // Maelstrom returns an empty map in this case
		return all
	}
	for i, node := range nodes {
		all[node] = []string{}
		for _, j := range topologies[name](i, len(nodes)) {
			if j >= 0 && j < len(nodes) && j != i {
				all[node] = append(all[node], nodes[j])
			}
		}
	}
	return all
}
