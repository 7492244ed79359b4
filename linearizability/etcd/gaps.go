package etcd

import (
	"cmp"
	"slices"
)

// gap is a revision whose writer is unknown and has to be chosen.
type gap struct {
	revision int64
	tried    int // how many writers
	changes  int // before it
	chosen   int // the place in lost, or none
}

const none = -1

// clues are what the responses tell about the revisions without a known writer.
type clues struct {
	// proofs are keys that were written at these revisions, and puts the places in lost of
	// the writes that may have done it, by key and value.
	proofs map[int64]pair
	puts   map[[2]int32][]int32
	// removals are keys that were deleted at these revisions. removers are the places in
	// lost of the operations that may have done it, by key, and revokers those of the
	// revocations of leases, which may have deleted any.
	removals map[int64]int32
	removers map[int32][]int32
	revokers []int32
	// epochs are the known versions of the keys that lost writes change.
	epochs map[int32][]epoch
	// reserved are the places in lost of writes that a read shows at another revision.
	reserved []bool
	// plan contains keys that must have been written at a gap or near it, and spare the
	// places in lost of the writes that can have done it, by key.
	plan  map[int64]int32
	spare map[int32][]int32
}

// epoch begins with a known write of a key.
type epoch struct {
	revision       int64
	unchangedUntil int64 // the last revision at which a read showed the same version
	version        int64 // or 0 if no read showed it
	open           bool  // whether no later version is known, so that there may be more writes
}

// prepare collects the clues.
func (c *checker) prepare(start, last int64) {
	if len(c.lost) == 0 {
		return
	}
	c.clues = clues{
		proofs: make(map[int64]pair), puts: make(map[[2]int32][]int32), removals: make(map[int64]int32), removers: make(map[int32][]int32),
		epochs: make(map[int32][]epoch), reserved: make([]bool, len(c.lost)), plan: make(map[int64]int32), spare: make(map[int32][]int32),
	}
	for _, o := range c.observed {
		if _, known := c.writers[o.revision]; !known && o.removed {
			c.clues.removals[o.revision] = o.key
		}
	}
	for index, i := range c.lost {
		o := &c.operations[i]
		if o.kind == revoke {
			c.clues.revokers = append(c.clues.revokers, int32(index))
		}
		for _, branch := range []span{o.then, o.otherwise} {
			for _, s := range c.steps[branch.first:branch.end] {
				if s.kind == put {
					c.clues.puts[[2]int32{s.key, s.value}] = append(c.clues.puts[[2]int32{s.key, s.value}], int32(index))
					c.clues.epochs[s.key] = []epoch{{revision: start}}
				}
				if s.kind == remove {
					c.clues.removers[s.key] = append(c.clues.removers[s.key], int32(index))
				}
			}
		}
	}
	c.findEpochs(start)
	for _, epochs := range c.clues.epochs {
		slices.SortFunc(epochs, func(a, b epoch) int { return cmp.Compare(a.revision, b.revision) })
	}
	c.findVersions()
	for _, p := range c.clues.proofs {
		if puts := c.clues.puts[[2]int32{p.key, p.value}]; len(puts) == 1 {
			c.clues.reserved[puts[0]] = true
		}
	}
	var gaps []int64
	for revision := start + 1; revision <= last && len(gaps) <= len(c.operations); revision++ {
		_, known := c.writers[revision]
		_, removed := c.clues.removals[revision]
		if _, proved := c.clues.proofs[revision]; !known && !proved && !removed {
			gaps = append(gaps, revision)
		}
	}
	c.plan(gaps)
}

// findEpochs finds the known writes of the keys.
func (c *checker) findEpochs(start int64) {
	add := func(key int32, revision int64) {
		if epochs, lost := c.clues.epochs[key]; lost {
			c.clues.epochs[key] = append(epochs, epoch{revision: revision})
		}
	}
	for revision, i := range c.writers {
		o := &c.operations[i]
		branch := o.then
		if o.failed {
			branch = o.otherwise
		}
		for _, s := range c.steps[branch.first:branch.end] {
			if s.kind != get {
				add(s.key, revision)
			}
		}
	}
	c.eachPair(func(_ int64, p pair) {
		_, known := c.writers[p.revision]
		if _, proved := c.clues.proofs[p.revision]; !known && !proved && p.revision > start {
			c.clues.proofs[p.revision] = p
			add(p.key, p.revision)
		}
	})
}

// findVersions notes what reads show about the eras.
func (c *checker) findVersions() {
	c.eachPair(func(revision int64, p pair) {
		epochs := c.clues.epochs[p.key]
		i, found := slices.BinarySearchFunc(epochs, p.revision, func(e epoch, r int64) int { return cmp.Compare(e.revision, r) })
		if found {
			epochs[i].unchangedUntil, epochs[i].version = max(epochs[i].unchangedUntil, revision), max(epochs[i].version, p.version)
		}
	})
}

// eachPair visits the keys in the responses and events, with the revision at which they
// were read.
func (c *checker) eachPair(visit func(revision int64, p pair)) {
	for _, o := range c.observed {
		if !o.removed {
			visit(o.revision, pair{key: o.key, value: o.value, revision: o.revision})
		}
	}
	for _, i := range c.known {
		o := &c.operations[i]
		revision := o.revision
		if o.kind == read && o.argument != 0 {
			revision = o.argument
		} else if o.kind == txn {
			revision-- // it may have changed the key itself
		}
		for _, r := range c.results[o.results.first:o.results.end] {
			for _, p := range c.pairs[r.pairs.first:r.pairs.end] {
				visit(revision, p)
			}
		}
	}
}

// fit says how well a lost write fits a gap. The lower, the better. It returns false if
// the write is impossible there, because a read shows that nothing changed the key.
func (c *checker) fit(index int, revision int64) (fit int, possible bool) {
	o := &c.operations[c.lost[index]]
	if o.kind != txn || o.conditions.first != o.conditions.end || o.then.end-o.then.first != 1 || c.steps[o.then.first].kind != put {
		return 1, true
	}
	key := c.steps[o.then.first].key
	epochs := c.clues.epochs[key]
	i, found := slices.BinarySearchFunc(epochs, revision, func(e epoch, r int64) int { return cmp.Compare(e.revision, r) })
	i--
	if found || i < 0 {
		return 1, true
	}
	planned, isPlanned := c.clues.plan[revision]
	switch {
	case revision <= epochs[i].unchangedUntil:
		return 0, false
	case isPlanned && planned == key:
		return 0, true
	case epochs[i].open:
		return 1, true
	}
	return 2, true
}

// free forgets the writer of a gap.
func (c *checker) free(g *gap) {
	delete(c.revokers, g.revision)
	if g.chosen != none {
		c.used[g.chosen], g.chosen = false, none
	}
}

// candidate returns the next operation that may have written a revision: a revocation of
// a lease, whose response doesn't tell whether it deleted keys, or a lost write. If a read
// shows a key of the revision, the write must fit.
func (c *checker) candidate(g *gap) (writer int32, found bool) {
	skip := g.tried
	g.tried++
	for index := c.from(g.revision); index < len(c.known) && c.operations[c.known[index]].revision == g.revision; index++ {
		i := c.known[index]
		if _, late := c.tooLate(&c.operations[i], g.revision); c.operations[i].kind != revoke || late {
			continue
		}
		if skip == 0 {
			c.revokers[g.revision] = i
			return i, true
		}
		skip--
	}
	proof, proved := c.clues.proofs[g.revision]
	if key, planned := c.clues.plan[g.revision]; planned && skip == 0 { // the best option, which is usually right
		for _, index := range c.clues.spare[key] {
			if _, late := c.tooLate(&c.operations[c.lost[index]], g.revision); late {
				break
			}
			if fit, possible := c.fit(int(index), g.revision); possible && fit == 0 && !c.used[index] {
				g.chosen, c.used[index] = int(index), true
				return c.lost[index], true
			}
		}
	}
	type option struct{ index, fit int }
	var options []option
	consider := func(index int) bool {
		if _, late := c.tooLate(&c.operations[c.lost[index]], g.revision); late {
			return false // like all that were called later
		}
		if fit, possible := c.fit(index, g.revision); possible && !c.used[index] {
			options = append(options, option{index, fit})
		}
		return true
	}
	removed, isRemoval := c.clues.removals[g.revision]
	switch {
	case proved:
		for _, index := range c.clues.puts[[2]int32{proof.key, proof.value}] {
			consider(int(index))
		}
	case isRemoval:
		for _, index := range slices.Concat(c.clues.removers[removed], c.clues.revokers) {
			consider(int(index))
		}
	default:
		for index := range c.lost {
			if !c.clues.reserved[index] && !consider(index) {
				break
			}
		}
	}
	if skip >= len(options) {
		return 0, false
	}
	slices.SortStableFunc(options, func(a, b option) int { return cmp.Compare(a.fit, b.fit) })
	g.chosen = options[skip].index
	c.used[g.chosen] = true
	return c.lost[g.chosen], true
}
