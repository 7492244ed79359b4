package mq

import (
	"iter"
	"slices"
	"sort"
)

// ordered is a sorted list stored as a sequence of small chunks, so that an insertion or removal
// moves only a few elements. The zero value is an empty list. The list must not be modified during
// an iteration.
type ordered[T any] struct {
	chunks [][]T // every chunk is non-empty
	length int
}

// maxChunk is the length at which a chunk is split.
const maxChunk = 128

// position is the location of an element in an ordered list, or the point at which to insert one.
type position struct{ chunk, index int }

// testHookSteps, if non-nil, is called with the number of elements that each operation visits or
// moves.
var testHookSteps func(elements int)

func countSteps(elements int) {
	if testHookSteps != nil {
		testHookSteps(elements)
	}
}

// search returns the position of the first element for which compare is non-negative, and reports
// whether compare returned zero for that element.
func (o *ordered[T]) search(compare func(T) int) (p position, found bool) {
	if o.length == 0 {
		return p, false
	}
	p.chunk = sort.Search(len(o.chunks)-1, func(i int) bool {
		chunk := o.chunks[i]
		return compare(chunk[len(chunk)-1]) >= 0
	})
	chunk := o.chunks[p.chunk]
	p.index = sort.Search(len(chunk), func(i int) bool { return compare(chunk[i]) >= 0 })
	return p, p.index < len(chunk) && compare(chunk[p.index]) == 0
}

// isEnd reports whether p, a position returned by search, is past the last element.
func (o *ordered[T]) isEnd(p position) bool {
	return o.length == 0 || p.index == len(o.chunks[p.chunk])
}

// insert inserts element at p, a position returned by search.
func (o *ordered[T]) insert(p position, element T) {
	if o.length == 0 {
		o.chunks = [][]T{nil}
	}
	o.length++
	chunk := slices.Insert(o.chunks[p.chunk], p.index, element)
	o.chunks[p.chunk] = chunk
	countSteps(len(chunk) - p.index)
	if len(chunk) < maxChunk {
		return
	}
	o.chunks[p.chunk] = slices.Clone(chunk[:maxChunk/2])
	o.chunks = slices.Insert(o.chunks, p.chunk+1, slices.Clone(chunk[maxChunk/2:]))
	countSteps(len(o.chunks) - p.chunk)
}

// remove removes the element at p, a position returned by a successful search.
func (o *ordered[T]) remove(p position) {
	o.length--
	chunk := slices.Delete(o.chunks[p.chunk], p.index, p.index+1)
	o.chunks[p.chunk] = chunk
	countSteps(len(chunk) - p.index)
	if len(chunk) == 0 {
		o.chunks = slices.Delete(o.chunks, p.chunk, p.chunk+1)
		countSteps(len(o.chunks) - p.chunk)
	}
}

// from iterates over the elements starting at position p.
func (o *ordered[T]) from(p position) iter.Seq[T] {
	return func(yield func(T) bool) {
		first := p.index
		for _, chunk := range o.chunks[p.chunk:] {
			countSteps(len(chunk) - first)
			for _, element := range chunk[first:] {
				if !yield(element) {
					return
				}
			}
			first = 0
		}
	}
}

func (o *ordered[T]) all() iter.Seq[T] { return o.from(position{}) }

// appendTo appends all elements to a list.
func (o *ordered[T]) appendTo(list []T) []T {
	countSteps(o.length)
	for _, chunk := range o.chunks {
		list = append(list, chunk...)
	}
	return list
}
