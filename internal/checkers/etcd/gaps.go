package etcd

import (
	"cmp"
	"slices"
)

// gap is a revision with no known writer, for which the search must choose one.
type gap struct {
	revision int64
	tried    int // number of candidate writers tried so far
	changes  int // length of the undo log before this revision
	chosen   int // index of the chosen writer in checker.lost, or none
	// guesses is the combination of guesses being tried for the chosen writer, and guessCount is the
	// number of guesses that the writer requires; see state.guess.
	guesses, guessCount int
}

const none = -1

// anyValue stands for the value that a keys-only range omitted.
const anyValue = -1

// maxGuesses is the maximum number of guesses for which the search tries every combination.
const maxGuesses = 10

// clues holds the information that responses and watch events reveal about the revisions with no
// known writer.
type clues struct {
	// proofs maps a revision with no known writer to a key-value pair that was observed to be
	// written at it. puts maps each key and value to the writes with unknown outcomes that could
	// have stored them, as indexes into checker.lost. In both maps, the value may be anyValue.
	proofs map[int64]pair
	puts   map[[2]int32][]int32
	// removals maps a revision with no known writer to a key that was deleted at it. Among the
	// operations with unknown outcomes, removers lists those that could have deleted each key, and
	// revokers lists the lease revocations, which could have deleted any key. Both hold indexes
	// into checker.lost.
	removals map[int64]int32
	removers map[int32][]int32
	revokers []int32
	// leased marks the keys that a write with an unknown outcome may have attached to a lease, so
	// that a revocation could have deleted them.
	leased map[int32]bool
	// epochs lists the known versions of each key that a write with an unknown outcome may have
	// modified.
	epochs map[int32][]epoch
	// reserved marks each write with an unknown outcome that a read has already tied to a specific
	// revision.
	reserved []bool
	// plan maps a revision with no known writer to the key that was most likely written there.
	// spare maps each key to its writes with unknown outcomes that no read has tied to a revision,
	// as indexes into checker.lost.
	plan  map[int64]int32
	spare map[int32][]int32
}

// epoch is the range of revisions from one known write of a key up to the next.
type epoch struct {
	revision       int64
	unchangedUntil int64 // last revision at which a read still observed this version
	version        int64 // the key's version, or 0 if no read observed it
	open           bool  // whether the observed versions leave the number of writes unknown
}

// prepare collects the evidence from reads and watches that guides the search for the unknown
// writers of the revisions from start to last.
func (c *checker) prepare(start, last int64) {
	if len(c.lost) == 0 {
		return
	}
	c.clues = clues{
		proofs: make(map[int64]pair), puts: make(map[[2]int32][]int32), removals: make(map[int64]int32), removers: make(map[int32][]int32),
		epochs: make(map[int32][]epoch), reserved: make([]bool, len(c.lost)), plan: make(map[int64]int32), spare: make(map[int32][]int32),
		leased: make(map[int32]bool),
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
					for _, stored := range [][2]int32{{s.key, s.value}, {s.key, anyValue}} {
						c.clues.puts[stored] = append(c.clues.puts[stored], int32(index))
					}
					c.clues.epochs[s.key] = []epoch{{revision: start}}
					c.clues.leased[s.key] = c.clues.leased[s.key] || s.lease != 0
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

// findEpochs splits a key's history into revision ranges (epochs) at each known write. It does so
// only for keys that writes with unknown outcomes may also have modified.
func (c *checker) findEpochs(start int64) {
	add := func(key int32, revision int64) {
		if epochs, lost := c.clues.epochs[key]; lost {
			c.clues.epochs[key] = append(epochs, epoch{revision: revision})
		}
	}
	for revision, i := range c.writers {
		o := &c.operations[i]
		branch := o.branch()
		for _, s := range c.steps[branch.first:branch.end] {
			if s.kind != get {
				add(s.key, revision)
			}
		}
	}
	c.eachPair(func(_ int64, p pair) {
		_, known := c.writers[p.revision]
		if known || p.revision <= start {
			return
		}
		proof, proved := c.clues.proofs[p.revision]
		if !proved {
			add(p.key, p.revision)
		}
		if !proved || proof.key == p.key && proof.value == anyValue {
			c.clues.proofs[p.revision] = p
		}
	})
}

// findVersions records, for each known write of a key, the key version that reads observed and the
// last revision at which they still observed that write.
func (c *checker) findVersions() {
	c.eachPair(func(revision int64, p pair) {
		epochs := c.clues.epochs[p.key]
		written := max(p.revision, c.first) // the first epoch holds the initial data
		i, found := slices.BinarySearchFunc(epochs, written, func(e epoch, r int64) int { return cmp.Compare(e.revision, r) })
		if found {
			epochs[i].unchangedUntil, epochs[i].version = max(epochs[i].unchangedUntil, revision), max(epochs[i].version, p.version)
		}
	})
}

// eachPair calls visit for every key-value pair in a response or watch event, along with the
// revision at which the pair was observed.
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
			revision-- // the transaction may have modified the key after reading it
		}
		branch := o.branch()
		steps := c.steps[branch.first:branch.end]
		for n, r := range c.results[o.results.first:o.results.end] {
			for _, p := range c.pairs[r.pairs.first:r.pairs.end] {
				if n < len(steps) && steps[n].keysOnly {
					p.value = anyValue
				}
				visit(revision, p)
			}
		}
	}
}

// fit scores how likely a write with an unknown outcome is to have produced the given revision;
// lower scores are better. It returns false if a read proves that the key was not modified at that
// revision.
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

// nextAttempt returns the writer to try next for g's revision. This is the same writer if it has
// an untried combination of guesses. Otherwise, the writer becomes available for other revisions.
func (c *checker) nextAttempt(g *gap) (writer int32, found bool) {
	g.guesses++
	if g.guesses < 1<<min(g.guessCount, maxGuesses) {
		return c.lost[g.chosen], true
	}
	g.guesses, g.guessCount = 0, 0
	delete(c.revokers, g.revision)
	if g.chosen != none {
		c.used[g.chosen], g.chosen = false, none
	}
	return c.candidate(g)
}

// candidate returns the next untried operation that could have written g's revision. This is either
// a lease revocation, whose response does not reveal whether it deleted any keys, or a write with
// an unknown outcome. If a read or watch event reveals what changed at the revision, only matching
// writes are considered.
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
	// First try the key that checker.plan predicted for this revision, which is usually correct.
	if key, planned := c.clues.plan[g.revision]; planned && skip == 0 {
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
			return false // the candidates are sorted by call time, so all remaining ones were also called too late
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
