package sequence

import (
	"bytes"
	"slices"

	"quorumlab/internal/queue/channel"
	"quorumlab/internal/worlds/causal"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// exchange is a queue command and its response, with all the network messages that carried them. A
// pushed delivery is an exchange without requests.
type exchange struct {
	client    node.ID
	command   mq.Command
	requests  []*message
	responses []*message
	results   [][]byte // parallel to responses
}

// trafficReader groups the messages between clients and servers into exchanges.
type trafficReader struct {
	exchanges []*exchange // in the order of their first messages
	channels  channel.Decoder
	items     map[channel.ItemID]*exchange
	polled    map[int32]*exchange // by request number
	frames    map[int32]bool      // request numbers
	redirects map[*message]*message
}

func (r *run) readTraffic() *trafficReader {
	t := &trafficReader{
		items:     make(map[channel.ItemID]*exchange),
		polled:    make(map[int32]*exchange),
		frames:    make(map[int32]bool),
		redirects: make(map[*message]*message),
	}
	for _, m := range r.messages {
		switch body := m.body.(type) {
		case rsm.Request:
			if !causal.IsServer(m.From) {
				t.addRequest(m, body)
			}
		case rsm.Reply:
			if request := r.trigger(m.Cause); m.Redirects && request != nil && request.Request == m.Request {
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
		for len(x.requests) > 1 && t.redirects[x.requests[0]] != nil && !r.followsIncident(x.requests[0].received) {
			x.requests = x.requests[1:]
		}
	}
	return t
}

func (r *run) followsIncident(call causal.Index) bool {
	return len(r.Incidents) > 0 && r.Incidents[0].Next <= call
}

func (t *trafficReader) newExchange(client node.ID, command mq.Command) *exchange {
	x := &exchange{client: client, command: command}
	t.exchanges = append(t.exchanges, x)
	return x
}

func (t *trafficReader) exchangeOf(client node.ID, item channel.Item) *exchange {
	if t.items[item.ID] == nil {
		t.items[item.ID] = t.newExchange(client, item.Command)
	}
	return t.items[item.ID]
}

func (t *trafficReader) addRequest(m *message, request rsm.Request) {
	if items, isFrame := t.channels.Frame(request.Command); isFrame {
		t.frames[m.Request] = true
		for _, item := range items {
			x := t.exchangeOf(m.From, item)
			x.requests = append(x.requests, m)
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
	x.requests = append(x.requests, m)
}

func (t *trafficReader) addReply(m *message, reply rsm.Reply) {
	if t.frames[m.Request] {
		t.addEvents(m, t.channels.Reply(reply.Result))
	} else if x := t.polled[m.Request]; x != nil {
		x.addResponse(m, reply.Result)
	}
}

func (t *trafficReader) addEvents(m *message, items []channel.Item) {
	for _, item := range items {
		t.exchangeOf(m.To, item).addResponse(m, item.Response)
	}
}

func (x *exchange) addResponse(m *message, result []byte) {
	x.responses = append(x.responses, m)
	x.results = append(x.results, result)
}

// response returns the response that reached the client first, or else the first that was sent. It
// returns nil if no server responded.
func (x *exchange) response() (first *message, result []byte) {
	for i, m := range x.responses {
		if first == nil || m.delivered() && !first.deliveredBy(m.received) {
			first, result = m, x.results[i]
		}
	}
	return first, result
}

// request returns the attempt that a server responded to. If there is no response, it returns the
// last attempt. It returns nil for a pushed delivery.
func (x *exchange) request() *message {
	if len(x.requests) == 0 {
		return nil
	}
	if response, _ := x.response(); response != nil {
		for _, m := range slices.Backward(x.requests) {
			if m.To == response.From && m.deliveredBy(response.Cause) {
				return m
			}
		}
		// A new leader may push the response to a command that only the old leader received.
		return x.requests[0]
	}
	return x.requests[len(x.requests)-1]
}

// lostResponse returns the first response if it has the same result as the response that reached
// the client, but did not arrive itself.
func (x *exchange) lostResponse() *message {
	response, result := x.response()
	if response == nil || x.responses[0] == response || x.responses[0].delivered() || !bytes.Equal(x.results[0], result) {
		return nil
	}
	return x.responses[0]
}

// unbatched returns an exchange for each command of a batch, or else x itself.
func (x *exchange) unbatched() (all []*exchange) {
	var batch mq.Batch
	switch c := x.command.(type) {
	case mq.Batch:
		batch = c
	case mq.Fenced:
		batch = c.Batch
	default:
		return []*exchange{x}
	}
	for i, command := range batch.Commands() {
		part := &exchange{client: x.client, command: command, requests: x.requests}
		for j, m := range x.responses {
			if results, _ := batch.Result(x.results[j]); i < len(results) {
				part.addResponse(m, results[i])
			}
		}
		all = append(all, part)
	}
	return all
}
