package mqjudge

import (
	"slices"
	"time"

	"quorumlab/mq"
)

// Channel records a connection on which a client sends commands without waiting for answers, and gets
// messages without asking. Each Send, Grant and Heartbeat gets an Answer, in the same order.
//
// The checks see a pushed delivery as a receive. Answers and deliveries arrive in the order in which the
// service made them, so that receive began when the last answered command was sent.
type Channel struct {
	transcript       *Transcript
	machine, session int
	open             []channelCall
	answered         Asked      // the call of the last answered command
	credit           mq.Receive // what the service may still deliver, as far as the answers say
	withheld         *Asked     // a heartbeat that found a message
}

// channelCall is a call without an answer: a command in the transcript, a grant, or else a heartbeat.
type channelCall struct {
	Asked
	place  int // in the transcript, or -1
	credit mq.Receive
}

// Channel begins to record a new connection of a client.
func (t *Transcript) Channel(machine int) *Channel {
	t.sessions++
	c := &Channel{transcript: t, machine: machine, session: t.sessions}
	t.channels = append(t.channels, c)
	return c
}

func (c *Channel) call(command mq.Command) Asked {
	return Asked{Machine: c.machine, Session: c.session, Command: command, Call: c.transcript.tick(), Called: c.transcript.now()}
}

// Send records a command.
func (c *Channel) Send(command mq.Command) {
	a := c.call(command)
	c.open = append(c.open, channelCall{Asked: a, place: len(c.transcript.Asked)})
	c.transcript.Asked = append(c.transcript.Asked, a)
}

// Grant records that a consumer has room for Max more messages.
func (c *Channel) Grant(credit mq.Receive) {
	c.open = append(c.open, channelCall{Asked: c.call(nil), place: -1, credit: credit})
}

// Heartbeat records a sign of life. For a consumer with credit, its answer is that of a receive.
func (c *Channel) Heartbeat() { c.Grant(mq.Receive{}) }

// Answer records the answer to the oldest call.
func (c *Channel) Answer(answer []byte) {
	call := c.open[0]
	c.open = c.open[1:]
	c.answered = call.Asked
	switch {
	case call.place >= 0:
		c.end(call.place, answer)
	case call.credit.Max > 0:
		c.credit = addCredit(c.credit, call.credit)
	case len(answer) > 0:
		if a, count := c.receive(c.credit.Max, answer); count > 0 && c.withheld == nil {
			c.withheld = &a
		}
	}
}

func addCredit(credit, more mq.Receive) mq.Receive {
	more.Max += credit.Max
	return more
}

// Push records a delivery, as the answer to a receive. The rest of the messages may have gone to other
// consumers, so that receive asks for no more than it gets.
func (c *Channel) Push(answer []byte) {
	received, _ := c.credit.Result(answer)
	c.receive(len(received.Deliveries), answer)
}

// Fetched records a push of records, as the answer to a fetch.
func (c *Channel) Fetched(fetch mq.Fetch, answer []byte, at time.Duration) {
	t := c.transcript
	a := c.answered
	a.Command = fetch
	a.push = &push{at}
	t.Asked = append(t.Asked, a)
	c.end(len(t.Asked)-1, answer)
}

// receive records a receive with its answer, and returns it with the number of its messages.
func (c *Channel) receive(maxMessages int, answer []byte) (Asked, int) {
	place := len(c.transcript.Asked)
	c.transcript.Asked = append(c.transcript.Asked, c.pendingReceive(maxMessages))
	c.end(place, answer)
	received, _ := c.credit.Result(answer)
	c.credit.Max = max(0, c.credit.Max-len(received.Deliveries))
	return c.transcript.Asked[place], len(received.Deliveries)
}

// pendingReceive returns the receive that the next delivery answers.
func (c *Channel) pendingReceive(maxMessages int) Asked {
	a, receive := c.answered, c.credit
	receive.Max = maxMessages
	a.Command = receive
	return a
}

func (c *Channel) end(place int, answer []byte) {
	t := c.transcript
	a := &t.Asked[place]
	a.End = t.tick()
	a.Ended = t.now()
	a.Answer = answer
	t.answered[c.machine] = place
}

// closeChannels adds a receive without an answer for the credit that is left in each channel. The service may
// have used it, and the consumer never heard of that.
func (ev *Evidence) closeChannels() {
	if len(ev.Transcript.channels) == 0 {
		return
	}
	t := *ev.Transcript
	t.Asked = slices.Clip(t.Asked)
	for _, c := range t.channels {
		if ev.Drained && ev.DrainedAt > 0 && c.answered.Called >= ev.DrainedAt {
			continue // the consumer has heard everything up to a moment when no message was left
		}
		if c.credit.Max > 0 {
			t.Asked = append(t.Asked, c.pendingReceive(c.credit.Max))
		}
		for _, call := range c.open {
			if call.credit.Max > 0 {
				call.Command = call.credit
				t.Asked = append(t.Asked, call.Asked)
			}
		}
	}
	ev.Transcript = &t
}

// pushing checks that a consumer with credit gets a ready message without asking for it.
func (ck checker) pushing() {
	for _, c := range ck.Transcript.channels {
		if a := c.withheld; a != nil {
			ck.reportViolation(withheldMessage, "C%d had room for a message of queue %s, but got it only with its heartbeat of %v",
				a.Machine, a.Command.(mq.Receive).Queue, a.Called)
			return
		}
	}
}
