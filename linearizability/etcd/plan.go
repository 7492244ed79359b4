package etcd

import "slices"

// demand is a write of a key that must be at one of several gaps: the key's version grows
// by one with each write, so reads show how many are missing.
type demand struct {
	key  int32
	gaps []int32
}

// plan finds a gap for each demand. This is a bipartite matching, which is found by
// augmenting paths (Kuhn 1955).
func (c *checker) plan(gaps []int64) {
	spare := c.clues.spare
	for index, i := range c.lost {
		o := &c.operations[i]
		for _, s := range c.steps[o.then.first:o.then.end] {
			if s.kind == put && !c.clues.reserved[index] {
				spare[s.key] = append(spare[s.key], int32(index))
			}
		}
	}
	var demands []demand
	for _, key := range sorted(c.clues.epochs) {
		for n, d := range demandsOf(key, c.clues.epochs[key], gaps) {
			if n >= len(spare[key]) {
				break
			}
			// The first n writes of the key must have been called before.
			for len(d.gaps) > 0 {
				if _, late := c.tooLate(&c.operations[c.lost[spare[key][n]]], gaps[d.gaps[0]]); !late {
					break
				}
				d.gaps = d.gaps[1:]
			}
			demands = append(demands, d)
		}
	}
	matched := make([]int32, len(gaps)) // the demand at a gap, plus 1
	visited := make([]int32, len(gaps)) // the last search that came there
	var index func(d, search int32) bool
	index = func(d, search int32) bool {
		for _, g := range demands[d].gaps {
			if visited[g] == search {
				continue
			}
			visited[g] = search
			if matched[g] == 0 || index(matched[g]-1, search) {
				matched[g] = d + 1
				return true
			}
		}
		return false
	}
	for d := range demands {
		index(int32(d), int32(d)+1)
	}
	for g, d := range matched {
		if d > 0 {
			c.clues.plan[gaps[g]] = demands[d-1].key
		}
	}
}

func sorted(epochs map[int32][]epoch) []int32 {
	keys := make([]int32, 0, len(epochs))
	for key := range epochs {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}

// demandsOf returns the missing writes of a key, and marks the eras in which there may be
// more.
func demandsOf(key int32, epochs []epoch, gaps []int64) (all []demand) {
	var possible []int32
	last := 0 // the last era with a known version
	for i := range epochs {
		if version := epochs[i].version; version > 0 {
			missing := version - epochs[last].version - int64(i-last)
			for range min(missing, int64(len(possible))) {
				all = append(all, demand{key, possible})
			}
			possible, last = nil, i
		}
		first, _ := slices.BinarySearch(gaps, max(epochs[i].revision, epochs[i].unchangedUntil)+1)
		for g := first; g < len(gaps) && (i+1 == len(epochs) || gaps[g] < epochs[i+1].revision); g++ {
			possible = append(possible, int32(g))
		}
	}
	for i := last; i < len(epochs); i++ {
		epochs[i].open = true
	}
	return all
}
