package steer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
)

// clients read and write the variable x. Each has one operation, apart from the reader of
// schedule.oneReader. Each write has another value.
type clients struct {
	operations []*operation
	reads      []*operation // of that reader
	replies    []*operation // that have arrived, and are not checked yet
	// newest is the last write, in the order of the log, whose effect a client has seen.
	newest write
}

// write is a command, and its number among the applied ones.
type write struct {
	command  string
	position int
}

type operation struct {
	label     int32
	address   node.ID
	request   rsm.Request
	known     write // clients.newest at the call
	completed bool
	result    string
}

// call returns the operation with a label. It is a repetition if there is one already.
func (c *clients) call(label int32, reads, oneReader bool, padding int) *operation {
	for _, o := range c.operations {
		if o.label == label {
			return o
		}
	}
	number := len(c.operations) + 1
	o := &operation{
		label: label, address: workload.ClientID(number), known: c.newest,
		request: rsm.Request{Client: rsm.ClientID(number), Sequence: 1, Command: []byte("x"), ReadOnly: reads},
	}
	if !reads {
		o.request.Command = []byte("x=" + strconv.Itoa(number) + strings.Repeat("_", padding))
	}
	if reads && oneReader {
		c.reads = append(c.reads, o)
		o.address = c.reads[0].address
		o.request.Client = c.reads[0].request.Client
		o.request.Sequence = uint64(len(c.reads))
	}
	c.operations = append(c.operations, o)
	return o
}

func (c *clients) receive(m node.Message) {
	reply, ok := m.(rsm.Reply)
	if !ok || reply.Status != rsm.OK || reply.Client < 1 || reply.Client > rsm.ClientID(len(c.operations)) {
		return
	}
	o := c.operations[reply.Client-1]
	for _, read := range c.reads {
		if read.request.Client == reply.Client && read.request.Sequence == reply.Sequence {
			o = read
		}
	}
	if !o.completed {
		o.completed = true
		o.result = string(reply.Result)
		c.replies = append(c.replies, o)
	}
}

// checkReplies checks that no read returns an older value than a client had seen before its call.
func (w *world) checkReplies() {
	c := &w.clients
	w.narrator.replies(c.replies)
	for _, o := range c.replies {
		seen := write{command: string(o.request.Command)}
		if o.request.ReadOnly {
			seen.command = "x=" + o.result
		}
		seen.position = slices.Index(w.cluster.Applied(), seen.command) + 1
		if o.request.ReadOnly && seen.position < o.known.position && w.broken == nil {
			w.broken = &node.Violation{
				Invariant: "Linearizability",
				Detail:    fmt.Sprintf("%s, but before it asked, a client had been told of the newer %s", o.outcome(), o.known.command),
			}
		}
		if seen.position > c.newest.position {
			c.newest = seen
		}
	}
	c.replies = c.replies[:0]
}

// outcome describes the answer to an operation.
func (o *operation) outcome() string {
	switch {
	case !o.request.ReadOnly:
		return fmt.Sprintf("C%d is told that %s is written", o.request.Client, o.request.Command)
	case o.result == "":
		return fmt.Sprintf("C%d gets the answer that x has no value", o.request.Client)
	}
	return fmt.Sprintf("C%d gets the answer x=%.40s", o.request.Client, o.result)
}
