package paxos

import (
	"fmt"

	"quorumlab/rsm"
)

// Label returns the ballot, for display in diagrams.
func (m Prepare) Label(func([]byte) string) string { return fmt.Sprint(m.Ballot) }

// Label returns the ballot and the first reported value, for display in diagrams.
func (m Promise) Label(command func([]byte) string) string {
	if len(m.Accepted) == 0 {
		return fmt.Sprint(m.Ballot)
	}
	first := m.Accepted[0]
	return fmt.Sprintf("%v (%v: %s)", m.Ballot, first.Ballot, valueLabel(first.Request, len(m.Accepted), command))
}

// Label returns the ballot and the first value, for display in diagrams.
func (m Accept) Label(command func([]byte) string) string {
	if len(m.Requests) == 0 {
		return fmt.Sprint(m.Ballot)
	}
	return fmt.Sprintf("%v: %s", m.Ballot, valueLabel(m.Requests[0], len(m.Requests), command))
}

// Label returns the ballot, for display in diagrams.
func (m Accepted) Label(func([]byte) string) string { return fmt.Sprint(m.Ballot) }

// Label returns the rejected ballot, for display in diagrams.
func (m Nack) Label(func([]byte) string) string { return fmt.Sprint(m.Ballot) }

// Label returns the first value, for display in diagrams.
func (m CatchUp) Label(command func([]byte) string) string {
	if len(m.Requests) == 0 {
		return ""
	}
	return valueLabel(m.Requests[0], len(m.Requests), command)
}

// valueLabel formats the first of count values, followed by the number of remaining values.
func valueLabel(first rsm.Request, count int, command func([]byte) string) string {
	label := value(first)
	if first.Client != 0 {
		label = command(first.Command)
	}
	if count > 1 {
		label += fmt.Sprintf(" +%d", count-1)
	}
	return label
}
