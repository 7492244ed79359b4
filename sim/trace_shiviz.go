package sim

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"

	"quorumlab/node"
)

// shiVizParser is the regular expression that ShiViz uses to parse the log. It matches ShiViz's
// default.
const shiVizParser = `(?<event>.*)\n(?<host>\S*) (?<clock>{.*})`

// ShiVizWriter is an observer that writes a log for ShiViz (https://bestchai.bitbucket.io/shiviz).
// ShiViz draws space-time diagrams, with a vertical line for each machine and an arrow wherever an
// event on one machine may depend on an event on another.
//
// To view the log, open it on ShiViz's input tab. The first line of the file is the regular
// expression that ShiViz uses to parse the rest. The second line, which would specify the delimiter
// between multiple runs, is empty:
//
//	(?<event>.*)\n(?<host>\S*) (?<clock>{.*})
//
// Each event occupies two lines, a description and a vector clock:
//
//	0.011000s ← S1 question(1)
//	S2 {"S1":4, "S2":2}
//
// For each machine, the vector clock counts the events on which this event depends, including the
// event itself. The clocks capture the happened-before relation (Lamport, 1978), and are computed
// as described by Fidge (1988) and Mattern (1989): a machine increments its own entry for every
// event, and merges the sender's clock when it receives a message. A crash doesn't reset the clock,
// because the machine's line in the diagram continues.
//
// ShiViz uses only these clocks, so it shows causal order rather than time. It draws no arrow for a
// message that carries no new causal information, such as a duplicate or a message that arrived out
// of order. A dropped message is shown at its sender, even though a real sender would not know
// about the loss. Faults don't belong to any machine, so only their effects are shown.
type ShiVizWriter struct {
	buffer *bufio.Writer
	hosts  map[node.ID]int // each machine's index in a vector clock, assigned in order of appearance
	names  []string        // machine names, by vector clock index
	clocks []vectorClock   // current clock of each machine, by vector clock index
	// sent maps each message ID to the sender's clock at the time of sending. An entry is deleted
	// on delivery, because a later duplicate would add no information at the same receiver. Entries
	// for dropped messages are kept, because a duplicate may still arrive.
	sent map[uint64]vectorClock
}

// vectorClock holds, for each machine, the number of that machine's events on which an event
// depends. Missing entries are treated as zero.
type vectorClock []uint64

// NewShiVizWriter returns a ShiVizWriter that writes to w. The output is buffered, so call Flush
// after the run. The writer can be attached in the middle of a run, or be given only the run's last
// events, in which case the clocks don't reflect any earlier events.
func NewShiVizWriter(w io.Writer) *ShiVizWriter {
	s := &ShiVizWriter{
		buffer: bufio.NewWriter(w),
		hosts:  make(map[node.ID]int),
		sent:   make(map[uint64]vectorClock),
	}
	fmt.Fprintf(s.buffer, "%s\n\n", shiVizParser)
	return s
}

// Observe implements Observer. After a write error, it discards all further events, and Flush
// returns the error.
func (s *ShiVizWriter) Observe(e *Event) {
	if e.Machine == 0 { // fault events don't belong to a machine
		return
	}
	own := s.position(e.Machine)
	s.clocks[own].tick(own)
	switch e.Kind {
	case Sent:
		s.sent[e.MessageID] = slices.Clone(s.clocks[own])
	case Delivered:
		s.clocks[own].merge(s.sent[e.MessageID])
		delete(s.sent, e.MessageID)
	}
	fmt.Fprintf(s.buffer, "%.6fs %s\n%s ", e.At.Seconds(), caption(e), s.names[own])
	s.writeClock(s.clocks[own])
}

// Flush writes any buffered output, and returns the first error from the underlying writer, if any.
func (s *ShiVizWriter) Flush() error { return s.buffer.Flush() }

// position returns a machine's index in the vector clocks, assigning one on first use.
func (s *ShiVizWriter) position(id node.ID) int {
	position, known := s.hosts[id]
	if !known {
		position = len(s.names)
		s.hosts[id] = position
		s.names = append(s.names, Name(id))
		s.clocks = append(s.clocks, nil)
	}
	return position
}

// writeClock writes a clock as a JSON object. Machine names need no escaping.
func (s *ShiVizWriter) writeClock(clock vectorClock) {
	line := s.buffer.AvailableBuffer()
	separator := `{"`
	for position, count := range clock {
		if count == 0 {
			continue
		}
		line = append(line, separator...)
		line = append(line, s.names[position]...)
		line = append(line, `":`...)
		line = strconv.AppendUint(line, count, 10)
		separator = `, "`
	}
	s.buffer.Write(append(line, "}\n"...))
}

// tick increments the clock's entry at the given position.
func (c *vectorClock) tick(position int) {
	c.extend(position + 1)
	(*c)[position]++
}

// merge sets c to the element-wise maximum of c and other.
func (c *vectorClock) merge(other vectorClock) {
	c.extend(len(other))
	for position, count := range other {
		(*c)[position] = max((*c)[position], count)
	}
}

func (c *vectorClock) extend(length int) {
	for len(*c) < length {
		*c = append(*c, 0)
	}
}
