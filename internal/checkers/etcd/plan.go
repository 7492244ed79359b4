package etcd

import "slices"

// demand represents a write of a key that must have happened, although no response reported it, and
// lists the revisions at which it could have happened. Each write increments the key's version, so
// the versions that reads return reveal how many such writes there are.
type demand struct {
	key  int32
	gaps []int32
}

// plan predicts which key was written at each revision with no known writer, by matching those
// revisions to the unreported writes that key versions imply. This is a bipartite matching problem,
// which we solve with augmenting paths (Kuhn 1955).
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
		for n, d := range c.demandsOf(key, c.clues.epochs[key], gaps) {
			if n >= len(spare[key]) {
				break
			}
			// Rule out the revisions that the store had already reached before the key's n-th
			// candidate write was called.
			for len(d.gaps) > 0 {
				if _, late := c.tooLate(&c.operations[c.lost[spare[key][n]]], gaps[d.gaps[0]]); !late {
					break
				}
				d.gaps = d.gaps[1:]
			}
			demands = append(demands, d)
		}
	}
	matched := make([]int32, len(gaps)) // for each unexplained revision, the index of the matched write in demands, plus 1
	visited := make([]int32, len(gaps)) // for each unexplained revision, the last augmenting-path search that visited it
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

// demandsOf returns one element for each write of key that its version numbers imply but no
// response reported. It also marks as open the revision ranges whose number of writes is unknown:
// those from the last observed version onwards and, if the store already held data, those before
// the first.
func (c *checker) demandsOf(key int32, epochs []epoch, gaps []int64) (all []demand) {
	var possible []int32
	last := 0 // index of the last epoch with a known version
	for i := range epochs {
		if version := epochs[i].version; version > 0 {
			missing := version - epochs[last].version - int64(i-last)
			if c.open && epochs[last].version == 0 { // the version also counts the writes that predate the history
				missing = 0
				markOpen(epochs[:i])
			}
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
	markOpen(epochs[last:])
	return all
}

func markOpen(epochs []epoch) {
	for i := range epochs {
		epochs[i].open = true
	}
}
