package trace

import (
	"fmt"

	"quorumlab/node"
	"quorumlab/trace/internal/draft"
)

// Choice is a value that [Synod] has chosen. It is chosen before any machine knows that.
type Choice struct {
	Value      string   `json:"value"`
	AcceptedBy []string `json:"acceptedBy"` // the majority that has chosen it
	KnownTo    []string `json:"knownTo"`    // the running machines that have learned it
}

// choices returns the chosen values, or nil if the protocol is not for a single value.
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
