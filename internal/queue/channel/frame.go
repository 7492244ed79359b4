package channel

import (
	"encoding/binary"
	"fmt"
	"time"

	"quorumlab/node"
	"quorumlab/rsm"
)

// A frame is proposed as a command in the replicated log. Like an mq command, it starts with space
// for the leader's timestamp, followed by a kind byte. No mq command uses frameKind.
const (
	stampBytes = 16
	frameKind  = 0xff
)

// action specifies how the service handles a command on a channel.
type action uint64

const (
	missing       action = iota // placeholder for a command that has not arrived yet
	apply                       // apply the command
	applyBlocking               // like apply, but block the channel while the queue is full
	grant                       // the command is an mq.Receive; allow Max more messages to be pushed to the consumer
	heartbeat                   // advance the queue's clock, and run an mq.Receive if the consumer can accept messages
	follow                      // start pushing the records selected by this mq.Fetch
	unfollow                    // stop pushing records from all partitions
)

// command is one element of the client-to-service stream.
type command struct {
	action  action
	encoded []byte // encoded mq command, without the timestamp
}

// frame carries consecutive commands from a client to the service.
type frame struct {
	client  uint64 // node ID of the client's machine
	channel uint64 // a higher number supersedes the client's earlier channel
	// accepted is the number of commands that the client knows the service has accepted, and
	// received is the number of events that the client has received.
	accepted, received uint64
	repeat             bool   // asks the service to resend all unacknowledged events
	first              uint64 // number of commands that precede this frame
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

// event is one element of the service-to-client stream: either a response or a delivery.
type event struct {
	command  uint64 // 1-based number of the command being responded to; zero for a delivery
	response []byte // for a delivery: an mq.Receive response, or records as encoded by pushRecords
}

func (e event) appendTo(b []byte) []byte { return appendBytes(appendNumbers(b, e.command), e.response) }

func decodeEvent(d *rsm.Decoder) event { return event{d.Number(), d.Bytes()} }

// update carries consecutive events from the service to a client, in a reply or a [Push].
type update struct {
	channel  uint64
	accepted uint64        // number of commands that the service has accepted
	broken   bool          // the service has lost or discarded the channel's state
	wake     time.Duration // if non-zero, asks the client for a heartbeat after this delay, so that a lease expires on time
	first    uint64        // number of events that precede this update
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

// Push is an unsolicited message from the leader to a client.
type Push struct{ update []byte }

// Size implements node.Sizer.
func (p Push) Size() int { return 16 + len(p.update) }

func (p Push) String() string { return fmt.Sprintf("Push(%d bytes)", len(p.update)) }

// Explain implements node.Explainer.
func (p Push) Explain() string {
	if u, _ := decodeUpdate(p.update); len(u.events) == 0 {
		return "a request for a heartbeat"
	}
	return "a push of deliveries or responses"
}

// Deliveries returns the deliveries in a message from the service to a channel's client. For a
// consumer of a queue, each delivery is an mq.Receive response.
func Deliveries(m node.Message) (responses [][]byte) {
	var u update
	switch m := m.(type) {
	case Push:
		u, _ = decodeUpdate(m.update)
	case rsm.Reply:
		u, _ = decodeUpdate(m.Result)
	}
	for _, e := range u.events {
		if e.command == 0 {
			responses = append(responses, e.response)
		}
	}
	return responses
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
