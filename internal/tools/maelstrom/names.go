package maelstrom

// targetField matches the fields of a schedule file that name machines. The simulator calls the
// nodes S1, S2 and so on, whereas users refer to them by their Maelstrom names.

import (
	"regexp"
	"slices"
	"strings"

	"quorumlab/node"
	"quorumlab/sim"
)

var targetField = regexp.MustCompile(`("(?:target|side|other|from|to)"\s*:\s*")([^"]*)`)

// withServerNames translates the node names in a schedule file's targets to simulator names.
// Simulator names are also accepted, with S1 as the first node.
func (o *Options) withServerNames(file string) string {
	return targetField.ReplaceAllStringFunc(file, func(field string) string {
		parts := targetField.FindStringSubmatch(field)
		machines := strings.Split(parts[2], "+")
		for i, name := range machines {
			if index := slices.Index(o.Nodes, name); index >= 0 {
				machines[i] = sim.Name(node.ID(index + 1))
			}
		}
		return parts[1] + strings.Join(machines, "+")
	})
}

// labelledDriver extends driver with the labels and statistics that package report displays for a
// run.
type labelledDriver struct {
	*driver
	service, figures string
}

// ClientNames returns the client names, and the names of the services that the run used.
func (d labelledDriver) ClientNames() (clients []string, service string) {
	for i := range d.Loads {
		clients = append(clients, clientName(i+1))
	}
	return clients, d.service
}

// Figures returns the run's statistics, as they are printed on the terminal.
func (d labelledDriver) Figures() string { return d.figures }
