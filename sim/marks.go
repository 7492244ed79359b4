package sim

import (
	"maps"
	"reflect"
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Marks returns the number of times that handlers have reached each coverage point (see
// [node.Mark]). If a fault was affecting the machine at the time, the coverage point is also
// counted under a key that includes the fault's kind, such as "snapshot installed during
// partition".
func (w *World) Marks() map[string]int { return maps.Clone(w.marks) }

// mark records that machine m reached a coverage point.
func (w *World) mark(m *machine, mark node.Mark) {
	if w.marks == nil {
		w.marks = make(map[string]int)
	}
	w.marks[string(mark)]++
	var kinds []string // count each kind once, even if multiple faults of that kind are active
	for _, a := range w.active {
		if kind := a.fault.Kind(); !slices.Contains(kinds, kind) && a.effect.concerns(m) {
			kinds = append(kinds, kind)
			w.marks[names.MarkDuring(string(mark), kind)]++
		}
	}
}

// concerns reports whether the effect changes the condition of m or of any link to or from m.
func (e effect) concerns(m *machine) bool {
	if m.healed {
		return false
	}
	if c := &m.world.scratch; e.machine != nil {
		*c = machineCondition{}
		e.machine(m, c)
		if !reflect.ValueOf(c).Elem().IsZero() {
			return true
		}
	}
	if e.link == nil {
		return false
	}
	var c linkCondition // accumulates the changes to all of the machine's links
	for _, peer := range m.world.machines {
		e.link(m, peer, &c)
		e.link(peer, m, &c)
	}
	return c != linkCondition{}
}
