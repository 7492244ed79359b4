package reference

import (
	"crypto/sha256"
	"maps"
	"slices"
	"strings"

	"quorumlab/mq"
)

func (m *Machine) setValue(c mq.SetValue) any {
	switch {
	case c.Name == "":
		return mq.ErrBadName
	case len(c.Value) > mq.MaxMessageBytes:
		return mq.ErrTooLarge
	case len(c.Value) == 0:
		delete(m.values, c.Name)
	case m.values == nil:
		m.values = map[string]string{c.Name: string(c.Value)}
	default:
		m.values[c.Name] = string(c.Value)
	}
	return nil
}

// findValues returns all matching values. Unlike the real state machine, it does not split large
// results across multiple responses.
func (m *Machine) findValues(c mq.FindValues) any {
	if !validPattern(mq.MQTT, c.Filter) {
		return mq.ErrBadPattern
	}
	var found mq.FoundValues
	for _, name := range slices.Sorted(maps.Keys(m.values)) {
		if name > c.After && matchParts(parts(c.Filter, "/"), parts(name, "/"), "+") {
			found.Values = append(found.Values, mq.NamedValue{Name: name, Value: []byte(m.values[name])})
		}
	}
	return found
}

func (m *Machine) findHeads(c mq.FindHeads) any {
	result := m.findValues(c.FindValues)
	found, ok := result.(mq.FoundValues)
	if !ok {
		return result
	}
	for i, v := range found.Values {
		found.Values[i].Value = []byte(headOf(string(v.Value)))
	}
	if c.Bytes == 0 && len(found.Values) > 1 {
		return mq.FoundValues{Values: found.Values[:1], More: true}
	}
	return found
}

func headOf(value string) string { return strings.SplitAfter(value, "\x00")[0] }

func (m *Machine) publishValue(c mq.PublishValue) any {
	if q, missing := m.queueOf(mq.Statistics{Queue: c.Queue}); q == nil {
		return missing
	}
	value, exists := m.values[c.Name]
	if !exists || headOf(value) != string(c.Head) {
		return nil
	}
	body := []byte(value[len(c.Head):])
	publish := mq.Publish{Key: c.Queue, Messages: [][]byte{body}, Properties: c.Properties, TTL: c.TTL}
	onlyItsQueue := func(mq.Publish) ([]string, any) { return []string{c.Queue}, nil }
	if code, ok := m.publish(publish, onlyItsQueue).(mq.Code); ok {
		return code
	}
	return nil
}

func (m *Machine) replaceValue(c mq.ReplaceValue) any {
	value, exists := m.values[c.Name]
	switch {
	case c.Name == "":
		return mq.ErrBadName
	case len(c.Value) > mq.MaxMessageBytes:
		return mq.ErrTooLarge
	case !exists || sha256.Sum256([]byte(headOf(value))) != c.HeadSum:
		return nil
	}
	return m.setValue(mq.SetValue{Name: c.Name, Value: c.Value})
}
