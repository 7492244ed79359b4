package runrecord

import (
	"cmp"
	"slices"
	"time"
)

// Overview is a coarse recording of a whole run: the servers' roles over time, periodic samples of
// their state, and message counts.
type Overview struct {
	Servers     int             // number of servers, including spares
	Times       []time.Duration // time of every event
	Tracks      [][]Turn        // role and term changes of each server, in chronological order
	Samples     []Sample        // server states at regular intervals
	Sent        map[string]int  // number of messages sent, by type
	Lost        map[string]int
	ListedTypes []string // the protocol's message types, if it lists them
}

// MessageTypes returns the run's message types, most important first. It uses the protocol's own
// ordering if there is one, and otherwise sorts by decreasing frequency. Diagrams assign the most
// distinct styles to the first types.
func (o *Overview) MessageTypes() []string {
	if len(o.ListedTypes) > 0 {
		return o.ListedTypes
	}
	types := make([]string, 0, len(o.Sent))
	for name := range o.Sent {
		types = append(types, name)
	}
	slices.SortFunc(types, func(a, b string) int {
		return cmp.Or(cmp.Compare(o.Sent[b], o.Sent[a]), cmp.Compare(a, b))
	})
	return types
}

// Turn records that a server changed its role or term, crashed or restarted.
type Turn struct {
	At   time.Duration
	View View
}

// Sample is the state of all servers at a point in time.
type Sample struct {
	At     time.Duration
	Views  []View
	Clocks []time.Duration // offset of each server's clock from virtual time
}
