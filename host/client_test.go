package host

import (
	"fmt"
	"time"

	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
)

var epoch = time.Now()

// client is a handler that performs random reads and writes. It retries each request until
// it receives a response.
type client struct {
	env     node.Env
	number  int
	left    int // number of operations remaining
	session rsm.Client
	current linearizability.Operation
	history linearizability.History
	done    chan<- linearizability.History
	step    func() // called after each completed operation
}

const retryTimer node.Timer = 0

func (c *client) Start() { c.next() }

func (c *client) next() {
	if c.left == 0 {
		c.env.StopTimer(retryTimer)
		c.done <- c.history
		return
	}
	c.left--
	key := fmt.Sprint("key ", c.env.Rand().IntN(3))
	value := fmt.Sprint(c.number, ".", c.left)
	c.current = linearizability.Operation{Client: c.number, Key: key, Call: int64(time.Since(epoch)), Outcome: linearizability.OutcomeOK}
	request := rsm.Request{Client: rsm.ClientID(c.env.ID()), Sequence: c.session.Request.Sequence + 1}
	if c.env.Rand().IntN(2) == 0 {
		c.current.Input, request.Command = linearizability.Write{Value: value}, rsm.Put(key, value)
	} else {
		c.current.Input, request.Command = linearizability.Read{}, rsm.Get(key)
	}
	c.take(c.session.Begin(request))
}

func (c *client) take(next rsm.Step) {
	if next.To != 0 {
		c.env.Send(next.To, c.session.Request)
	}
	c.env.SetTimer(retryTimer, next.Wait)
}

func (c *client) Receive(from node.ID, m node.Message) {
	reply := m.(rsm.Reply)
	if !c.session.Awaits(from, reply) {
		return
	}
	if next, ended := c.session.Receive(from, reply); !ended {
		c.take(next)
		return
	}
	if reply.Status == rsm.Refused {
		panic(string(reply.Result))
	}
	result, err := rsm.DecodeKeyValueResult(reply.Result)
	if err != nil {
		panic(err)
	}
	if _, reads := c.current.Input.(linearizability.Read); reads && result.Found {
		c.current.Output = result.Value
	}
	c.current.Return = int64(time.Since(epoch))
	c.history = append(c.history, c.current)
	c.step()
	c.next()
}

func (c *client) Timeout(node.Timer) { c.take(c.session.Timeout()) }

func (c *client) Synced(node.Sync, error) {}
