package steer

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/rsm"
)

// clients tracks the clients of a run, which read and write a single variable, x. Each client
// performs one operation, except for the shared reader that schedule.oneReader enables. Every
// written value is unique.
type clients struct {
	operations []*operation
	reads      []*operation // operations of the shared reader
	replies    []*operation // completed operations that have not been checked yet
	// newest is the latest write, in log order, whose effect any client has observed.
	newest write
}

// write is a write command and its 1-based position in the sequence of applied commands.
type write struct {
	command  string
	position int
}

type operation struct {
	label     int32
	address   node.ID
	request   rsm.Request
	known     write // value of clients.newest when the operation was invoked
	completed bool
	result    string
}

// call returns the operation with the given label, creating it if necessary. Reusing a label models
// a client retry.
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

// checkReplies checks for stale reads: a read must not return a value older than one that any
// client had observed before the read was invoked.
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
				Detail:    fmt.Sprintf("%s, but a client had already observed the newer write %s before this read began", o.outcome(), o.known.command),
			}
		}
		if seen.position > c.newest.position {
			c.newest = seen
		}
	}
	c.replies = c.replies[:0]
}

// outcome describes the response to an operation, for use in a timeline.
func (o *operation) outcome() string {
	switch {
	case !o.request.ReadOnly:
		return fmt.Sprintf("C%d's write %s is acknowledged", o.request.Client, o.request.Command)
	case o.result == "":
		return fmt.Sprintf("C%d's read of x returns no value", o.request.Client)
	}
	return fmt.Sprintf("C%d's read returns x=%s", o.request.Client, names.Truncate(string(o.result), 40))
}
