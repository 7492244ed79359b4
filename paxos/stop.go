package paxos

import (
	"slices"

	"quorumlab/node"
	"quorumlab/rsm"
)

// Membership changes that stop the configuration (Lamport, Malkhi and Zhou, "Stoppable
// Paxos", 2008, and "Reconfiguring a State Machine", SIGACT News 2010). The command
// with the new members, the stop, is the last one of its configuration. The old
// acceptors choose it in slot i, and the new ones choose the values from slot i+1 on.
//
// With a window, no server proposes in a slot whose acceptors it doesn't know. Here, an
// old leader may have proposed values in slots after the stop. These values must never
// be chosen, nor affect the ones that are. Four rules ensure this:
//
//   - A leader that has proposed a stop proposes nothing after it until the stop is
//     chosen.
//   - The promises may report a stop to a new leader, and also proposals in later
//     slots. They can't both have been chosen, and the one with the higher ballot
//     wins. Suppose that the later slots have the higher ballot. Its leader had the
//     promises of a quorum. If the stop had been chosen before, one of them would
//     have reported it, and the leader would have proposed nothing after it. Now
//     suppose that the stop has the higher ballot. Its leader proposed it after every
//     value that could have been chosen. So the new leader either replaces the stop
//     by a no-op, or drops what follows (settleStops).
//   - This argument only holds within one configuration, because the acceptors of
//     another one may not have been asked. So an acceptor accepts only proposals of
//     the configuration that it considers current (Accept.Since). When that
//     configuration stops, it drops the values that it had accepted in later slots
//     (voidStopped).
//   - A leader ignores the reports of acceptors that don't know the configuration yet
//     (Promise.Since).
//
// A fifth rule ensures progress. A leader may not know that its configuration has
// ended, if the stop was chosen in another server's ballot. It proposes the stop again.
// The acceptors are already in the next configuration and accept nothing, but they
// still hear from their leader, so they elect no other. So they tell the leader, and it
// gives up its ballot (stopped).

// lead returns the number of slots after which a chosen membership change takes effect.
func (c Config) lead() Slot {
	if c.Reconfiguration == ByStop {
		return 1
	}
	return Slot(c.Window)
}

// since returns the first slot of the configuration that the server considers current,
// or zero if changes don't stop their configuration.
func (s *Server) since() Slot {
	if s.config.Reconfiguration == ByWindow {
		return 0
	}
	return s.memberships[0].From
}

// untilStop returns how many of the values may be proposed at once from the next slot
// on: all up to the first stop.
func (s *Server) untilStop(values []rsm.Request) int {
	if s.config.Reconfiguration == ByWindow {
		return len(values)
	}
	for i := range values {
		if _, ok := membershipOf(values[i]); ok {
			s.stopIn = s.next() + Slot(i)
			return i + 1
		}
	}
	return len(values)
}

// stopped reports whether a leader's configuration has ended: the chosen values include
// a stop in a slot that the leader doesn't know to be chosen.
func (s *Server) stopped(chosen []rsm.Request) bool {
	return s.config.Reconfiguration == ByStop && slices.ContainsFunc(chosen, func(r rsm.Request) bool {
		_, stop := membershipOf(r)
		return stop
	})
}

// settleStops decides between stops and proposals in later slots. If a stop remains, it
// is the last value.
func settleStops(inherited []Proposal) []Proposal {
	for i, stop := range inherited {
		if _, ok := membershipOf(stop.Request); !ok {
			continue
		}
		if !overtaken(stop, inherited[i+1:]) {
			return inherited[:i+1]
		}
		inherited[i] = Proposal{} // a hole, because no value was chosen there
	}
	return inherited
}

// overtaken reports whether a value after a stop was proposed in a higher ballot.
func overtaken(stop Proposal, after []Proposal) bool {
	for i := range after {
		if after[i].Ballot > stop.Ballot {
			return true
		}
	}
	return false
}

// voidStopped drops values that were accepted in later slots before the current
// configuration took effect.
func (s *Server) voidStopped() {
	if s.config.Reconfiguration == ByWindow {
		return
	}
	for slot := s.chosen + 1; slot <= s.slots.last(); slot++ {
		if s.recorded == nil || s.recorded[slot] < s.since() {
			s.slots.forget(slot)
		}
	}
}

// acceptedIn returns the configuration in which the value of a slot was accepted. This
// is the current one, because older values were dropped. While the server starts, the
// log record says it.
func (s *Server) acceptedIn(slot Slot) Slot {
	if s.recorded != nil {
		return s.recorded[slot]
	}
	return s.since()
}

// forgetUnknown runs when the server starts. It drops values that were accepted in a
// configuration that the server no longer knows, because the snapshot with that
// configuration is missing. If a crash removed the snapshot, the values were written
// later, so no server was told of them. If the snapshot is damaged, the server makes no
// promises until it has caught up.
func (s *Server) forgetUnknown() {
	for slot := s.chosen + 1; slot <= s.slots.last(); slot++ {
		if s.recorded[slot] > s.since() {
			s.slots.forget(slot)
		}
	}
}

// matchConfiguration reports whether an acceptor is in the configuration of an Accept. Otherwise it
// helps the one of the two servers that is behind.
func (s *Server) matchConfiguration(leader node.ID, m Accept) bool {
	if s.since() == m.Since {
		return true
	}
	s.hearChosen(leader, m.Chosen) // if that isn't enough, the leader will notice that the proposals are missing
	if s.since() > m.Since {
		s.env.Send(leader, Known{Chosen: s.chosen}) // the leader may not know that its configuration has ended
	}
	return s.since() == m.Since
}
