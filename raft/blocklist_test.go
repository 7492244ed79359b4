package raft

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// After any sequence of operations, a blockList contains the same elements as a plain slice
// would, and the slices that it has returned are unchanged.
func TestBlockListBehavesLikeSlice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var r blockList[int]
		var model []int
		type loan struct{ shared, was []int }
		var loans []loan
		next := 0
		numbers := func(n int) (all []int) {
			for range n {
				next++
				all = append(all, next)
			}
			return all
		}
		position := func(label string) int { return rapid.IntRange(0, len(model)).Draw(t, label) }
		t.Repeat(map[string]func(*rapid.T){
			"push": func(*rapid.T) {
				next++
				r.push(next)
				model = append(model, next)
			},
			"add": func(t *rapid.T) {
				some := numbers(rapid.SampledFrom([]int{0, 1, 15, 16, 17, blockLength - 1, blockLength, 3 * blockLength}).Draw(t, "how many"))
				r.add(some)
				model = append(model, some...)
			},
			"cut": func(*rapid.T) {
				n := position("keep")
				r.cut(n)
				model = model[:n]
			},
			"drop": func(*rapid.T) {
				n := position("drop")
				r.drop(n)
				model = model[n:]
			},
			"slice": func(*rapid.T) {
				i, j := position("from"), position("to")
				i, j = min(i, j), max(i, j)
				require.True(t, slices.Equal(model[i:j], r.peek(i, j)))
				shared := r.slice(i, j)
				require.True(t, slices.Equal(model[i:j], shared))
				require.Equal(t, len(shared), cap(shared), "appending to a shared slice must not modify the list")
				loans = append(loans, loan{shared, slices.Clone(shared)})
			},
			"": func(*rapid.T) {
				require.Equal(t, len(model), r.length)
				require.True(t, slices.Equal(model, r.peek(0, r.length)))
				if n := len(model); n > 0 {
					i := rapid.IntRange(0, n-1).Draw(t, "at")
					require.Equal(t, model[i], *r.at(i))
				}
				for _, l := range loans {
					require.True(t, slices.Equal(l.was, l.shared), "a shared slice must never change")
				}
			},
		})
	})
}

// Once a list has filled its first block, growing it never copies existing elements.
func TestBlocksDoNotMove(t *testing.T) {
	var r blockList[int]
	r.add(make([]int, blockLength))
	first := r.at(0)
	for range 10 * blockLength {
		r.push(1)
	}
	require.Same(t, first, r.at(0))
	require.Len(t, r.blocks, 11)
	r.drop(2*blockLength + 1)
	require.Len(t, r.blocks, 9, "dropped blocks must be released")
}

// A list reuses the blocks of removed elements, unless a caller may still reference them.
func TestBlocksAreReused(t *testing.T) {
	var r blockList[int]
	turn := func() {
		for range 2 * blockLength {
			r.push(1)
		}
		r.drop(2 * blockLength)
	}
	r.add(make([]int, blockLength)) // the list must stay at least one block long
	turn()
	turn()
	require.Zero(t, testing.AllocsPerRun(10, turn))
	r.slice(0, 1)
	require.NotZero(t, testing.AllocsPerRun(1, turn))
}
