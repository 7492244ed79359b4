package ddmin

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"pgregory.net/rapid"
)

// The input fails if it contains all of the needed elements or, in the other mode, any of them. In
// both modes, the result must still fail, and must stop failing if any one element is removed.
func TestMinimizeReturnsMinimalFailingList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := make([]int, rapid.IntRange(0, 100).Draw(t, "length"))
		for i := range all {
			all[i] = i
		}
		needed := rapid.SliceOfNDistinct(rapid.IntRange(0, 100), 0, 5, rapid.ID[int]).Draw(t, "needed")
		needed = slices.DeleteFunc(needed, func(n int) bool { return n >= len(all) })
		either := rapid.Bool().Draw(t, "any of them is enough")
		fails := func(list []int) bool {
			in := func(n int) bool { return slices.Contains(list, n) }
			if either && len(needed) > 0 {
				return slices.ContainsFunc(needed, in)
			}
			return !slices.ContainsFunc(needed, func(n int) bool { return !in(n) })
		}
		runs := 0
		left := Minimize(all, func(n int, candidate func(int) []int) int {
			for i := range n {
				if runs++; fails(candidate(i)) {
					return i
				}
			}
			return -1
		})
		assert.True(t, fails(left))
		for i := range left {
			assert.False(t, fails(slices.Delete(slices.Clone(left), i, i+1)), "element %d of %v could have been removed", left[i], left)
		}
		assert.Less(t, runs, 100)
	})
}

// The list must stay unchanged if no candidate is accepted, as happens when the budget is exhausted.
func TestMinimizeWithNoOrAllCandidatesAccepted(t *testing.T) {
	assert.Equal(t, []int{1, 2, 3}, Minimize([]int{1, 2, 3}, func(int, func(int) []int) int { return -1 }))
	assert.Empty(t, Minimize([]int{1, 2, 3}, func(n int, _ func(int) []int) int { return n - 1 }))
}
