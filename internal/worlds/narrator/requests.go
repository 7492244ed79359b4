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

// Request is an operation of a client, with all its tries.
type Request struct {
	Client        node.ID
	What          string // such as write("v1") on k0
	Called, Ended time.Duration
	Answer        string // empty if there is none
	// Its client has called Together operations at that time, of which this one has the index Place.
	Together, Place int
}

// exchange has the messages of a request that may be one of the Case.
type exchange struct {
	client      node.ID
	request     rsm.Request
	began       time.Duration
	first, last uint64                // the numbers of its first event, and of that of its answer
	contacted   []node.ID             // in the order of their first try
	attempts    int                   // in all
	replies     map[node.ID]rsm.Reply // the last one of each server
	retries     map[node.ID]int       // the tries since that reply
	lost        map[node.ID]bool      // the network has lost the request or the reply
	index       uint64                // of its entry, if it is a write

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
		if e.Peer == e.Machine { // the client of a program hands the request to a part of itself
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

// noteStored records where the command of a write is first stored.
func (n *Narrator) noteStored(index uint64, entry node.LogEntry) {
	for _, x := range n.exchanges {
		if x.index == 0 && !x.request.ReadOnly && entry.Command == string(x.request.Command) {
			x.index = index
		}
	}
}

// exchangeFor returns the messages of a request, or nil if its client has begun several at once that can't be told apart.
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

// itemsOf returns the call of a request, and its end.
func (n *Narrator) itemsOf(r Request) (called, ended *item) {
	client, x := n.name(r.Client), n.exchangeFor(r)
	called = &item{at: r.Called, kind: call}
	ended = &item{at: r.Ended, event: math.MaxUint64, kind: response}
	contacted, responder, attempts := "", "", ""
	if x != nil {
		called.event = x.first
		contacted = " " + n.name(x.contacted[0])
		attempts = n.describeAttempts(x)
	}
	if x != nil && x.responder != nil && x.endedAt == r.Ended {
		ended.event = x.last
		responder = " from " + n.describeResponder(x.responder)
	}
	called.text = fmt.Sprintf("%s asks%s for %s.", client, contacted, r.What)
	waited := length(r.Ended - r.Called)
	if r.Answer == "" {
		ended.text = fmt.Sprintf("%s has no answer to %s after %s.%s", client, r.What, waited, attempts)
	} else {
		ended.text = fmt.Sprintf("%s gets the answer %s%s, after %s.", client, r.Answer, responder, waited)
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

// describeAttempts returns a line that says what the servers have replied.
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
	return fmt.Sprintf("\nIt has asked %s: %s.", names.Count(x.attempts, "time"), strings.Join(texts, "; "))
}

func (n *Narrator) describeReply(x *exchange, id node.ID) string {
	switch reply, replied := x.replies[id]; {
	case !replied && x.lost[id]:
		return "did not reply, or the network lost it"
	case !replied:
		return "did not reply"
	case reply.Status == rsm.NotLeader && x.retries[id] > 1: // one may still be under way
		return fmt.Sprintf("did not reply to the last %d tries", x.retries[id])
	case reply.Status != rsm.NotLeader:
		return "answered too late"
	case reply.Leader == 0:
		return "knew no leader"
	default:
		return "named " + n.name(reply.Leader) + " as the leader"
	}
}
