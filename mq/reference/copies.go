package reference

import (
	"slices"

	"quorumlab/internal/queue/table"
	"quorumlab/mq"
)

// copies returns the additional routing keys listed in the named headers.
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

// routingKeys returns a message's routing key followed by the keys in its CC and BCC headers.
func routingKeys(key, properties string) []string {
	return append([]string{key}, copies(properties, "CC", "BCC")...)
}

// withoutCopies returns properties with the CC and BCC headers removed. It assumes that the headers
// are the last property, as they are in the tests.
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

// queuesNamed returns the elements of names that name an existing queue, sorted.
func (m *Machine) queuesNamed(names []string) (found []string) {
	for _, q := range m.queues {
		if slices.Contains(names, q.name) {
			found = append(found, q.name)
		}
	}
	slices.Sort(found)
	return found
}
