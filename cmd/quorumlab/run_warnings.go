package main

import (
	"fmt"
	"io"
	"reflect"
	"strings"

	"quorumlab/internal/worlds/describe"
	"quorumlab/lab"
	"quorumlab/sim"
)

// sentTypes is the set of message types that a run has sent.
type sentTypes map[string]bool

// watch fills the set during the run of a world.
func (sent sentTypes) watch(w *sim.World) {
	note := func(e *sim.Event) { sent[describe.Type(e.Message)] = true }
	w.Observe(sim.ObserverFunc(note), sim.Sent)
}

// selectedBy reports whether a fault with the trait ByType selects any of the types. One is enough, because
// a schedule may name the messages of several protocols.
func (sent sentTypes) selectedBy(f sim.Fault) bool {
	types := reflect.ValueOf(f).FieldByName("Types").String()
	for name := range strings.SplitSeq(types, "+") {
		if name == "" || sent[name] {
			return true
		}
	}
	return false
}

// warnOfIneffectiveFaults names the faults that a run lists, although they can't have done anything.
func warnOfIneffectiveFaults(w io.Writer, r *lab.Result, sent sentTypes) {
	for i, f := range r.Faults {
		if reason := whyIneffective(f, r, sent); reason != "" {
			fmt.Fprintf(w, "warning: fault %d (%s) had no effect. %s\n", i+1, f.Kind(), reason)
		}
	}
}

// whyIneffective returns an empty text if a fault may have had an effect.
func whyIneffective(f sim.Fault, r *lab.Result, sent sentTypes) string {
	start, _ := f.Window()
	traits := sim.TraitsOf(f)
	switch {
	case start > r.Length:
		return fmt.Sprintf("It begins at %v, but the run ended at %v. Set a longer duration.", start, r.Length)
	case traits.OnlyPrograms:
		return "It affects only the programs of package programs. Leave it out."
	case traits.ByType && len(sent) > 0 && !sent.selectedBy(f):
		return fmt.Sprintf("No message had one of its types. Choose from: %s.", strings.Join(sortedKeys(sent), ", "))
	}
	return ""
}
