package mq

import (
	"fmt"
	"strings"
)

// String returns a one-line summary of the machine's queues and logs.
func (m *Machine) String() string {
	var parts []string
	for _, q := range m.queues.sorted {
		text := fmt.Sprintf("%s: %d ready, %d leased", q.name, q.ready, len(q.held))
		if q.Redelivered > 0 {
			text += fmt.Sprintf(", %d of %d deliveries repeated", q.Redelivered, q.Delivered)
		}
		parts = append(parts, text)
	}
	for _, l := range m.logs.sorted {
		text, separator := l.name, ": "
		for _, p := range l.partitions {
			text += fmt.Sprintf("%s%d records from offset %d", separator, p.end-p.start, p.start)
			separator = ", "
		}
		for _, g := range l.groups.sorted {
			text += fmt.Sprintf(", group %s with %d members", g.name, len(g.members))
		}
		parts = append(parts, text)
	}
	if len(parts) == 0 {
		return "no queues"
	}
	return strings.Join(parts, "; ")
}

// DescribeCommand implements rsm.CommandDescriber.
func (m *Machine) DescribeCommand(command []byte) string {
	c, err := Decode(command)
	if err != nil {
		return "malformed"
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", c), "mq.")
}
