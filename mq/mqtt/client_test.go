package mqtt_test

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
)

// This file implements a raw MQTT client that can do things that libraries cannot, such as
// omitting a packet. It shares no code with the server.

// MQTT packet types.
const (
	connect = iota + 1
	connack
	publish
	puback
	pubrec
	pubrel
	pubcomp
	subscribe
	suback
	unsubscribe
	unsuback
	pingreq
	pingresp
	disconnect
	closed // not a packet type; indicates that the connection was closed
)

var typeNames = strings.Fields("- CONNECT CONNACK PUBLISH PUBACK PUBREC PUBREL PUBCOMP SUBSCRIBE SUBACK UNSUBSCRIBE UNSUBACK PINGREQ PINGRESP DISCONNECT closed")

func two(n int) string      { return string(binary.BigEndian.AppendUint16(nil, uint16(n))) }
func four(n uint32) string  { return string(binary.BigEndian.AppendUint32(nil, n)) }
func varying(n int) string  { return string(binary.AppendUvarint(nil, uint64(n))) }
func text(s string) string  { return two(len(s)) + s }
func oneByte(b byte) string { return string([]byte{b}) }
func bit(b bool, n int) byte {
	if b {
		return 1 << n
	}
	return 0
}

// These functions encode MQTT 5 properties.
func messageExpiry(seconds uint32) string { return "\x02" + four(seconds) }
func subscriptionID(id int) string        { return "\x0b" + varying(id) }
func sessionExpiry(seconds uint32) string { return "\x11" + four(seconds) }
func willDelay(seconds uint32) string     { return "\x18" + four(seconds) }
func receiveMaximum(n int) string         { return "\x21" + two(n) }
func topicAlias(n int) string             { return "\x23" + two(n) }
func maximumPacketSize(n uint32) string   { return "\x27" + four(n) }

// message is a PUBLISH packet or a will.
type message struct {
	topic, payload string
	qos            byte
	retain, dup    bool
	id             int
	properties     string
}

// hello is a CONNECT packet.
type hello struct {
	client     string
	v3, clean  bool
	properties string
	will       *message
}

// packet is a packet from the server.
type packet struct {
	kind   byte
	length int // remaining length
	message
	codes       string // reason codes; for a CONNACK, preceded by the Session Present flag
	identifiers []int
	expiry      int // -1 if there is none
	others      []string
}

func (p packet) String() string {
	if p.kind != publish {
		return strings.TrimSpace(fmt.Sprintf("%s %x", typeNames[p.kind], p.codes))
	}
	s := fmt.Sprintf("%s %.20s QoS%d", p.topic, p.payload, p.qos)
	s += strings.Repeat(" retained", int(bit(p.retain, 0))) + strings.Repeat(" dup", int(bit(p.dup, 0)))
	if len(p.identifiers) > 0 {
		s += fmt.Sprint(" ", slices.Sorted(slices.Values(p.identifiers)))
	}
	return s
}

type client struct {
	net.Conn
	v3      bool
	packets chan packet // the last packet has the kind closed
	lastID  int
}

// newClient sends a CONNECT packet. The client reads nothing until listen is called.
func newClient(conn net.Conn, h hello) *client {
	c := &client{Conn: conn, v3: h.v3, packets: make(chan packet, 256)}
	flags, tail := bit(h.clean, 1), text(h.client)
	if w := h.will; w != nil {
		flags |= 4 | w.qos<<3 | bit(w.retain, 5)
		tail += c.properties(w.properties) + text(w.topic) + text(w.payload)
	}
	c.send(connect<<4, text("MQTT")+oneByte(5-bit(h.v3, 0))+oneByte(flags)+two(0)+c.properties(h.properties)+tail)
	return c
}

func (c *client) properties(p string) string {
	if c.v3 {
		return ""
	}
	return varying(len(p)) + p
}

// send ignores errors, because listen reports the end of the connection.
func (c *client) send(first byte, body string) {
	_, _ = io.WriteString(c.Conn, oneByte(first)+varying(len(body))+body)
}

func (c *client) nextID() int {
	c.lastID++
	return c.lastID
}

// publish sends a PUBLISH packet, and assigns a packet identifier if the message needs one.
func (c *client) publish(m message) {
	body := text(m.topic)
	if m.qos > 0 {
		if m.id == 0 {
			m.id = c.nextID()
		}
		body += two(m.id)
	}
	c.send(publish<<4|bit(m.dup, 3)|m.qos<<1|bit(m.retain, 0), body+c.properties(m.properties)+m.payload)
}

func (c *client) subscribe(filter string, options byte, properties ...string) {
	c.send(subscribe<<4|2, two(c.nextID())+c.properties(strings.Join(properties, ""))+text(filter)+oneByte(options))
}

func (c *client) unsubscribe(filter string) {
	c.send(unsubscribe<<4|2, two(c.nextID())+c.properties("")+text(filter))
}

// acknowledge sends a PUBACK, PUBREC, PUBREL or PUBCOMP.
func (c *client) acknowledge(kind byte, id int) { c.send(kind<<4|bit(kind == pubrel, 1), two(id)) }

// respond sends the next packet in a QoS exchange, if there is one.
func (c *client) respond(p packet) {
	switch {
	case p.kind == publish && p.qos > 0:
		c.acknowledge(publish+p.qos, p.id)
	case p.kind == pubrel, p.kind == pubrec && p.codes < "\x80":
		c.acknowledge(p.kind+1, p.id)
	}
}

func (c *client) listen() {
	in := bufio.NewReader(c.Conn)
	for {
		first, _ := in.ReadByte()
		length, err := binary.ReadUvarint(in)
		body := make([]byte, length)
		if err == nil {
			_, err = io.ReadFull(in, body)
		}
		if err != nil {
			c.packets <- packet{kind: closed}
			return
		}
		c.packets <- c.decode(first, cursor(body))
	}
}

type cursor string

func (c *cursor) take(n int) string {
	s := (*c)[:n]
	*c = (*c)[n:]
	return string(s)
}

func (c *cursor) two() int     { return int(binary.BigEndian.Uint16([]byte(c.take(2)))) }
func (c *cursor) text() string { return c.take(c.two()) }

func (c *cursor) varying() int {
	n, length := binary.Uvarint([]byte((*c)[:min(4, len(*c))]))
	c.take(length)
	return int(n)
}

func (c *client) decode(first byte, body cursor) packet {
	p := packet{kind: first >> 4, length: len(body), expiry: -1}
	properties := func() cursor {
		if c.v3 {
			return ""
		}
		return cursor(body.take(body.varying()))
	}
	switch p.kind {
	case connack:
		p.codes = body.take(2)
	case suback, unsuback:
		p.id = body.two()
		properties()
		p.codes = string(body)
	case puback, pubrec, pubrel, pubcomp:
		p.id = body.two()
		fallthrough
	case disconnect:
		p.codes = strings.TrimLeft(body.take(min(1, len(body))), "\x00")
	case publish:
		p.qos, p.retain, p.dup, p.topic = first>>1&3, first&1 != 0, first&8 != 0, body.text()
		if p.qos > 0 {
			p.id = body.two()
		}
		for rest := properties(); rest != ""; {
			switch name := rest.take(1); name {
			case "\x01":
				p.others = append(p.others, name+rest.take(1))
			case "\x02":
				p.expiry = int(binary.BigEndian.Uint32([]byte(rest.take(4))))
			case "\x0b":
				p.identifiers = append(p.identifiers, rest.varying())
			case "\x26":
				p.others = append(p.others, name+rest.text()+"="+rest.text())
			default:
				p.others = append(p.others, name+rest.text())
			}
		}
		slices.SortStableFunc(p.others, func(a, b string) int { return int(a[0]) - int(b[0]) })
		p.payload = string(body)
	}
	return p
}
