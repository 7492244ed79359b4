package lab

import (
	"fmt"
	"slices"
	"time"

	"quorumlab/internal/checkers/evidence"
	"quorumlab/internal/narrative/causal"
	"quorumlab/internal/narrative/narrator"
	"quorumlab/internal/simulation/faultfield"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/lab/internal/admin"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// TransferLeadership transfers leadership to the given server and waits for the transfer to
// complete. It fails the test if this takes more than ten seconds. To continue without waiting, pass
// a [sim.Transfer] to [Script.Begin].
func (s *Script) TransferLeadership(to node.ID) {
	s.t.Helper()
	defer s.enter()()
	s.note(s.Now(), "transfer leadership to %s", sim.Name(to))
	s.administer("the leadership transfer to "+sim.Name(to), rsm.TransferLeadership{To: to}, func(*ScriptClient) bool { return s.sim.world.Leader() == to })
}

// ChangeMembership changes the cluster's membership to the given servers and waits for the change
// to complete. It fails the test if this takes more than ten seconds. To add servers, set the
// scenario's Spares. To continue without waiting, pass a [sim.Membership] to [Script.Begin].
func (s *Script) ChangeMembership(servers ...node.ID) {
	s.t.Helper()
	defer s.enter()()
	for i, id := range servers {
		if slices.Contains(servers[:i], id) {
			resultpage.Fatalf(s.t, "ChangeMembership: server %d is listed twice; note that Followers includes the spares", id)
			return
		}
	}
	if !s.acceptsServers("ChangeMembership", servers) {
		return
	}
	s.note(s.Now(), "change the membership to %s", sim.Machines(servers...))
	members := slices.Clone(servers)
	var request rsm.ChangeMembership
	s.act(func(s *Script) { request = s.sim.requests.NewChange(members) }) // a change from Begin needs a different ID
	what := "the membership change to " + s.listOf(servers)
	s.administer(what, request, func(c *ScriptClient) bool { return c.adminDone })
	s.sim.members.Acknowledged(members)
}

// administer repeatedly sends an administrative request to all servers until done returns true.
func (s *Script) administer(what string, request node.Message, done func(c *ScriptClient) bool) {
	s.t.Helper()
	c := s.Client()
	s.administered = append(s.administered, s.Now())
	c.act(func(c *ScriptClient) {
		c.script.sim.administrator.Yield(request)
		c.admin = request
	})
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

// beginRequest implements Begin for a sim.Transfer or sim.Membership. It resolves any roles first,
// so that the step and a repeated run name the same servers.
func (s *Script) beginRequest(f sim.Fault) {
	s.t.Helper()
	f = faultfield.Edit(f, func(instant *sim.Instant) { *instant = sim.At(max(1, s.Now())) })
	traits := sim.TraitsOf(f)
	target := traits.Successor + traits.Members // one of the two is empty
	named, _ := target.Machines()
	named = slices.DeleteFunc(named, func(id node.ID) bool { return !causal.IsServer(id) }) // accepts rejects clients
	if !s.acceptsServers("Begin", named) || !s.accepts(f) {
		return
	}
	s.sim.world.TrackMembers(s.sim.currentMembers)
	s.sim.world.CoordinateRoles(sim.Choice{Fault: f})
	servers := s.sim.world.Targets(f, target)
	s.note(s.Now(), "%s%s", schedules.WithoutTimes(f), meaningOf(target, servers))
	if len(servers) == 0 {
		s.untargeted = append(s.untargeted, f)
		return
	}
	var request sim.Fault = sim.Transfer{Instant: sim.At(max(1, s.Now())), Target: sim.Machines(servers...)}
	if traits.Members != "" {
		request = sim.Membership{Instant: sim.At(max(1, s.Now())), Members: sim.Machines(servers...)}
		s.act(func(s *Script) { s.sim.watchesMembers = true }) // a fault may prevent the response
	}
	isCurrent := schedules.Differences(servers, s.sim.currentMembers()) == 0
	isSettled := s.sim.administrator.RetriesUntil() <= s.Now()
	members := slices.Clone(s.sim.currentMembers())
	if pending := s.pendingMembers(); traits.Successor != "" && slices.Contains(pending, servers[0]) {
		members = pending
	}
	s.inject(request, false)() // the request outlasts the fault, which is instantaneous
	begun := &s.faults[len(s.faults)-1]
	begun.written = f
	begun.members = members
	begun.changesNothing = traits.Members != "" && isCurrent && isSettled
}

// pendingMembers returns the servers of the membership change that Begin is still retrying, or nil.
func (s *Script) pendingMembers() []node.ID {
	for _, f := range slices.Backward(s.faults) {
		if !schedules.ChangesMembers(f.fault) {
			continue
		}
		if start, _ := f.fault.Window(); s.sim.requests.IsGranted(f.fault) || start+admin.RequestTime <= s.Now() {
			return nil
		}
		return s.sim.requests.MembersOf(f.fault)
	}
	return nil
}

// acceptsServers reports whether the servers exist, and fails the test if not.
func (s *Script) acceptsServers(method string, servers []node.ID) bool {
	s.t.Helper()
	for _, id := range servers {
		if int(id) > len(s.servers) {
			const format = "%s: server %d does not exist; set the scenario's Spares to %d"
			resultpage.Fatalf(s.t, format, method, id, int(slices.Max(servers))-s.sim.plan.Servers)
			return false
		}
	}
	return true
}

// requestRecord returns the evidence for a request that Begin started. A request that did not succeed
// is excused if it succeeds without the other faults, because scripts use Begin for exactly that case.
func (s *Script) requestRecord(r *Result, h scriptHit) evidence.Fault {
	record := recordOf(h.Hit)
	why := r.whyNotGranted(h.Hit)
	if h.changesNothing {
		why = sameMembers
	}
	if record.Obstacle != "" || why == "" {
		return record
	}
	record.Hit, record.Machines = 0, nil
	switch hasFailed := why == noChange || why == noTransfer; {
	case hasFailed && r.Protocol.Promises().whyUnsupported(h.Fault) != "":
		record.Miss = excludedRequest
	case hasFailed && s.hasFaultDuring(r, h.Fault) && s.succeedsAlone(h):
		record.Prevented = 1
	default:
		record.Miss = why
	}
	return record
}

const excludedRequest = "The request failed, and the protocol's Guarantees exclude it. If the servers support it, set Guarantees.ChangesMembers " +
	"for a membership change, or clear Guarantees.NoLeader for a transfer. Otherwise, remove the request or the protocol."

// succeedsAlone reports whether the request h succeeds in a control run that has the same members, but no
// faults. It is the counterpart of simulateAlone for scripts.
func (s *Script) succeedsAlone(h scriptHit) bool {
	control := s.plan.newScript(s.t)
	control.start(s.plan.withoutChecks(), nil)
	patience := admin.RequestTime + s.plan.electionTime()
	completes := func(request sim.Fault) bool {
		request = faultfield.Edit(request, func(instant *sim.Instant) { *instant = sim.At(control.Now()) })
		control.inject(request, false)()
		if failure := control.runUntil(control.Now() + patience); failure != nil || control.hangs {
			return false
		}
		r := control.sim.result()
		why := r.whyNotGranted(r.injected.hits[len(r.injected.hits)-1])
		// A change that only cancels a pending change has nothing left to do here.
		return why == "" || why == sameMembers && r.requests.IsGranted(request)
	}
	if failure := control.runUntil(patience); failure != nil || control.hangs {
		return false
	}
	hasChanged := schedules.Differences(h.members, schedules.Servers(s.plan.Servers)) > 0
	if hasChanged && !completes(sim.Membership{Members: sim.Machines(h.members...)}) {
		return false
	}
	leader := control.sim.world.Leader()
	others := without(h.members, []node.ID{leader})
	if !schedules.ChangesMembers(h.Fault) && slices.Contains(h.Machines, leader) && len(others) > 0 {
		return completes(sim.Transfer{Target: sim.Machine(others[0])}) // a different server won the election
	}
	return completes(h.Fault)
}

// hasFaultDuring reports whether another fault or request was active while a request was retried.
func (s *Script) hasFaultDuring(r *Result, request sim.Fault) bool {
	requested, _ := request.Window()
	isDuring := func(start, end time.Duration) bool { return start < requested+admin.RequestTime && end >= requested }
	if slices.ContainsFunc(s.administered, func(at time.Duration) bool { return isDuring(at, at) }) {
		return true
	}
	return slices.ContainsFunc(r.Faults, func(f sim.Fault) bool {
		start, end := f.Window()
		if end == 0 && !isRequest(f) { // the fault was never ended
			end = r.Length
		}
		return f != request && isDuring(start, max(start, end))
	})
}
