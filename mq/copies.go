package mq

import (
	"bytes"
	"slices"

	"quorumlab/mq/table"
)

// The headers in which a message can have more routing keys, each an array of strings. It is
// then routed as if it had been published with each of the keys, but every queue gets it only
// once (RabbitMQ: sender-selected distribution). A DeadLetterKey replaces these keys, too.
const (
	HeaderCC  = "CC"
	HeaderBCC = "BCC" // servers remove this one before they pass the message to a client
)

// copyKeys returns the additional routing keys of a message. Most have none, so usually
// nothing has to be decoded.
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

// WithoutHeaders returns properties without some of their headers.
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

// marked appends the queues that have one of the names, each of them once, sorted by name.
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
