package mq

import (
	"bytes"
	"slices"

	"quorumlab/internal/queue/table"
)

// HeaderCC and HeaderBCC name the headers that carry additional routing keys, each as an array of
// strings. The message is routed as if it had been published with each of the keys, but no queue
// receives it more than once. RabbitMQ calls this sender-selected distribution.
// QueueOptions.DeadLetterKey replaces these keys as well as the main key.
const (
	HeaderCC  = "CC"
	HeaderBCC = "BCC" // servers strip this header before delivering the message
)

// copyKeys returns the additional routing keys in a message's CC and BCC headers. Most messages
// have neither header, so a quick substring check usually avoids decoding the properties.
func copyKeys(properties []byte) []string {
	if !bytes.Contains(properties, []byte(HeaderCC)) {
		return nil
	}
	return keysIn(properties, HeaderCC, HeaderBCC)
}

func keysIn(properties []byte, headers ...string) (keys []string) {
	fields := HeadersOf(properties)
	for _, name := range headers {
		header, _ := table.Find(fields, name)
		values, _ := header.Array()
		for _, v := range values {
			if key, ok := v.Text(); ok {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// WithoutHeaders returns the encoded message properties with the named headers removed. It does not
// modify properties.
func WithoutHeaders(properties []byte, names ...string) []byte {
	headers := headersIn(properties)
	fields, rest, _ := table.Cut(headers)
	unwanted := func(f table.Field) bool { return slices.Contains(names, f.Name) }
	if !slices.ContainsFunc(fields, unwanted) {
		return properties
	}
	before := properties[:len(properties)-len(headers)]
	return append(table.Append(slices.Clone(before), slices.DeleteFunc(fields, unwanted)...), rest...)
}

// appendQueues appends the existing queues with the given names to targets, sorted by name and
// without duplicates.
func (m *Machine) appendQueues(targets []target, names []string) []target {
	for _, name := range names {
		if q, ok := m.queues.get(name); ok {
			targets = append(targets, target{queue: q})
		}
	}
	if len(names) == 1 {
		return targets
	}
	slices.SortFunc(targets, compareTargets)
	return slices.Compact(targets)
}
