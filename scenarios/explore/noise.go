package explore

import (
	"math/rand/v2"
	"reflect"
	"sync"
	"time"
)

// noise is the set of fields that a search ignores when it compares states: times, random
// numbers, and whatever changes while a cluster is idle, such as a counter of heartbeats.
// Otherwise, each heartbeat would lead to a new state.
type noise struct {
	// Not a sync.Map, which Go would compile again in every package that imports lab.
	mutex   sync.Mutex
	ignored map[reflect.Type][]bool // one for each field of a struct
	idle    map[field]uint64        // while learning: the hash of the values of each field
}

// field is a field of a type of struct.
type field struct {
	of    reflect.Type
	index int
}

// ignoredFields returns which fields of a struct are ignored.
func (n *noise) ignoredFields(t reflect.Type) []bool {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if known, ok := n.ignored[t]; ok {
		return known
	}
	ignored := make([]bool, t.NumField())
	for i := range ignored {
		switch t.Field(i).Type {
		case reflect.TypeFor[time.Duration](), reflect.TypeFor[time.Time](), reflect.TypeFor[*rand.Rand](), reflect.TypeFor[*rand.PCG]():
			ignored[i] = true
		}
	}
	n.ignored[t] = ignored
	return ignored
}

// fields adds the fields of a struct that are not ignored.
func (h *hasher) fields(v reflect.Value) {
	t := v.Type()
	for i, ignored := range h.noise.ignoredFields(t) {
		switch {
		case ignored:
		case h.noise.idle != nil && isPlain(t.Field(i).Type):
			one := hasher{path: h.path, remaining: h.remaining}
			one.value(v.Field(i))
			h.noise.idle[field{t, i}] += one.sum // of several structs, in any order
		default:
			h.value(v.Field(i))
		}
	}
}

// isPlain reports whether values of a type have no fields of their own.
func isPlain(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct, reflect.Interface, reflect.Func:
		return false
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return isPlain(t.Elem())
	}
	return true
}

// idleTicks is enough for every kind of timer to fire in an idle cluster.
const idleTicks = 30

// learnNoise watches an idle cluster.
func learnNoise(s *System) *noise {
	n := &noise{ignored: make(map[reflect.Type][]bool)}
	s.noise = n
	w := newWorld(s)
	values := func() map[field]uint64 {
		n.idle = make(map[field]uint64)
		w.hash()
		defer func() { n.idle = nil }()
		return n.idle
	}
	var before map[field]uint64
	for tick := range 2 * idleTicks { // it becomes idle in the first half
		for _, m := range w.machines {
			if next := m.earliestTimers(); len(next) > 0 && w.isFirst(next[0]) && w.failure == nil {
				w.exchange(Step{kind: expiry, machine: m.ID(), timer: next[0].ID})
				break
			}
		}
		if tick < idleTicks {
			continue
		}
		now := values()
		for f, sum := range now {
			if old, known := before[f]; known && old != sum {
				n.ignoredFields(f.of)[f.index] = true
			}
		}
		before = now
	}
	return n
}
