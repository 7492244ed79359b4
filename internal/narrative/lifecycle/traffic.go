package lifecycle

import (
	"bytes"
	"slices"

	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/queue/channel"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Exchange is a queue command and its response, with all the network messages that carried them. A
// pushed delivery is an exchange without requests.
type Exchange struct {
	Client    node.ID
	Command   mq.Command
	Requests  []*causal.Journey
	Responses []*causal.Journey
	results   [][]byte // parallel to Responses
}

// trafficReader groups the messages between clients and servers into exchanges.
type trafficReader struct {
	exchanges []*Exchange // in the order of their first messages
	channels  channel.Decoder
	items     map[channel.ItemID]*Exchange
	polled    map[int32]*Exchange // by request number
	frames    map[int32]bool      // request numbers
	redirects map[*causal.Journey]*causal.Journey
}

func readTraffic(g *causal.Graph) *trafficReader {
	t := &trafficReader{
		items:     make(map[channel.ItemID]*Exchange),
		polled:    make(map[int32]*Exchange),
		frames:    make(map[int32]bool),
		redirects: make(map[*causal.Journey]*causal.Journey),
	}
	for _, m := range g.Journeys {
		switch body := m.Body.(type) {
		case rsm.Request:
			if !causal.IsServer(m.From) {
				t.addRequest(m, body)
			}
		case rsm.Reply:
			if request := g.Trigger(m.Cause); m.Redirects && request != nil && request.Request == m.Request {
				t.redirects[request] = m
			}
			if !causal.IsServer(m.To) && body.Status == rsm.OK {
				t.addReply(m, body)
			}
		case channel.Push:
			t.addEvents(m, t.channels.Push(body))
		}
	}
	// Before any fault, a redirect only means that a new client has not found the leader yet.
	for _, x := range t.exchanges {
		for len(x.Requests) > 1 && t.redirects[x.Requests[0]] != nil && !followsIncident(g, x.Requests[0].Received) {
			x.Requests = x.Requests[1:]
		}
	}
	return t
}

func followsIncident(g *causal.Graph, call causal.Index) bool {
	return len(g.Incidents) > 0 && g.Incidents[0].Next <= call
}

func (t *trafficReader) newExchange(client node.ID, command mq.Command) *Exchange {
	x := &Exchange{Client: client, Command: command}
	t.exchanges = append(t.exchanges, x)
	return x
}

func (t *trafficReader) exchangeOf(client node.ID, item channel.Item) *Exchange {
	if t.items[item.ID] == nil {
		t.items[item.ID] = t.newExchange(client, item.Command)
	}
	return t.items[item.ID]
}

func (t *trafficReader) addRequest(m *causal.Journey, request rsm.Request) {
	if items, isFrame := t.channels.Frame(request.Command); isFrame {
		t.frames[m.Request] = true
		for _, item := range items {
			x := t.exchangeOf(m.From, item)
			x.Requests = append(x.Requests, m)
		}
		return
	}
	if t.polled[m.Request] == nil {
		command, err := mq.Decode(request.Command)
		if err != nil {
			return
		}
		t.polled[m.Request] = t.newExchange(m.From, command)
	}
	x := t.polled[m.Request]
	x.Requests = append(x.Requests, m)
}

func (t *trafficReader) addReply(m *causal.Journey, reply rsm.Reply) {
	if t.frames[m.Request] {
		t.addEvents(m, t.channels.Reply(reply.Result))
	} else if x := t.polled[m.Request]; x != nil {
		x.addResponse(m, reply.Result)
	}
}

func (t *trafficReader) addEvents(m *causal.Journey, items []channel.Item) {
	for _, item := range items {
		t.exchangeOf(m.To, item).addResponse(m, item.Response)
	}
}

func (x *Exchange) addResponse(m *causal.Journey, result []byte) {
	x.Responses = append(x.Responses, m)
	x.results = append(x.results, result)
}

// Response returns the response that reached the client first, or else the first that was sent. It
// returns nil if no server responded.
func (x *Exchange) Response() (first *causal.Journey, result []byte) {
	for i, m := range x.Responses {
		if first == nil || m.Delivered() && !first.DeliveredBy(m.Received) {
			first, result = m, x.results[i]
		}
	}
	return first, result
}

// Err returns the error with which the service rejected the command, or nil.
func (x *Exchange) Err() error {
	response, result := x.Response()
	if isSuccess := len(result) > 0 && result[0] == 0; response == nil || isSuccess {
		return nil
	}
	return mq.Acknowledge{}.Result(result) // all commands encode errors in the same way
}

// Request returns the attempt that a server responded to. If there is no response, it returns the
// last attempt. It returns nil for a pushed delivery.
func (x *Exchange) Request() *causal.Journey {
	if len(x.Requests) == 0 {
		return nil
	}
	if response, _ := x.Response(); response != nil {
		for _, m := range slices.Backward(x.Requests) {
			if m.To == response.From && m.DeliveredBy(response.Cause) {
				return m
			}
		}
		// A new leader may push the response to a command that only the old leader received.
		return x.Requests[0]
	}
	return x.Requests[len(x.Requests)-1]
}

// LostResponse returns the first response if it has the same result as the response that reached
// the client, but did not arrive itself.
func (x *Exchange) LostResponse() *causal.Journey {
	response, result := x.Response()
	if response == nil || x.Responses[0] == response || x.Responses[0].Delivered() || !bytes.Equal(x.results[0], result) {
		return nil
	}
	return x.Responses[0]
}

// unbatched returns an exchange for each command of a batch, or else x itself.
func (x *Exchange) unbatched() (all []*Exchange) {
	var batch mq.Batch
	switch c := x.Command.(type) {
	case mq.Batch:
		batch = c
	case mq.Fenced:
		batch = c.Batch
	default:
		return []*Exchange{x}
	}
	for i, command := range batch.Commands() {
		part := &Exchange{Client: x.Client, Command: command, Requests: x.Requests}
		for j, m := range x.Responses {
			if results, _ := batch.Result(x.results[j]); i < len(results) {
				part.addResponse(m, results[i])
			}
		}
		all = append(all, part)
	}
	return all
}
