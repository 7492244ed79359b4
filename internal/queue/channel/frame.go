package channel

import (
	"encoding/binary"
	"fmt"
	"time"

	"quorumlab/rsm"
)

// A frame is a command for the log. Like one of package mq, it begins with room for the leader's timestamp.
// No command of that package has the kind frameKind.
const (
	stampBytes = 16
	frameKind  = 0xff
)

// action says what the service does with a command of a channel.
type action uint64

const (
	missing       action = iota // the command has not arrived
	apply                       // applies it
	applyBlocking               // the same, but the channel is blocked while the queue is full
	grant                       // adds the Max of this mq.Receive to the consumer's credit
	heartbeat                   // lets time pass; a consumer with credit gets the answer to an mq.Receive
	follow                      // lets the service push the records of this mq.Fetch
	unfollow                    // ends that for all partitions
)

// command is a part of a client's stream.
type command struct {
	action  action
	encoded []byte // a command of package mq, without the timestamp
}

// frame carries consecutive commands of a channel.
type frame struct {
	client  uint64 // the ID of its machine
	channel uint64 // a higher number closes the client's earlier channel
	// These say what the client knows: how many of its commands the service has, and how many events it has.
	accepted, received uint64
	repeat             bool   // asks for all later events
	first              uint64 // the number of commands before these
	commands           []command
}

func isFrame(b []byte) bool { return len(b) > stampBytes && b[stampBytes] == frameKind }

func (f frame) encode() []byte {
	b := append(make([]byte, stampBytes, 96), frameKind)
	b = appendNumbers(b, f.client, f.channel, f.accepted, f.received, numberOf(f.repeat), f.first)
	for _, c := range f.commands {
		b = c.appendTo(b)
	}
	return b
}

func decodeFrame(b []byte) (f frame, ok bool) {
	d := rsm.NewDecoder(b[stampBytes+1:])
	f = frame{client: d.Number(), channel: d.Number(), accepted: d.Number(), received: d.Number(), repeat: d.Number() != 0, first: d.Number()}
	for d.More() {
		f.commands = append(f.commands, decodeCommand(d))
	}
	return f, d.Done()
}

func (c command) appendTo(b []byte) []byte {
	return appendBytes(appendNumbers(b, uint64(c.action)), c.encoded)
}

func decodeCommand(d *rsm.Decoder) command {
	c := command{action(d.Number()), d.Bytes()}
	if c.action > unfollow {
		d.Fail()
	}
	return c
}

// event is a part of the service's stream: an answer, or a delivery.
type event struct {
	command  uint64 // the number of the command that it answers, from 1; zero for a delivery
	response []byte // for a delivery, that of an mq.Receive, or records; see pushRecords
}

func (e event) appendTo(b []byte) []byte { return appendBytes(appendNumbers(b, e.command), e.response) }

func decodeEvent(d *rsm.Decoder) event { return event{d.Number(), d.Bytes()} }

// update carries consecutive events of a channel, in a reply or in a [Push].
type update struct {
	channel  uint64
	accepted uint64        // the number of commands that the service has
	broken   bool          // the service has forgotten a part of the channel
	wake     time.Duration // if it is not zero, something expires after this time, and needs a heartbeat
	first    uint64        // the number of events before these
	events   []event
}

func (u update) encode() []byte {
	b := appendNumbers(make([]byte, 0, 64), u.channel, u.accepted, numberOf(u.broken), uint64(u.wake), u.first)
	for _, e := range u.events {
		b = e.appendTo(b)
	}
	return b
}

func decodeUpdate(b []byte) (u update, ok bool) {
	d := rsm.NewDecoder(b)
	u = update{channel: d.Number(), accepted: d.Number(), broken: d.Number() != 0, wake: time.Duration(d.Number()), first: d.Number()}
	for d.More() {
		u.events = append(u.events, decodeEvent(d))
	}
	return u, d.Done()
}

// Push is a message that the leader sends to a client without being asked.
type Push struct{ update []byte }

// Size implements node.Sizer.
func (p Push) Size() int { return 16 + len(p.update) }

func (p Push) String() string { return fmt.Sprintf("Push(%d bytes)", len(p.update)) }

// Explain implements node.Explainer.
func (p Push) Explain() string {
	if u, _ := decodeUpdate(p.update); len(u.events) == 0 {
		return "a request for a heartbeat"
	}
	return "messages or answers that the client waits for"
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendBytes(b, content []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(content))), content...)
}

func numberOf(flag bool) uint64 {
	if flag {
		return 1
	}
	return 0
}
