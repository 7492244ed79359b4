package sim

import (
	"bufio"
	"fmt"
	"io"
	"slices"
	"strconv"

	"quorumlab/node"
)

// shiVizParser is the regular expression with which ShiViz parses the log. It is also
// the default of ShiViz.
const shiVizParser = `(?<event>.*)\n(?<host>\S*) (?<clock>{.*})`

// ShiVizWriter is an observer that writes a log for ShiViz
// (https://bestchai.bitbucket.io/shiviz). ShiViz draws space-time diagrams: a vertical
// line for each machine, and arrows where an event on one machine may depend on an
// event on another.
//
// Open the file on the page's input tab. The first line is the regular expression with
// which ShiViz parses the rest. The second line is empty; it would contain the
// separator between several runs:
//
//	(?<event>.*)\n(?<host>\S*) (?<clock>{.*})
//
// Each event takes two lines, a description and its vector clock:
//
//	0.011000s ← S1 question(1)
//	S2 {"S1":4, "S2":2}
//
// A vector clock contains, for each machine, the number of events on which this event
// depends, including itself. This is the relation "happened before" (Lamport, 1978),
// computed as described by Fidge (1988) and Mattern (1989). A machine's own entry
// counts its events, and a delivery adds what the sender knew when it sent the message.
// A crash doesn't reset the clock, because the machine's line continues.
//
// ShiViz knows only these clocks, so it shows order rather than time. It draws no arrow
// to a message without new information, such as a duplicate or an overtaken one. A
// dropped message appears at its sender, although a real sender would not know about
// it. Faults are not events of a machine, so only their effects appear.
type ShiVizWriter struct {
	buffer *bufio.Writer
	hosts  map[node.ID]int // positions in a clock, in order of appearance
	names  []string        // by position
	clocks []vectorClock   // by position
	// sent contains the clocks of messages by ID until they are delivered. After that,
	// a duplicate would reach the same machine and add no information. Clocks of
	// dropped messages are kept, because a duplicate may still arrive.
	sent map[uint64]vectorClock
}

// vectorClock contains, by position, the number of events of each machine on which an
// event depends. Missing positions count as zero.
type vectorClock []uint64

// NewShiVizWriter returns a writer of ShiViz logs. Its output is buffered: call Flush
// after the run. The writer may start in the middle of a run, or get only its last
// events; it then ignores everything before.
func NewShiVizWriter(w io.Writer) *ShiVizWriter {
	s := &ShiVizWriter{
		buffer: bufio.NewWriter(w),
		hosts:  make(map[node.ID]int),
		sent:   make(map[uint64]vectorClock),
	}
	fmt.Fprintf(s.buffer, "%s\n\n", shiVizParser)
	return s
}

// Observe implements Observer. After an error, it writes nothing more; Flush returns
// the error.
func (s *ShiVizWriter) Observe(e *Event) {
	if e.Machine == 0 { // a fault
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

// Flush writes the buffered output. It returns the first error of the writer, if any.
func (s *ShiVizWriter) Flush() error { return s.buffer.Flush() }

// position returns the position of a machine in clocks. It adds new machines.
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

// tick counts an event of the machine at a position.
func (c *vectorClock) tick(position int) {
	c.extend(position + 1)
	(*c)[position]++
}

// merge adds the knowledge of another clock.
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
