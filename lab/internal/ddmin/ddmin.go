// Package ddmin uses delta debugging to shrink a list while preserving a property, such as causing
// a failure.
package ddmin

import "slices"

// Minimize returns a subsequence of all that still has the desired property. It repeatedly calls
// first with n smaller candidate lists, and first must return the index of a candidate that has the
// property, or -1. Unless first gives up early, no single element can be removed from the result.
//
// Minimize tries to remove the whole list, then each half, each quarter, and so on. Whereas
// Zeller's ddmin restarts after each successful removal, Minimize continues with the next chunk,
// because chunks that were needed before are probably still needed. Only single elements are
// retried.
func Minimize[T any](all []T, first func(n int, candidate func(i int) []T) int) []T {
	for size := len(all); size > 0; size = (min(size, len(all)) + 1) / 2 {
		for at := 0; at < len(all) || size == 1 && len(all) > 0; {
			parts := (len(all) - at + size - 1) / size
			if size == 1 {
				parts = len(all)
			}
			start := func(i int) int { return (at + i*size) % len(all) }
			without := func(i int) []T { return slices.Concat(all[:start(i)], all[min(start(i)+size, len(all)):]) }
			i := first(parts, without)
			if i < 0 {
				break
			}
			at, all = start(i), without(i)
		}
		if size == 1 {
			break
		}
	}
	return all
}
