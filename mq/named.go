package mq

import (
	"iter"
	"strings"
)

// named is a collection of named objects that supports lookup by name and iteration in name order.
type named[T interface{ getName() string }] struct {
	byName map[string]T
	order  ordered[T]
}

func (n *named[T]) get(name string) (item T, ok bool) {
	item, ok = n.byName[name]
	return item, ok
}

func (n *named[T]) count() int { return n.order.length }

// add inserts item, whose name must not already be in use.
func (n *named[T]) add(item T) {
	if n.byName == nil {
		n.byName = make(map[string]T)
	}
	n.byName[item.getName()] = item
	n.order.insert(n.search(item.getName()), item)
}

// remove removes the object with the given name, which must exist.
func (n *named[T]) remove(name string) {
	delete(n.byName, name)
	n.order.remove(n.search(name))
}

// sorted iterates over the objects and their indexes in name order. The collection must not be
// modified during the iteration.
func (n *named[T]) sorted(yield func(int, T) bool) {
	i := 0
	for item := range n.order.all() {
		if !yield(i, item) {
			return
		}
		i++
	}
}

// from iterates over the objects whose names are greater than or equal to name.
func (n *named[T]) from(name string) iter.Seq[T] { return n.order.from(n.search(name)) }

// list returns the objects in a new slice.
func (n *named[T]) list() []T { return n.order.appendTo(nil) }

func (n *named[T]) search(name string) position {
	p, _ := n.order.search(func(item T) int { return strings.Compare(item.getName(), name) })
	return p
}
