package programs

import (
	"bytes"
	"fmt"
	"unicode"

	"quorumlab/internal/text/names"
)

// This file defines the messages that implement TCP and UDP between machines. A connection has two
// endpoints, whose IDs differ only in the lowest bit. The To field of a message is the ID of the
// receiving endpoint.

// Connect requests a new connection, like a TCP SYN.
type Connect struct {
	To       uint64
	Port     uint16
	FromPort uint16
}

// Accept is the positive response to a [Connect] message.
type Accept struct{ To uint64 }

// Data is one segment of a connection's byte stream. Number is the segment's sequence number. The
// final segment has Last set and carries no bytes.
type Data struct {
	To     uint64
	Number uint64
	Bytes  []byte
	Last   bool
	// If abort is set, the final segment resets the connection. Unlike a Reset message, it is
	// delivered in order, after all earlier segments.
	abort bool
}

// Ack acknowledges all segments with sequence numbers below Next.
type Ack struct{ To, Next uint64 }

// Probe is a keep-alive message that checks whether an idle connection still exists.
type Probe struct{ To uint64 }

// Reset reports that the connection does not exist, or that nothing is listening on the port.
type Reset struct{ To uint64 }

// Datagram is a UDP packet.
type Datagram struct {
	Port, FromPort uint16
	Bytes          []byte
}

// headers is the combined size of the TCP and IP headers, in bytes.
const headers = 40

// Size implements node.Sizer.
func (Connect) Size() int { return headers }

// Size implements node.Sizer.
func (Accept) Size() int { return headers }

// Size implements node.Sizer.
func (d Data) Size() int { return headers + len(d.Bytes) }

// Size implements node.Sizer.
func (Ack) Size() int { return headers }

// Size implements node.Sizer.
func (Probe) Size() int { return headers }

// Size implements node.Sizer.
func (Reset) Size() int { return headers }

// Size implements node.Sizer.
func (d Datagram) Size() int { return 28 + len(d.Bytes) }

// Brief returns a short description of the message for reports.
func (c Connect) Brief() string { return fmt.Sprintf("Connect port %d", c.Port) }

// Brief returns a short description of the message for reports, including the start of the payload
// if it is text.
func (d Data) Brief() string {
	if d.Last {
		return "Data: end of stream"
	}
	return "Data " + excerpt(d.Bytes)
}

// Brief returns a short description of the message for reports, including the start of the payload
// if it is text.
func (d Datagram) Brief() string { return "Datagram " + excerpt(d.Bytes) }

// excerpt returns a text payload, quoted and truncated, or the length of a binary payload.
func excerpt(b []byte) string {
	const maxLength = 30
	isControl := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	start := b[:min(len(b), maxLength)]
	if bytes.ContainsFunc(start, isControl) {
		return fmt.Sprintf("%d bytes", len(b))
	}
	return names.Quote(string(b), maxLength)
}

func (c Connect) String() string { return fmt.Sprintf("Connect(%d, port %d)", c.To, c.Port) }

func (d Data) String() string {
	if d.Last {
		return fmt.Sprintf("Data(%d, part %d, the end)", d.To, d.Number)
	}
	return fmt.Sprintf("Data(%d, part %d, %d bytes)", d.To, d.Number, len(d.Bytes))
}

func (d Datagram) String() string {
	return fmt.Sprintf("Datagram(port %d, %d bytes)", d.Port, len(d.Bytes))
}
