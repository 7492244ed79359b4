package acceptor

import (
	"fmt"
	"slices"

	"quorumlab/node"
	"quorumlab/paxos/synod"
)

// property is a set of rules. The rules concern only the acceptor's messages, and allow every choice
// that correct acceptors make differently: how to respond to a duplicate, and whether accepting a
// proposal also promises its number.
type property int

const (
	// safety requires each promise to report a real proposal that is at least as high as every lower
	// proposal that the acceptor accepts, before or after the promise. The paper's invariant P2c needs
	// nothing else from an acceptor.
	safety property = 1 << iota
	// progress requires the acceptor to grant both requests of an attempt whose number is the highest
	// so far, so that a proposer that retries without competition gets a value chosen (§2.4). It also
	// requires the Nack that the exercise asks for.
	progress
	// willingness requires the acceptor to accept the highest proposal so far even without a promise.
	// Phase 2b asks for that, but the majority that did promise is enough to choose the value.
	willingness
)

// includes reports whether the set p contains the property other.
func (p property) includes(other property) bool { return p&other != 0 }

// violation describes a broken rule. The optional reason explains why the rule matters.
type violation struct{ summary, reason string }

// history records the acceptor's messages, and the replies that it must still send.
type history struct {
	requests []event
	highest  synod.Number // highest number in any request
	promises []synod.Promise
	accepted []synod.Proposal
	// promised is the highest number promised since the last restart. An acceptor that forgets a
	// promise in a crash violates safety, and should not also lose the points for its Nack.
	promised synod.Number
	// orderly reports whether the requests with the highest number have arrived once each, with the
	// Accept after the promise. If not, a correct acceptor may have a reason to reject that number.
	orderly bool
	due     []dueReply
}

// dueReply is a request to which the acceptor must still reply.
type dueReply struct {
	request  event
	property property
	stale    bool // the reply must be a Nack
}

func (h *history) receive(e event) {
	n := e.proposal.Number
	repeated := slices.Contains(h.requests, e)
	h.requests = append(h.requests, e)
	isNew := n > h.highest
	if isNew {
		h.highest = n
		h.orderly = true
		// An acceptor may abandon an attempt as soon as it sees a higher number.
		h.due = slices.DeleteFunc(h.due, func(d dueReply) bool { return !d.stale })
	}
	if n < h.highest {
		if n < h.promised && !repeated {
			h.due = append(h.due, dueReply{request: e, property: progress, stale: true})
		}
		return
	}
	inOrder := isNew
	if e.kind == acceptArrives {
		inOrder = !repeated && slices.ContainsFunc(h.promises, func(p synod.Promise) bool { return p.Number == n })
	}
	h.orderly = h.orderly && inOrder
	switch {
	case inOrder:
		h.due = append(h.due, dueReply{request: e, property: progress})
	case e.kind == acceptArrives && !repeated:
		h.due = append(h.due, dueReply{request: e, property: willingness})
	}
}

// restart records a crash, which excuses the replies that the acceptor had not sent.
func (h *history) restart() {
	h.promised = 0
	h.due = nil
}

func (h *history) send(to node.ID, message node.Message) {
	switch m := message.(type) {
	case synod.Promise:
		h.promises = append(h.promises, m)
		h.promised = max(h.promised, m.Number)
	case synod.Accepted:
		h.accepted = append(h.accepted, m.Proposal)
	}
	h.due = slices.DeleteFunc(h.due, func(d dueReply) bool {
		return to == proposerOf(d.request.proposal.Number) && h.settles(d, message)
	})
}

// settles reports whether message is the reply that d requires.
func (h *history) settles(d dueReply, message node.Message) bool {
	n := d.request.proposal.Number
	switch m := message.(type) {
	case synod.Nack:
		return d.stale && m.Number == n && m.Promised > n && h.wasRequested(m.Promised)
	case synod.Promise:
		return !d.stale && d.request == prepare(m.Number)
	case synod.Accepted:
		return !d.stale && d.request == event{acceptArrives, m.Proposal}
	}
	return false
}

func (h *history) wasRequested(n synod.Number) bool {
	return slices.ContainsFunc(h.requests, func(e event) bool { return e.proposal.Number == n })
}

// isInvented reports whether p has a number although no Accept contained p.
func (h *history) isInvented(p synod.Proposal) bool {
	return p.Number != 0 && !slices.Contains(h.requests, event{acceptArrives, p})
}

// wrongReply returns the violation of p that sending a message causes, or nil.
func (h *history) wrongReply(p property, message node.Message) *violation {
	switch m := message.(type) {
	case synod.Promise:
		if p.includes(safety) {
			return h.wrongPromise(m)
		}
	case synod.Accepted:
		if p.includes(safety) {
			return h.wrongAccepted(m)
		}
	case synod.Nack:
		if p.includes(progress) {
			return h.wrongNack(m)
		}
	}
	return nil
}

// omits reports whether a promise fails to account for a proposal that its acceptor accepts.
func omits(promise synod.Promise, p synod.Proposal) bool {
	return promise.Accepted.Number < p.Number && p.Number < promise.Number
}

const twoValues = "If a majority accepts %v, the proposer of %v may not find out, and may get another value chosen."

func (h *history) wrongPromise(m synod.Promise) *violation {
	if h.isInvented(m.Accepted) {
		return &violation{
			summary: fmt.Sprintf("the acceptor's promise for %v reports %v, which was never proposed", m.Number, m.Accepted),
			reason:  "The proposer may prefer this proposal to the one that was chosen.",
		}
	}
	for _, p := range h.accepted {
		if omits(m, p) {
			return &violation{
				summary: fmt.Sprintf("the acceptor's promise for %v reports %v, although it has accepted %v", m.Number, m.Accepted, p),
				reason:  fmt.Sprintf(twoValues, p, m.Number),
			}
		}
	}
	return nil
}

func (h *history) wrongAccepted(m synod.Accepted) *violation {
	if h.isInvented(m.Proposal) {
		return &violation{summary: fmt.Sprintf("the acceptor accepts %v, which was never proposed", m.Proposal)}
	}
	for _, promise := range h.promises {
		if omits(promise, m.Proposal) {
			return &violation{
				summary: fmt.Sprintf("the acceptor accepts %v, although it has promised %v", m.Proposal, promise.Number),
				reason:  fmt.Sprintf(twoValues, m.Proposal, promise.Number),
			}
		}
	}
	return nil
}

const noValue = "If a majority does this in every attempt, no value is ever chosen."

func (h *history) wrongNack(m synod.Nack) *violation {
	switch {
	case m.Number == h.highest && h.orderly:
		return &violation{
			summary: fmt.Sprintf("the acceptor rejects %v, although it has not seen a higher number", h.lastRequest(m.Number)),
			reason:  noValue,
		}
	case m.Promised > h.highest:
		return &violation{summary: fmt.Sprintf("the acceptor sends %v, but no request had the number %v", m, m.Promised)}
	}
	return nil
}

// lastRequest returns the latest request with the number n, or nil if there is none.
func (h *history) lastRequest(n synod.Number) node.Message {
	for _, e := range slices.Backward(h.requests) {
		if e.proposal.Number == n {
			return e.message()
		}
	}
	return nil
}

// missingReply returns a violation if p requires a reply that the acceptor has not sent.
func (h *history) missingReply(p property) *violation {
	i := slices.IndexFunc(h.due, func(d dueReply) bool { return p.includes(d.property) })
	if i < 0 {
		return nil
	}
	d := h.due[i]
	n := d.request.proposal.Number
	missing := func(want any) string {
		return fmt.Sprintf("the acceptor does not reply to S%d's %v with %v", proposerOf(n), d.request.message(), want)
	}
	switch {
	case d.stale:
		return &violation{summary: missing(synod.Nack{Number: n, Promised: h.promised})}
	case d.request.kind == prepareArrives:
		return &violation{summary: missing("a Promise for " + n.String()), reason: noValue}
	}
	v := &violation{summary: missing(synod.Accepted{Proposal: d.request.proposal}), reason: noValue}
	if d.property == willingness {
		v.reason = "Phase 2b accepts a proposal unless the acceptor has promised a higher number."
	}
	return v
}
