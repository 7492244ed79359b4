package mq

// A short command can need much memory, because each copy of a message has a slot until the next
// snapshot. Servers pace such commands with these methods. They read one replica, as List does.

// Unsaved returns how often a message was stored, delivered or given up since the last snapshot.
func (m *Machine) Unsaved() int { return m.unsaved }

// Leased returns the number of leased messages in all queues. No snapshot frees their slots.
func (m *Machine) Leased() (count int) {
	for _, q := range m.queues.sorted {
		count += len(q.held)
	}
	return count
}

// Limit returns the first commands of a batch, and stops once they would publish the given number of
// copies. A message that goes to ten queues counts as ten copies.
func (m *Machine) Limit(b Batch, copies int) Batch {
	rest := b.commands
	for len(rest) > 0 && copies > 0 {
		var command []byte
		command, rest = cutBatched(rest)
		copies -= m.countCopies(command)
	}
	return Batch{commands: b.commands[:len(b.commands)-len(rest)]}
}

// countCopies returns how many copies of messages a command would publish.
func (m *Machine) countCopies(command []byte) (copies int) {
	if len(command) == 0 {
		return 0 // malformed
	}
	switch kind(command[0]) {
	case kindPublish, kindPublishMore:
		if c, ok := m.decodeOnce(command).(*Publish); ok {
			targets, _ := m.destinations(c)
			return len(targets) * len(c.Messages)
		}
	case kindFenced:
		c, _ := m.decode(command).(Fenced)
		for rest := c.Batch.commands; len(rest) > 0; {
			command, rest = cutBatched(rest)
			copies += m.countCopies(command)
		}
	}
	return copies
}
