package lab

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/text/names"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// WaitForMessage advances virtual time until one of the target machines has received and handled a
// message of one of the given types, and returns that machine. Earlier deliveries are ignored. It
// fails the test if this takes more than ten seconds.
//
//	cluster.Start(rsm.Put("x", "1"))
//	cluster.WaitForMessage("replicate", sim.Follower)
//	cluster.Crash(sim.Leader) // before the write is committed
//
// As in [sim.Filter], types lists type names or purposes, joined by "+". A type name matches every
// message of that type. The purposes "replicate" and "replicated" skip heartbeats and their
// responses, and "ask-vote" and "vote" skip pre-votes, so that every protocol stops at the same point.
//
// The roles sim.Leader, sim.Follower and sim.Followers match any server that has the role when the
// message arrives. The receiver may not have synced its disk by the time that the call returns.
func (s *Script) WaitForMessage(types string, to sim.Target) node.ID {
	s.t.Helper()
	defer s.enter()()
	if !s.acceptsTarget("WaitForMessage", to) {
		return 0
	}
	wanted := strings.Split(types, "+")
	if err := s.validateAwaited(wanted, to); err != nil {
		resultpage.Fatalf(s.t, "WaitForMessage: %v", err)
		return 0
	}
	var receiver node.ID
	start, others := s.Now(), make(map[string]int)
	s.arrivals.delivered = func(e *sim.Event) {
		if receiver != 0 || !s.isReceiver(e.Machine, to) {
			return
		}
		if s.arrivals.matches(e, wanted) {
			receiver = e.Machine
			s.note(e.At, "%s receives %s from %s", sim.Name(e.Machine), typeName(e.Message), sim.Name(e.Peer))
		} else {
			others[s.arrivals.label(e)]++
		}
	}
	defer func() { s.arrivals.delivered = nil }()
	s.waitUntil(func() bool { return receiver != 0 }, func() failedWait {
		headline := fmt.Sprintf("no %q message was delivered to %s", types, to)
		targets := slices.DeleteFunc(slices.Clone(s.servers), func(id node.ID) bool { return !s.isReceiver(id, to) })
		facts := append([]string{s.describeNonMembers(targets)}, s.describeArrivals(wanted, to, start, others)...)
		return failedWait{headline: headline, topic: narrator.Waiting, facts: facts}
	})
	return receiver
}

// validateAwaited returns an error if the arguments of WaitForMessage are certainly mistaken.
func (s *Script) validateAwaited(wanted []string, to sim.Target) error {
	if slices.ContainsFunc([]sim.Target{sim.Minority, sim.Majority, sim.LeaderMinority}, to.Includes) {
		return fmt.Errorf("%q does not identify a receiver; want a server such as S2, leader, follower or all", to)
	}
	// Only Raft and Paxos list all of their types. A script may name the types of both.
	p := s.plan.protocol
	listsTypes := p.isBuiltIn() && p.rareMessages != nil
	known := s.knownTypes(Raft, Paxos, p)
	for _, name := range wanted {
		isUnknown := listsTypes && !slices.Contains(known, name)
		if isUnknown || name == "" {
			return fmt.Errorf("unknown message type %q; %s", name, names.Suggest(name, s.knownTypes(p)))
		}
	}
	return nil
}

// knownTypes returns the purposes, the types that have been sent so far, and the protocols' types.
func (s *Script) knownTypes(protocols ...Protocol) []string {
	known := slices.AppendSeq([]string{typeName(rsm.Request{}), typeName(rsm.Reply{})}, maps.Keys(s.arrivals.lastSent))
	for purpose := range node.Purposes {
		known = append(known, purpose.String())
	}
	for _, p := range protocols {
		known = slices.Concat(known, p.Messages, p.rareMessages)
		targets := map[string]node.FaultTargets{Raft.Family: raft.FaultTargets(), Paxos.Family: paxos.FaultTargets()}[p.Family]
		known = append(known, strings.Split(strings.Join(targets.Messages[:], "+"), "+")...)
	}
	known = slices.DeleteFunc(known, func(name string) bool { return name == "" })
	slices.Sort(known)
	return slices.Compact(known)
}

// isReceiver reports whether a machine currently matches the target of WaitForMessage.
func (s *Script) isReceiver(id node.ID, to sim.Target) bool {
	for part := range to.Parts() {
		var candidates []node.ID
		switch part {
		case sim.Leader:
			candidates = []node.ID{s.sim.world.Leader()}
		case sim.Follower, sim.Followers:
			candidates = s.followers()
		case sim.AnyOne:
			candidates = s.servers
		default:
			candidates = s.sim.world.Targets(sim.Crash{Target: part}, part)
		}
		if slices.Contains(candidates, id) {
			return true
		}
	}
	return false
}

// describeArrivals explains a timeout of WaitForMessage, given the messages that arrived instead.
func (s *Script) describeArrivals(wanted []string, to sim.Target, start time.Duration, others map[string]int) (facts []string) {
	var counts []string
	for _, label := range slices.Sorted(maps.Keys(others)) {
		counts = append(counts, fmt.Sprintf("%d × %s", others[label], label))
	}
	facts = append(facts, fmt.Sprintf("Delivered to %s during the wait: %s.", to, cmp.Or(strings.Join(counts, ", "), "nothing")))
	replicate, replicated := node.Replicate.String(), node.Replicated.String()
	awaitsWrite := slices.Contains(wanted, replicate) || slices.Contains(wanted, replicated)
	wasIdle := !slices.ContainsFunc(s.sim.recorder.operations, func(o Operation) bool { return o.Return == 0 || o.Ended > start })
	if awaitsWrite && wasIdle && s.arrivals.purposes != nil {
		facts = append(facts, "No request was pending, and heartbeats do not count as replication. To send a write without waiting for it, call Start.")
	}
	known := s.knownTypes(s.plan.protocol)
	for _, name := range wanted {
		last, wasSent := s.arrivals.lastSent[name]
		purpose, isPurpose := purposeNamed(name)
		switch {
		case wasSent:
			facts = append(facts, fmt.Sprintf("The last %q message was sent at %.3f s, from %s to %s.", name, last.at.Seconds(), sim.Name(last.from), sim.Name(last.to))+last.describeDrop())
		case !slices.Contains(known, name):
			facts = append(facts, fmt.Sprintf("No machine has sent a message of type %q; %s", name, names.Suggest(name, known)))
		case !isPurpose || len(s.arrivals.lastSent) == 0:
			facts = append(facts, fmt.Sprintf("No machine has sent any %q message.", name))
		case s.arrivals.purposes == nil:
			facts = append(facts, "The servers don't declare the purposes of their messages. Implement node.PurposeLister, or specify message types.")
		case s.arrivals.purposes[purpose] == "":
			facts = append(facts, fmt.Sprintf("This protocol has no message with the purpose %q.", name))
		default:
			facts = append(facts, fmt.Sprintf("No machine has sent any %q message (%s).", name, s.arrivals.purposes[purpose]))
		}
	}
	return facts
}

// arrivals classifies messages for WaitForMessage. It observes the whole run, because the response
// to a heartbeat may already be in flight when a wait begins.
type arrivals struct {
	world     *sim.World
	purposes  *[node.Purposes]string // nil unless a server has declared them
	delivered func(*sim.Event)       // nil unless the script is waiting

	heartbeatFrom      map[node.ID]node.ID // sender of the heartbeat that each machine is handling, if any
	heartbeatResponses map[uint64]bool     // keyed by message ID
	lastSent           map[string]sending  // keyed by type name and by purpose
}

type sending struct {
	at       time.Duration
	from, to node.ID
	id       uint64
	dropped  sim.Reason // zero unless the message was dropped
}

// describeDrop returns a sentence, with a leading space, if the message was dropped.
func (m sending) describeDrop() string {
	switch m.dropped {
	case 0:
		return ""
	case sim.Cut:
		return " The network partition dropped it."
	case sim.MachineDown:
		return fmt.Sprintf(" It was dropped, because %s was down.", sim.Name(m.to))
	}
	return " The network lost it."
}

func (a *arrivals) watch(w *sim.World) {
	a.world = w
	a.heartbeatFrom = make(map[node.ID]node.ID)
	a.heartbeatResponses = make(map[uint64]bool)
	a.lastSent = make(map[string]sending)
	w.Observe(a, sim.Sent, sim.Dropped, sim.Delivered, sim.Expired, sim.Synced, sim.Started)
}

// Observe implements sim.Observer.
func (a *arrivals) Observe(e *sim.Event) {
	if e.Kind == sim.Dropped {
		for name, last := range a.lastSent {
			if last.id == e.MessageID {
				last.dropped = e.Reason
				a.lastSent[name] = last
			}
		}
		return
	}
	if lister, ok := a.world.Handler(e.Machine).(node.PurposeLister); ok && a.purposes == nil {
		a.purposes = new(lister.MessagePurposes())
	}
	if e.Kind == sim.Sent {
		if a.heartbeatFrom[e.Machine] == e.Peer {
			a.heartbeatResponses[e.MessageID] = true
		}
		for _, name := range a.namesOf(e) {
			a.lastSent[name] = sending{at: e.At, from: e.Machine, to: e.Peer, id: e.MessageID}
		}
		return
	}
	delete(a.heartbeatFrom, e.Machine)
	if e.Kind != sim.Delivered {
		return
	}
	if describe.Content(e.Message).Heartbeat {
		a.heartbeatFrom[e.Machine] = e.Peer
	}
	if a.delivered != nil {
		a.delivered(e)
	}
}

func (a *arrivals) matches(e *sim.Event, wanted []string) bool {
	return slices.ContainsFunc(a.namesOf(e), func(name string) bool { return slices.Contains(wanted, name) })
}

// namesOf returns the names that select an event's message: its type, and the purposes that it serves.
func (a *arrivals) namesOf(e *sim.Event) []string {
	all := []string{typeName(e.Message)}
	content := describe.Content(e.Message)
	if a.purposes == nil || content.PreVote {
		return all
	}
	for purpose := range node.Purposes {
		switch {
		case purpose == node.Replicate && content.Heartbeat:
		case purpose == node.Replicated && a.heartbeatResponses[e.MessageID]:
		default:
			for name := range strings.SplitSeq(a.purposes[purpose], "+") {
				if name == all[0] && name != "" {
					all = append(all, purpose.String())
				}
			}
		}
	}
	return all
}

// label returns the type of an event's message, and the reason why a purpose would skip it, if any.
func (a *arrivals) label(e *sim.Event) string {
	name := MessageName(e.Message)
	switch content := describe.Content(e.Message); {
	case content.Heartbeat:
		return name + " (without entries)"
	case a.heartbeatResponses[e.MessageID]:
		return name + " (in response to a heartbeat)"
	case content.PreVote:
		return name + " (pre-vote)"
	}
	return name
}
