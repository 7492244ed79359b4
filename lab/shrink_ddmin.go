package lab

import "slices"

// minimize is delta debugging for a list. It calls first with several smaller lists, in order.
// first returns the index of the first one that still has the wanted property, or -1. No single
// element of the resulting list can be removed, unless first gives up early.
//
// Zeller's ddmin tries the complements of each part. This one also tries the parts themselves,
// the last one first, because the events shortly before a failure are the most likely cause.
func minimize[T any](all []T, first func(candidates [][]T) int) []T {
	parts := 2
	for len(all) > 0 {
		parts = min(parts, len(all))
		var candidates [][]T
		for i := parts - 1; i >= 0 && parts > 1; i-- {
			from, to := len(all)*i/parts, len(all)*(i+1)/parts
			if parts <= 4 {
				candidates = append(candidates, all[from:to])
			}
		}
		if parts == 2 || len(all) == 1 {
			candidates = append(candidates, nil)
		}
		for i := range parts {
			from, to := len(all)*i/parts, len(all)*(i+1)/parts
			if parts > 2 { // with two parts, the complements are the parts
				candidates = append(candidates, slices.Concat(all[:from], all[to:]))
			}
		}
		at := first(candidates)
		switch {
		case at >= 0:
			smaller := candidates[at]
			if len(smaller) <= len(all)/2 {
				parts = 2
			} else {
				parts = max(parts-1, 2)
			}
			all = smaller
		case parts == len(all):
			return all
		default:
			parts = min(2*parts, len(all))
		}
	}
	return all
}
