package reference

import (
	"slices"

	"quorumlab/mq"
	"quorumlab/mq/table"
)

// copies returns the routing keys in the headers with the given names.
func copies(properties string, headers ...string) (keys []string) {
	for _, name := range headers {
		for _, f := range mq.HeadersOf([]byte(properties)) {
			if f.Name != name {
				continue
			}
			values, _ := f.Array()
			for _, v := range values {
				if key, ok := v.Text(); ok {
					keys = append(keys, key)
				}
			}
			break
		}
	}
	return keys
}

// routingKeys returns all routing keys of a message.
func routingKeys(key, properties string) []string {
	return append([]string{key}, copies(properties, "CC", "BCC")...)
}

// withoutCopies removes the headers with routing keys. The messages of the tests have headers
// at the end of their properties.
func withoutCopies(properties string) string {
	var others []table.Field
	headers := mq.HeadersOf([]byte(properties))
	for _, f := range headers {
		if f.Name != "CC" && f.Name != "BCC" {
			others = append(others, f)
		}
	}
	if len(others) == len(headers) {
		return properties
	}
	before := len(properties) - len(table.Append(nil, headers...))
	return string(table.Append([]byte(properties[:before]), others...))
}

// queuesNamed returns the names that are names of queues, sorted.
func (m *Machine) queuesNamed(names []string) (found []string) {
	for _, q := range m.queues {
		if slices.Contains(names, q.name) {
			found = append(found, q.name)
		}
	}
	slices.Sort(found)
	return found
}
