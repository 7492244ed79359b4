package programs

import (
	"bytes"
	"fmt"
	"unicode"
)

// The messages between machines. A connection consists of two ends, whose numbers differ in the
// last bit. Each message names the end that receives it.

// Connect asks for a connection.
type Connect struct {
	To       uint64
	Port     uint16
	FromPort uint16
}

// Accept answers a Connect.
type Accept struct{ To uint64 }

// Data is a part of a stream. Number counts the parts. The last one has no Bytes.
type Data struct {
	To     uint64
	Number uint64
	Bytes  []byte
	Last   bool
	abort  bool // the last part resets the connection. Unlike a Reset, it overtakes no other part
}

// Ack says that all parts before Next have arrived.
type Ack struct{ To, Next uint64 }

// Probe checks an idle connection.
type Probe struct{ To uint64 }

// Reset says that there is no such connection, or port.
type Reset struct{ To uint64 }

// Datagram is sent without a connection.
type Datagram struct {
	Port, FromPort uint16
	Bytes          []byte
}

// headers is the length of the headers of TCP and IP.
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

// Brief describes the message in reports.
func (c Connect) Brief() string { return fmt.Sprintf("Connect port %d", c.Port) }

// Brief describes the message in reports, with the beginning of a text.
func (d Data) Brief() string {
	if d.Last {
		return "Data: the end"
	}
	return "Data " + excerpt(d.Bytes)
}

// Brief describes the message in reports, with the beginning of a text.
func (d Datagram) Brief() string { return "Datagram " + excerpt(d.Bytes) }

// excerpt returns the beginning of a text. Of other data, it returns the length.
func excerpt(b []byte) string {
	const maxLength = 30
	isControl := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	start := b[:min(len(b), maxLength)]
	switch {
	case bytes.ContainsFunc(start, isControl):
		return fmt.Sprintf("%d bytes", len(b))
	case len(b) > maxLength:
		return fmt.Sprintf("%q…", start)
	}
	return fmt.Sprintf("%q", start)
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
