package mq

// A small command can consume a lot of memory, because a message that is routed to many queues
// occupies memory in each of them until the next snapshot. Servers use the methods in this file to
// throttle such commands. Like List, they read only the local replica.

// Unsaved returns the number of times that a message was stored in a queue or taken from its head
// since the last snapshot. Servers use it to estimate how much memory a snapshot would free.
func (m *Machine) Unsaved() int { return m.unsaved }

// Leased returns the total number of leased messages in all queues. A snapshot cannot free the
// memory of a leased message.
func (m *Machine) Leased() (count int) {
	for _, q := range m.queues.sorted {
		count += len(q.held)
	}
	return count
}

// Limit returns a prefix of b, ending with the command that brings the number of published message
// copies to at least copies. It returns all of b if that number is not reached. A message routed to
// ten queues counts as ten copies.
func (m *Machine) Limit(b Batch, copies int) Batch {
	rest := b.commands
	for len(rest) > 0 && copies > 0 {
		var command []byte
		command, rest = cutBatched(rest)
		copies -= m.countCopies(command)
	}
	return Batch{commands: b.commands[:len(b.commands)-len(rest)]}
}

// countCopies returns the number of message copies that an encoded command would publish.
func (m *Machine) countCopies(command []byte) (copies int) {
	if len(command) == 0 {
		return 0 // malformed
	}
	switch kind(command[0]) {
	case kindPublish, kindPublishMore, kindPublishSkipFull:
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
