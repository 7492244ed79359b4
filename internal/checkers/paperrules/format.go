package paperrules

import (
	"cmp"
	"fmt"

	"quorumlab/internal/text/blame"
	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// Sprintf is like fmt.Sprintf, but first converts each detail with formatDetail.
func Sprintf(formatDetail func(any) any, format string, details ...any) string {
	var words []any
	for _, detail := range details {
		words = append(words, formatDetail(detail))
	}
	return fmt.Sprintf(format, words...)
}

// FormatServers formats a server ID or a list of IDs for a violation message. It returns any other
// detail unchanged.
func FormatServers(detail any) any {
	switch d := detail.(type) {
	case node.ID:
		return fmt.Sprintf("S%d", d)
	case []node.ID:
		var servers []string
		for _, id := range d {
			servers = append(servers, fmt.Sprintf("S%d", id))
		}
		return cmp.Or(names.Join(servers, "and"), "no server")
	}
	return detail
}

// SubjectOf is like blame.Of, but also includes the servers in any list among the details.
func SubjectOf(details ...any) blame.Subject {
	subject := blame.Of(details...)
	for _, detail := range details {
		if servers, ok := detail.([]node.ID); ok {
			subject.Add(blame.Servers(servers...))
		}
	}
	return subject
}
