package linearizability

import (
	"cmp"
	"slices"
)

// timed pairs an index with the time by which it is sorted.
type timed struct {
	at     int64
	number int32
}

// byTime sorts indexes by time, reusing its buffers between calls.
type byTime struct{ items, spare []timed }

// sort returns the integers from 0 to n-1, stably sorted by the times that at returns. It uses a
// radix sort, because a comparison sort would dominate the running time on histories with a million
// operations.
func (b *byTime) sort(n int, at func(number int32) int64) []int32 {
	if cap(b.items) < n {
		b.items, b.spare = make([]timed, n), make([]timed, n)
	}
	items, spare := b.items[:n], b.spare[:n]
	differs := int64(0) // mask of the bits that are not the same in all times
	sorted := true      // most histories are already sorted by call time
	for i := range items {
		items[i] = timed{at(int32(i)), int32(i)}
		differs |= items[i].at ^ items[0].at
		sorted = sorted && items[max(i-1, 0)].at <= items[i].at
	}
	if sorted {
		differs = 0
	}
	if n < 256 {
		slices.SortStableFunc(items, func(a, b timed) int { return cmp.Compare(a.at, b.at) })
	} else {
		const bits = 11
		for shift := 0; shift < 64; shift += bits {
			if differs>>shift&(1<<bits-1) != 0 {
				countingSort(items, spare, func(at int64) uint64 {
					// Flip the sign bit so that negative times sort first.
					return (uint64(at) ^ 1<<63) >> shift & (1<<bits - 1)
				})
				items, spare = spare, items
			}
		}
	}
	numbers := make([]int32, n)
	for i, item := range items {
		numbers[i] = item.number
	}
	return numbers
}

// countingSort stably sorts items into sorted by a single radix digit of their times.
func countingSort(items, sorted []timed, digit func(at int64) uint64) {
	var ends [1 << 11]int32
	for _, item := range items {
		ends[digit(item.at)]++
	}
	end := int32(0)
	for d, count := range ends {
		ends[d] = end
		end += count
	}
	for _, item := range items {
		d := digit(item.at)
		sorted[ends[d]] = item
		ends[d]++
	}
}
