package topics

import (
	"cmp"
	"slices"
)

// sorted is a list of elements sorted by name. We use it instead of a map because all servers must
// iterate over the elements in the same order, and Go's map order is random.
type sorted[T interface{ name() string }] []T

// search returns the index of the element with the given name, or the index at which to insert it.
func (s sorted[T]) search(name string) (index int, found bool) {
	return slices.BinarySearchFunc(s, name, func(element T, name string) int {
		return cmp.Compare(element.name(), name)
	})
}

// get returns the element with the given name, or nil if there is none.
func (s sorted[T]) get(name string) T {
	if i, found := s.search(name); found {
		return s[i]
	}
	var none T
	return none
}

// add inserts element, whose name must not already be in use.
func (s *sorted[T]) add(element T) {
	i, _ := s.search(element.name())
	*s = slices.Insert(*s, i, element)
}

func (s *sorted[T]) remove(name string) {
	if i, found := s.search(name); found {
		*s = slices.Delete(*s, i, i+1)
	}
}

// valid reports whether the names are sorted and unique.
func (s sorted[T]) valid() bool {
	for i := 1; i < len(s); i++ {
		if s[i-1].name() >= s[i].name() {
			return false
		}
	}
	return true
}
