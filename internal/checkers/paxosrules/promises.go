package paxosrules

import (
	"slices"

	"quorumlab/internal/text/names"
	"quorumlab/node"
)

// sentPromise is a promise that a server has sent during the current handler call.
type sentPromise struct {
	node.Promise
	to node.ID
}

// grant lists the servers that have sent and received one promise.
type grant struct{ senders, receivers []node.ID }

// Sent must be called whenever a server sends a message. to is zero if the recipient is a client.
func (c *Checker) Sent(from, to node.ID, m node.Message) {
	if to == 0 {
		return
	}
	s := c.server(from)
	s.sending++
	if promiser, ok := m.(node.Promiser); ok {
		if promise := promiser.Promises(); promise.Ballot != 0 {
			s.outbox = append(s.outbox, sentPromise{promise, to})
		}
	}
}

// readOutbox records the promises that a server sent during a handler call.
func (c *Checker) readOutbox(s *server) {
	for _, m := range s.outbox {
		g := c.grants[m.Promise]
		if g == nil {
			g = new(grant)
			c.grants[m.Promise] = g
		}
		g.senders = names.AppendNew(g.senders, s.id)
		g.receivers = names.AppendNew(g.receivers, m.to)
		c.noteBallot(ballot(m.Ballot))
		s.notePromise(m.Promise)
	}
	s.outbox = s.outbox[:0]
	s.sends += s.sending
	s.sending = 0
}

func (c *Checker) noteBallot(b ballot) {
	if c.lowest == 0 || b < c.lowest {
		c.lowest = b
	}
}

func (s *server) notePromise(p node.Promise) {
	if p.OnlySlot == 0 {
		s.promised = max(s.promised, ballot(p.Ballot))
		return
	}
	for i := range s.slotPromises {
		if known := &s.slotPromises[i]; known.OnlySlot == p.OnlySlot {
			known.Ballot = max(known.Ballot, p.Ballot)
			return
		}
	}
	s.slotPromises = append(s.slotPromises, p)
}

// sentPromise returns the highest ballot that the server has promised for a slot in any message.
func (s *server) sentPromise(number uint64) ballot {
	for _, p := range s.slotPromises {
		if p.OnlySlot == number {
			return max(s.promised, ballot(p.Ballot))
		}
	}
	return s.promised
}

// promisedIn returns the ballot that the server currently reports as promised for a slot.
func (s *server) promisedIn(number uint64) ballot { return ballot(s.acceptor.PromisedBallot(number)) }

// promisers returns the servers that have promised ballot b for a slot, in the order of their IDs.
// The proposer need not send a promise to itself, so it is included if its own promised ballot is
// high enough.
func (c *Checker) promisers(b ballot, number uint64) (ids []node.ID) {
	for _, onlySlot := range []uint64{0, number} {
		g := c.grants[node.Promise{Ballot: uint64(b), OnlySlot: onlySlot}]
		if g == nil {
			continue
		}
		for _, id := range g.senders {
			ids = names.AppendNew(ids, id)
		}
		for _, id := range g.receivers {
			if proposer := c.server(id); proposer.acceptor != nil && proposer.promisedIn(number) >= b {
				ids = names.AppendNew(ids, id)
			}
		}
	}
	slices.Sort(ids)
	return ids
}

// checkKept checks that a server that has just accepted p has not promised a higher ballot (P1a).
// Decided slots are exempt, because a promise need not cover the slots that its proposer knows to
// be chosen.
func (c *Checker) checkKept(s *step, sl *slot, p proposal) {
	if promised := s.sentPromise(sl.number); p.ballot() < promised && !sl.isDecided() {
		c.violate(PromisesAreKept, advice{}, "%s accepts %s in %s with %s, although it has promised %s", s.id, p, sl, p.ballot(), promised)
	}
}

// checkCovered checks that a server's promised ballot is at least as high as the ballot of an entry
// that it has accepted.
func (c *Checker) checkCovered(s *step, sl *slot, e *entry) {
	if !e.binding || sl.number <= s.upTo || !c.checks(PromiseCoversAccepted) {
		return
	}
	switch promised := s.promisedIn(sl.number); {
	case promised >= e.ballot():
	case promised == 0 && sl.isDecided(): // a server may discard the promise for a chosen slot
	case s.restarted && e.sends == s.sends:
		e.binding = false // the crash came between two writes, and before any acknowledgement
	case s.restarted:
		c.violate(PromiseCoversAccepted, saveResponse, "%s restarts having promised %s, but it has accepted %s in %s with the higher %s", s.id, promised, e.proposal, sl, e.ballot())
	case sl.isDecided():
		c.violate(PromiseCoversAccepted, advice{}, "%s has accepted %s in %s with %s, but has promised %s, so a lower ballot could replace that proposal", s.id, e.proposal, sl, e.ballot(), promised)
	default: // the server may instead have been told wrongly that the value is chosen
		c.violate(PromiseCoversAccepted, advice{}, "%s stores %s in %s with %s, but has promised %s, so a lower ballot could replace that proposal", s.id, e.proposal, sl, e.ballot(), promised)
	}
}

// checkPromised checks that a server's promised ballot is at least as high as every promise that it
// has sent. A restart may lose a promise only if the server never sent it.
func (c *Checker) checkPromised(s *step) {
	s.slotPromises = slices.DeleteFunc(s.slotPromises, func(p node.Promise) bool { return c.slot(p.OnlySlot).isDecided() })
	if !c.checks(PromisesNeverGoBack) {
		return
	}
	verb, a := "now has", advice{}
	if s.restarted {
		verb, a = "restarts having", saveResponse
	}
	if s.promised != 0 {
		// Every promise for all slots covers a slot that no server has used yet.
		if now := s.promisedIn(uint64(len(c.slots)) + 1); now < s.promised {
			c.violate(PromisesNeverGoBack, a, "%s has sent a promise for %s, but %s promised %s", s.id, s.promised, verb, now)
		}
	}
	for _, p := range s.slotPromises {
		if now := s.promisedIn(p.OnlySlot); now < ballot(p.Ballot) {
			c.violate(PromisesNeverGoBack, a, "%s has sent a promise for %s in %s, but %s promised %s", s.id, ballot(p.Ballot), c.slot(p.OnlySlot), verb, now)
		}
	}
}
