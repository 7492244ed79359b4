package etcd

import (
	"cmp"
	"fmt"
	"slices"
)

// bound records that the store had reached a revision, or had been compacted up to it, by the time
// a particular operation returned.
type bound struct {
	by       int32
	revision int64
}

// findReached fills in c.reached. Most responses include the store's revision, but compactions and
// error responses only imply a minimum.
func (c *checker) findReached() {
	all := slices.Grow(c.impliedRevisions(), len(c.known))
	for _, i := range c.known {
		all = append(all, bound{i, c.operations[i].revision})
	}
	slices.SortStableFunc(all, func(a, b bound) int { return cmp.Compare(a.revision, b.revision) })
	c.reached = all[:0]
	for _, b := range all {
		for len(c.reached) > 0 && c.returned(c.reached[len(c.reached)-1].by) > c.returned(b.by) {
			c.reached = c.reached[:len(c.reached)-1]
		}
		c.reached = append(c.reached, b)
	}
}

// tooLate reports whether the store had already reached the given revision before o was called. If
// so, it also returns the response that proves this.
func (s *state) tooLate(o *operation, revision int64) (proof bound, late bool) {
	index, _ := slices.BinarySearchFunc(s.reached, revision, func(b bound, r int64) int { return cmp.Compare(b.revision, r) })
	if index == len(s.reached) {
		return bound{}, false
	}
	proof = s.reached[index]
	return proof, s.returned(proof.by) < o.call
}

// describeReached returns a clause that describes an element of c.reached.
func (c *checker) describeReached(b bound) string {
	if c.operations[b.by].revision == b.revision {
		return fmt.Sprintf("%s had already returned revision %d", lower(c.name(b.by)), b.revision)
	}
	return fmt.Sprintf("%s had already shown that the store had reached revision %d", lower(c.name(b.by)), b.revision)
}
