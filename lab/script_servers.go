package lab

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/simulation/describe"
	"quorumlab/internal/simulation/narrator"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/internal/text/blame"
	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/admin"
	"quorumlab/lab/internal/peek"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Leader returns the server that currently claims leadership, or zero if there is none. If multiple
// servers claim it, Leader returns the server with the highest term.
func (s *Script) Leader() node.ID {
	s.watcher.Call("")
	return s.sim.world.Leader()
}

// Followers returns the running servers other than the leader, including any spares.
func (s *Script) Followers() []node.ID {
	return slices.DeleteFunc(slices.Clone(s.servers), func(id node.ID) bool { return id == s.Leader() || s.sim.world.Handler(id) == nil })
}

// leaderWithin is the timeout for waiting on an election, a message, an administrative request or
// replica convergence.
const leaderWithin = 10 * time.Second

// waitUntil advances virtual time until the condition holds. If that takes too long, it fails the
// test with the description that timedOut returns.
func (s *Script) waitUntil(holds func() bool, timedOut func() failedWait) {
	s.t.Helper()
	start := s.Now()
	s.stepWhile(func() bool { return !holds() && s.Now() < start+leaderWithin })
	if s.hangs || holds() {
		return
	}
	// The loop also ends if an invariant stops the run, or if no events are left.
	if err := s.runUntil(max(s.Now(), start+leaderWithin)); err != nil {
		s.fail()
		return
	}
	wait := timedOut()
	wait.since = start
	wait.headline += fmt.Sprintf(" within %v", leaderWithin)
	s.failWait(wait)
}

// failedWait describes a call that waited in vain.
type failedWait struct {
	headline string
	topic    narrator.Topic
	since    time.Duration
	request  *Request  // the awaited request, or nil
	servers  []node.ID // servers that made no progress, if the topic is narrator.Stall
	facts    []string  // findings and advice; empty elements are omitted
}

// failWait fails the test with a report of the run so far. It leaves the simulation unchanged, so
// that the checkers can still examine the run when the test ends.
func (s *Script) failWait(wait failedWait) {
	s.t.Helper()
	r := s.sim.result()
	s.describe(r)
	r.Operations = slices.Clone(r.Operations)
	for i := range r.Operations {
		if o := &r.Operations[i]; o.Return == 0 {
			o.Ended = s.Now()
		}
	}
	a := account{
		what:    fmt.Sprintf("%s (at %v)", wait.headline, s.Now().Round(time.Millisecond)),
		where:   fmt.Sprintf("In the script, where the call began at %.3f s:", wait.since.Seconds()),
		story:   s.storyOfWait(r, wait),
		command: r.Command(),
	}
	if len(a.story.Lines) == 0 {
		a.where = fmt.Sprintf("The call began at %.3f s.", wait.since.Seconds())
	}
	a.facts = slices.Concat(s.describeStopped(), wait.facts, []string{r.adviseOnMethods(a.story)})
	a.facts = slices.DeleteFunc(a.facts, func(fact string) bool { return fact == "" })
	s.timeoutReport = cmp.Or(s.timeoutReport, a.String())
	resultpage.Fatalf(s.t, "%s", a)
}

// storyOfWait repeats the script so far, and returns the timeline of a failed wait.
func (s *Script) storyOfWait(r *Result, wait failedWait) narrator.Story {
	c := r.describeCase()
	c.Topic, c.MaxLines = wait.topic, maxTimelineLines
	c.Since, c.At, c.Until = wait.since, s.Now(), s.Now()
	c.Subject, c.UserText = blame.Servers(wait.servers...), ""
	if wait.topic == narrator.Leadership {
		c.Since = c.At // the cause of the present leadership may precede the call
	}
	if wait.request != nil {
		c.Operations = []narrator.Operation{wait.request.narrated(r)}
	}
	g, _ := r.causalGraph() // only programs have notes
	return narrator.Tell(g, c)
}

// describeStopped returns a line for the servers that are down, and a line for those that are paused.
func (s *Script) describeStopped() (lines []string) {
	var down, paused []node.ID
	for _, id := range s.servers {
		if s.sim.world.Handler(id) == nil {
			down = append(down, id)
		} else if s.sim.world.Paused(id) {
			paused = append(paused, id)
		}
	}
	if down != nil {
		lines = append(lines, fmt.Sprintf("Still down: %s (%s).", s.listOf(down), s.countMembers(down)))
	}
	if paused != nil {
		lines = append(lines, fmt.Sprintf("Still paused: %s.", s.listOf(paused)))
	}
	return lines
}

// countMembers returns a phrase such as "2 of 3 members" for the given servers.
func (s *Script) countMembers(servers []node.ID) string {
	members, noun := s.sim.currentMembers(), "member"
	if len(members) == len(s.servers) {
		noun = "server"
	}
	others := without(servers, members)
	phrase := fmt.Sprintf("%d of %s", len(servers)-len(others), names.Count(len(members), noun))
	if len(others) > 0 {
		phrase += ", and " + names.Count(len(others), "non-member")
	}
	return phrase
}

// describeNonMembers returns a line that lists those of the given servers that are not members, or "".
func (s *Script) describeNonMembers(servers []node.ID) string {
	others := without(servers, s.sim.currentMembers())
	if len(others) == 0 {
		return ""
	}
	return fmt.Sprintf("The members are %s, which excludes %s.", s.listOf(s.sim.currentMembers()), s.listOf(others))
}

func (s *Script) listOf(machines []node.ID) string {
	var all []string
	for _, id := range machines {
		all = append(all, s.plan.protocol.hosts().Of(id))
	}
	return names.Join(all, "and")
}

// WaitForLeader advances virtual time until a server that is not listed in except is the leader,
// and returns that server. It fails the test if this takes more than ten seconds. The servers must
// implement [node.Leader].
func (s *Script) WaitForLeader(except ...node.ID) node.ID {
	s.t.Helper()
	leads := func() bool { return s.Leader() != 0 && !slices.Contains(except, s.Leader()) }
	s.waitUntil(leads, func() failedWait {
		wait := failedWait{headline: "no server became leader", topic: narrator.Leadership, facts: []string{s.adviseOnLeads()}}
		if excluded := without(except, []node.ID{0}); len(excluded) > 0 {
			wait.headline = fmt.Sprintf("no server other than %s became leader", s.listOf(excluded))
		}
		if s.Leader() != 0 {
			wait.facts = append(wait.facts, sim.Name(s.Leader())+" still considers itself the leader.")
		}
		return wait
	})
	return s.Leader()
}

// adviseOnLeads returns a hint if no server can ever be recognised as the leader, and otherwise "".
func (s *Script) adviseOnLeads() (advice string) {
	for _, id := range s.servers {
		h := s.sim.world.Handler(id)
		if _, ok := h.(node.Leader); ok {
			return ""
		}
		if h != nil {
			advice = "To report which of them is the leader, the servers must implement node.Leader."
		}
	}
	if advice != "" && s.plan.protocol.isBuiltIn() {
		return "This protocol has no leader to wait for."
	}
	return advice
}

// State returns a description of a server's state machine, using its String method if it has one.
// If the server created its own state machine, State describes the server instead. It returns ""
// while the server is down. The description may be a summary, so use [Script.WaitForSameState] to
// compare servers.
func (s *Script) State(server node.ID) string {
	s.watcher.Call("")
	h := s.sim.world.Handler(server)
	if h == nil {
		return ""
	}
	r := s.replicas[server]
	if r == nil || r.machine == nil {
		return peek.State(h)
	}
	if text, ok := r.machine.(fmt.Stringer); ok {
		return text.String()
	}
	return fmt.Sprintf("%q", r.machine.Snapshot())
}

// stateHasher is implemented by state machines that can hash their complete state.
type stateHasher interface{ Hash() uint64 }

// checksum returns a hash of a running server's complete state, or zero if its state machine offers
// none. Custom snapshots are unsuitable, because equal states may have different encodings.
func (s *Script) checksum(server node.ID) uint64 {
	r := s.replicas[server]
	if r == nil || s.sim.world.Handler(server) == nil {
		return 0
	}
	switch machine := r.machine.(type) {
	case *rsm.KeyValue:
		return rsm.HashBytes(0, machine.Snapshot())
	case stateHasher:
		return machine.Hash()
	}
	return 0
}

// Status returns a server's role, term and log indexes, or the zero value while the server is down.
// It fails the test if the server does not implement [node.StatusReporter].
func (s *Script) Status(server node.ID) node.Status {
	s.t.Helper()
	s.watcher.Call("")
	if !slices.Contains(s.servers, server) {
		resultpage.Fatalf(s.t, "server %d does not exist; the cluster has %d servers", server, len(s.servers))
		return node.Status{}
	}
	switch h := s.sim.world.Handler(server).(type) {
	case nil:
	case node.StatusReporter:
		status := h.Status()
		status.Members = slices.Clone(status.Members)
		return status
	default:
		resultpage.Fatalf(s.t, "%s does not report its status; implement node.StatusReporter", sim.Name(server))
	}
	return node.Status{}
}

// Applied returns the commands that a server has applied since it last booted, in order. Commands
// that were restored from a snapshot are not included.
func (s *Script) Applied(server node.ID) [][]byte {
	s.watcher.Call("")
	if r := s.replicas[server]; r != nil && s.sim.world.Handler(server) != nil {
		return slices.Clone(r.applied)
	}
	return nil
}

// WaitForSameState advances virtual time until the given servers, or all servers if none are given,
// are running and have the same state. It fails the test if this takes more than ten seconds.
// The built-in state machines are compared in full. A custom state machine is compared by its
// [Script.State], and by its Hash() uint64 method if it has one.
func (s *Script) WaitForSameState(servers ...node.ID) {
	s.t.Helper()
	if len(servers) == 0 {
		servers = s.servers
	}
	same := func() bool {
		return !slices.ContainsFunc(servers, func(id node.ID) bool {
			return s.sim.world.Handler(id) == nil || s.State(id) != s.State(servers[0]) || s.checksum(id) != s.checksum(servers[0])
		})
	}
	s.waitUntil(same, func() failedWait { return s.describeDivergence(servers) })
}

// describeDivergence describes the failure of WaitForSameState.
func (s *Script) describeDivergence(servers []node.ID) failedWait {
	wait := failedWait{headline: "the servers did not converge to the same state", topic: narrator.Stall}
	leader := cmp.Or(s.Leader(), servers[0])
	reference := s.State(leader)
	var states []string
	for _, id := range servers {
		state := s.State(id)
		if s.sim.world.Handler(id) == nil {
			state = "(down)"
		} else if state == reference && s.checksum(id) != s.checksum(leader) {
			state += fmt.Sprintf(" (differs from %s in data that is not shown)", sim.Name(leader))
		}
		if state != reference {
			wait.servers = append(wait.servers, id)
		}
		states = append(states, fmt.Sprintf("%s after %v: %s", sim.Name(id), leaderWithin, cmp.Or(state, "(empty)")))
	}
	wait.facts = []string{s.describeNonMembers(servers), "States:\n" + indent(strings.Join(states, "\n"))}
	return wait
}

// TransferLeadership transfers leadership to the given server and waits for the transfer to
// complete. It fails the test if this takes more than ten seconds.
func (s *Script) TransferLeadership(to node.ID) {
	s.t.Helper()
	s.note(s.Now(), "transfer leadership to %s", sim.Name(to))
	s.administer("the leadership transfer to "+sim.Name(to), rsm.TransferLeadership{To: to}, func(*ScriptClient) bool { return s.Leader() == to })
}

// ChangeMembership changes the cluster's membership to the given servers and waits for the change
// to complete. It fails the test if this takes more than ten seconds. To add servers, set the
// scenario's Spares.
func (s *Script) ChangeMembership(servers ...node.ID) {
	s.t.Helper()
	for i, id := range servers {
		if slices.Contains(servers[:i], id) {
			resultpage.Fatalf(s.t, "ChangeMembership: server %d is listed twice; note that Followers includes the spares", id)
			return
		}
		if int(id) > len(s.servers) {
			const format = "ChangeMembership: server %d does not exist; set the scenario's Spares to %d"
			resultpage.Fatalf(s.t, format, id, int(slices.Max(servers))-s.sim.plan.Servers)
			return
		}
	}
	s.note(s.Now(), "change the membership to %s", sim.Machines(servers...))
	s.changes++
	what := "the membership change to " + s.listOf(servers)
	s.administer(what, rsm.ChangeMembership{ID: s.changes, Servers: servers}, func(c *ScriptClient) bool { return c.adminDone })
	s.sim.members.Acknowledged(slices.Clone(servers))
}

// administer repeatedly sends an administrative request to all servers until done returns true.
func (s *Script) administer(what string, request node.Message, done func(c *ScriptClient) bool) {
	s.t.Helper()
	c := s.Client()
	c.act(func(c *ScriptClient) { c.admin = request })
	s.waitUntil(func() bool { return done(c) }, func() failedWait {
		return failedWait{headline: what + " did not complete", topic: narrator.Waiting, facts: []string{c.describeAdminResponses()}}
	})
	c.act(func(c *ScriptClient) { c.admin = nil })
}

// describeAdminResponses returns a sentence if the pending administrative request was rejected or
// received no response at all, and otherwise "".
func (c *ScriptClient) describeAdminResponses() string {
	if !c.adminHeard {
		return fmt.Sprintf("C%d received no response to its %T requests.", c.number, c.admin)
	}
	return c.adminRejection
}

// sendToAll broadcasts the pending administrative request, because only the leader acts on it and
// the client doesn't know which server that is.
func (c *ScriptClient) sendToAll() {
	for _, server := range c.servers {
		c.env.Send(server, c.admin)
	}
	c.env.SetTimer(sessionTimer, admin.RequestInterval)
}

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
			candidates = []node.ID{s.Leader()}
		case sim.Follower, sim.Followers:
			candidates = s.Followers()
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

func purposeNamed(name string) (node.Purpose, bool) {
	for purpose := range node.Purposes {
		if purpose.String() == name {
			return purpose, true
		}
	}
	return 0, false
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

// replica holds a server's state machine and the commands that it has applied since the server last
// booted.
type replica struct {
	machine rsm.StateMachine
	applied [][]byte
}

// recordingMachine records the commands that a replica applies.
type recordingMachine struct {
	rsm.StateMachine
	replica *replica
}

// recordingStamper is a recordingMachine for state machines that implement rsm.Stamper.
type recordingStamper struct {
	recordingMachine
	rsm.Stamper
}

// Apply implements rsm.StateMachine.
func (m recordingMachine) Apply(command []byte) []byte {
	m.replica.applied = append(m.replica.applied, slices.Clone(command))
	return m.StateMachine.Apply(command)
}

// SnapshotPieces implements rsm.Piecewise.
func (m recordingMachine) SnapshotPieces() [][]byte {
	if p, ok := m.StateMachine.(rsm.Piecewise); ok {
		return p.SnapshotPieces()
	}
	return [][]byte{m.Snapshot()}
}

// withRecordedMachines returns a copy of p whose servers register their state machines in
// s.replicas.
func (s *Script) withRecordedMachines(p plan) *plan {
	inner, server := p.Workload.Machine, p.protocol.Server
	p.Workload.Machine = func() rsm.StateMachine {
		r := &replica{machine: inner()}
		s.replicas[s.booting] = r
		return r.machine
	}
	p.protocol.Server = func(members []node.ID, checked func() rsm.StateMachine, settings Settings) node.Factory {
		factory := server(members, func() rsm.StateMachine { return s.recording(checked()) }, settings)
		return func(env node.Env) node.Handler {
			s.booting = env.ID()
			return factory(env)
		}
	}
	return &p
}

// recording wraps the state machine of the booting server, so that applied commands are recorded.
func (s *Script) recording(m rsm.StateMachine) rsm.StateMachine {
	if m == nil {
		return nil // the server creates its own state machine
	}
	recording := recordingMachine{m, s.replicas[s.booting]}
	if stamper, ok := m.(rsm.Stamper); ok {
		return recordingStamper{recording, stamper}
	}
	return recording
}
