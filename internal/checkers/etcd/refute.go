package etcd

import (
	"cmp"
	"slices"
)

// facts maps each key to the changes that definitely happened, regardless of which writes with
// unknown outcomes took effect. Each list is sorted by revision.
type facts map[int32][]fact

// fact is a change to a key made by a known writer. For a deletion, value is 0.
type fact struct {
	revision int64
	value    int32
	removed  bool
	lease    int64
}

func (c *checker) findFacts() facts {
	all := make(facts)
	for revision, i := range c.writers {
		o := &c.operations[i]
		if o.unknown {
			continue
		}
		branch := o.branch()
		for n, s := range c.steps[branch.first:branch.end] {
			answer := int(o.results.first) + n
			if s.kind == put || s.kind == remove && answer < int(o.results.end) && c.results[answer].deleted {
				all[s.key] = append(all[s.key], fact{revision, s.value, s.kind == remove, s.lease})
			}
		}
	}
	for _, changes := range all {
		slices.SortFunc(changes, func(a, b fact) int { return cmp.Compare(a.revision, b.revision) })
	}
	return all
}

// last returns the last definite change to key at or before the given revision.
func (f facts) last(key int32, revision int64) (last fact, found bool) {
	for _, change := range f[key] {
		if change.revision > revision {
			break
		}
		last, found = change, true
	}
	return last, found
}

// refuted reports whether operation i's response is incorrect no matter which writes with unknown
// outcomes took effect, in which case the search can stop.
func (c *checker) refuted(i int32) bool {
	if known, any := c.verdicts[i]; any {
		return known
	}
	if c.facts == nil {
		c.facts, c.verdicts = c.findFacts(), make(map[int32]bool)
	}
	c.verdicts[i] = c.refute(&c.operations[i])
	return c.verdicts[i]
}

func (c *checker) refute(o *operation) bool {
	if o.unknown {
		return false
	}
	at, branch := o.revision, o.branch()
	if o.kind == read && o.argument != 0 {
		at = o.argument
	}
	if c.wrote(o) {
		at-- // the transaction's conditions and reads precede its own writes
	}
	if o.kind == txn && !o.failed {
		for _, condition := range c.conditions[o.conditions.first:o.conditions.end] {
			if condition.version == 0 && !c.canBe(condition.key, condition.revision, at) {
				return true
			}
		}
	}
	answers := c.results[o.results.first:o.results.end]
	for n, s := range c.steps[branch.first:branch.end] {
		if s.kind != get || n >= len(answers) {
			continue
		}
		pairs := c.pairs[answers[n].pairs.first:answers[n].pairs.end]
		for _, p := range pairs {
			if p.revision <= at && (!c.canBe(p.key, p.revision, at) || !s.keysOnly && !c.canHold(p)) {
				return true
			}
		}
		changed := slices.ContainsFunc(c.steps[branch.first:branch.end], func(other step) bool { return other.kind != get && other.key == s.key })
		if s.value == 0 && len(pairs) == 0 && !changed && !c.canBe(s.key, 0, at) {
			return true
		}
	}
	return false
}

// canBe reports whether key could have had the given modification revision when the store was at
// revision at. A modification revision of 0 means that the key does not exist.
func (c *checker) canBe(key int32, revision, at int64) bool {
	last, changed := c.facts.last(key, at)
	if revision == 0 {
		return !changed || last.removed || last.lease != 0 || c.clues.leased[key] || len(c.clues.removers[key]) > 0
	}
	if changed && last.revision > revision {
		return false
	}
	return !c.isKnown(revision) || changed && last.revision == revision && !last.removed
}

// isKnown reports whether the given revision was written by an operation with a known response, so
// that its changes are certain.
func (c *checker) isKnown(revision int64) bool {
	i, found := c.writers[revision]
	return found && !c.operations[i].unknown
}

// canHold reports whether p's value could have been written at p's modification revision.
func (c *checker) canHold(p pair) bool {
	if c.isKnown(p.revision) {
		last, _ := c.facts.last(p.key, p.revision)
		return last.value == p.value
	}
	return c.open || len(c.clues.puts[[2]int32{p.key, p.value}]) > 0
}

// countWriters checks that there are enough candidate writes for all revisions up to last that have
// no known writer. A write with an unknown outcome is a candidate for a revision only if it was
// called before that revision was first observed.
func (c *checker) countWriters(start, last int64) string {
	writers := 0
	for _, i := range c.known {
		if c.operations[i].kind == revoke {
			writers++
		}
	}
	called := 0
	for revision := start + 1; revision <= last; revision++ {
		if _, known := c.writers[revision]; known {
			continue
		}
		for called < len(c.lost) {
			if _, late := c.tooLate(&c.operations[c.lost[called]], revision); late {
				break
			}
			called++
		}
		writers--
		if writers+called < 0 {
			return c.missing(revision)
		}
	}
	return ""
}
