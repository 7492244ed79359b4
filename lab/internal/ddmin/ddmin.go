// Package ddmin finds a short list that still has a property, by delta debugging.
package ddmin

import "slices"

// Minimize is delta debugging for a list. It calls first with a number of smaller lists, which
// candidate makes. first returns the index of one that still has the wanted property, or -1. No
// single element of the resulting list can be removed, unless first gives up early.
//
// It tries to remove the whole list, then each half, each quarter, and so on. Zeller's ddmin starts
// over after each success. This one goes on with the next part, because what was needed before is
// most likely still needed. Only single elements are tried again.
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
