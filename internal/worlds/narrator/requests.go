package narrator

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Request describes a client operation, including all of its retries.
type Request struct {
	Client        node.ID
	What          string // description of the operation, such as write("v1") on k0
	Called, Ended time.Duration
	Answer        string // the response, or empty if there was none
	// Together is the number of operations that the client invoked at time Called, and Place is the
	// index of this operation among them.
	Together, Place int
}

// exchange records the attempts and replies of a client request that may be involved in the
// failure; see Case.Requests.
type exchange struct {
	client      node.ID
	request     rsm.Request
	began       time.Duration
	first, last uint64                // trace event numbers of the first attempt and of the response
	contacted   []node.ID             // servers contacted, in order of first contact
	attempts    int                   // total number of attempts
	replies     map[node.ID]rsm.Reply // the latest reply from each server
	retries     map[node.ID]int       // number of attempts sent to each server since its latest reply
	lost        map[node.ID]bool      // servers for which the network dropped a request or reply
	index       uint64                // log index, if the request is a write

	endedAt   time.Duration
	responder *step
}

func (n *Narrator) exchangeOf(client node.ID, session rsm.ClientID, sequence uint64) *exchange {
	for _, x := range n.exchanges {
		if x.client == client && x.request.Client == session && x.request.Sequence == sequence {
			return x
		}
	}
	return nil
}

func (n *Narrator) followRequests(e *sim.Event) {
	switch m := e.Message.(type) {
	case rsm.Request:
		if e.Kind == sim.Sent {
			n.noteAttempt(e, m)
		}
		if x := n.exchangeOf(e.Machine, m.Client, m.Sequence); x != nil && e.Kind == sim.Dropped && isLoss(e.Reason) {
			x.lost[e.Peer] = true
		}
	case rsm.Reply:
		if x := n.exchangeOf(e.Peer, m.Client, m.Sequence); x != nil && e.Kind == sim.Dropped && isLoss(e.Reason) {
			x.lost[e.Machine] = true
		}
		if x := n.exchangeOf(e.Machine, m.Client, m.Sequence); x != nil && e.Kind == sim.Delivered && x.responder == nil {
			x.replies[e.Peer] = m
			x.retries[e.Peer] = 0
			if m.Status != rsm.NotLeader {
				x.endedAt = e.At
				x.last = e.Number
				x.responder = n.inFlight[e.MessageID].step
			}
		}
	}
}

func (n *Narrator) noteAttempt(e *sim.Event, m rsm.Request) {
	x := n.exchangeOf(e.Machine, m.Client, m.Sequence)
	if x == nil {
		// the client of a simulated program first addresses the request to itself, which is not an
		// attempt
		if e.Peer == e.Machine {
			return
		}
		if !slices.ContainsFunc(n.Requests, func(r Request) bool { return r.Client == e.Machine && r.Called == e.At }) {
			return
		}
		x = &exchange{
			client: e.Machine, request: m, began: e.At, first: e.Number,
			replies: make(map[node.ID]rsm.Reply), retries: make(map[node.ID]int), lost: make(map[node.ID]bool),
		}
		n.exchanges = append(n.exchanges, x)
	}
	x.attempts++
	x.retries[e.Peer]++
	if !slices.Contains(x.contacted, e.Peer) {
		x.contacted = append(x.contacted, e.Peer)
	}
}

// noteStored records the log index at which a tracked write is first stored.
func (n *Narrator) noteStored(index uint64, entry node.LogEntry) {
	for _, x := range n.exchanges {
		if x.index == 0 && !x.request.ReadOnly && entry.Command == string(x.request.Command) {
			x.index = index
		}
	}
}

// exchangeFor returns the record of the messages that were sent for a client request. It returns
// nil if there is none, or if the client started multiple requests at the same time that can't be
// distinguished.
func (n *Narrator) exchangeFor(r Request) *exchange {
	candidates := slices.DeleteFunc(slices.Clone(n.exchanges), func(x *exchange) bool { return x.client != r.Client || x.began != r.Called })
	if len(candidates) == r.Together && r.Place < r.Together {
		return candidates[r.Place]
	}
	if len(candidates) > 1 {
		candidates = slices.DeleteFunc(candidates, func(x *exchange) bool { return x.endedAt != r.Ended })
	}
	if len(candidates) != 1 {
		return nil
	}
	return candidates[0]
}

// itemsOf returns the timeline items for the invocation and the end of a request.
func (n *Narrator) itemsOf(r Request) (called, ended *item) {
	client, x := n.name(r.Client), n.exchangeFor(r)
	called = &item{at: r.Called, kind: call}
	ended = &item{at: r.Ended, event: math.MaxUint64, kind: response}
	contacted, responder, attempts := "", "", ""
	if x != nil {
		called.event = x.first
		contacted = " to " + n.name(x.contacted[0])
		attempts = n.describeAttempts(x)
	}
	if x != nil && x.responder != nil && x.endedAt == r.Ended {
		ended.event = x.last
		responder = " from " + n.describeResponder(x.responder)
	}
	called.text = fmt.Sprintf("%s sends %s%s.", client, r.What, contacted)
	waited := length(r.Ended - r.Called)
	if r.Answer == "" {
		ended.text = fmt.Sprintf("%s still has no response to %s after %s.%s", client, r.What, waited, attempts)
	} else {
		ended.text = fmt.Sprintf("%s receives the response %s%s after %s.", client, r.Answer, responder, waited)
	}
	return called, ended
}

func (n *Narrator) describeResponder(s *step) string {
	name := n.name(s.cause.Machine)
	if s.after.Role == node.NoRole || n.Topic != Safety {
		return name
	}
	return fmt.Sprintf("%s (%s%s)", name, RoleOf(s.after), inTerm(s.after))
}

// describeAttempts returns a continuation line that summarises how each server responded to a
// request.
func (n *Narrator) describeAttempts(x *exchange) string {
	var texts []string
	servers := make(map[string][]node.ID)
	for _, id := range slices.Sorted(slices.Values(x.contacted)) {
		text := n.describeReply(x, id)
		if servers[text] == nil {
			texts = append(texts, text)
		}
		servers[text] = append(servers[text], id)
	}
	for i, text := range texts {
		texts[i] = n.list(servers[text]) + " " + text
	}
	return fmt.Sprintf("\nIt made %s: %s.", names.Count(x.attempts, "attempt"), strings.Join(texts, "; "))
}

func (n *Narrator) describeReply(x *exchange, id node.ID) string {
	switch reply, replied := x.replies[id]; {
	case !replied && x.lost[id]:
		return "did not reply, or a message was lost"
	case !replied:
		return "did not reply"
	// a single retry without a reply may just be in flight, so we report only two or more
	case reply.Status == rsm.NotLeader && x.retries[id] > 1:
		return fmt.Sprintf("did not reply to the last %d attempts", x.retries[id])
	case reply.Status != rsm.NotLeader:
		return "replied too late"
	case reply.Leader == 0:
		return "did not know the leader"
	default:
		return "redirected it to " + n.name(reply.Leader)
	}
}
