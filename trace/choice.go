package trace

import (
	"fmt"

	"quorumlab/node"
	"quorumlab/trace/internal/draft"
)

// Choice describes a value that has been chosen in a [Synod] cluster. A value is chosen before any
// machine learns of it, so KnownTo may be empty.
type Choice struct {
	Value      string   `json:"value"`
	AcceptedBy []string `json:"acceptedBy"` // the majority of acceptors that chose the value
	KnownTo    []string `json:"knownTo"`    // the running machines that have learned the value
}

// choices returns the chosen values, or nil if the protocol is not Synod.
func (w *World) choices() []Choice {
	if w.cluster.tally == nil {
		return nil
	}
	all := []Choice{}
	for _, chosen := range w.cluster.tally.Chosen {
		var knownTo []node.ID
		for _, m := range w.machines {
			if draft.Learned(m.Handler) == chosen.Value {
				knownTo = append(knownTo, m.ID())
			}
		}
		all = append(all, Choice{string(chosen.Value), serverNames(chosen.By), serverNames(knownTo)})
	}
	return all
}

func serverNames(servers []node.ID) []string {
	names := make([]string, len(servers))
	for i, id := range servers {
		names[i] = fmt.Sprintf("S%d", id)
	}
	return names
}
