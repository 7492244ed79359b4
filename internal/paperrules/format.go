package paperrules

import (
	"cmp"
	"fmt"
	"strings"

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
		var names []string
		for _, id := range d {
			names = append(names, fmt.Sprintf("S%d", id))
		}
		if last := len(names) - 1; last > 0 {
			return strings.Join(names[:last], ", ") + " and " + names[last]
		}
		return cmp.Or(strings.Join(names, ""), "no server")
	}
	return detail
}
