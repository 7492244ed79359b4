package lab

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/internal/simulation/faultfield"
	"quorumlab/internal/testing/resultpage"
	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// outage is an active fault that the script can end for some machines while it continues for
// others.
type outage struct {
	fault       func(side, other sim.Target) sim.Fault
	kind        string
	side, other []node.ID                // other is nil if the fault has a single target
	roles       map[sim.Target][]node.ID // machines to which each role resolved when the fault began
	isRest      bool                     // whether this continues an outage that has ended for other machines
	end         func()
}

// Crash crashes the target servers, which stay down until Restart is called. They lose their
// in-memory state and a random subset of their unsynced disk writes.
//
// A random target, such as sim.AnyOne, makes the same choice whenever a run repeats the call. To crash
// different servers in a loop, name them with [sim.Machine].
func (s *Script) Crash(target sim.Target) {
	s.t.Helper()
	defer s.enter()()
	s.beginFault(target, "", func(side, _ sim.Target) sim.Fault { return sim.Crash{Target: side} })
}

// CrashLeader crashes the current leader. If there is no leader, it crashes a random server
// instead, and the test ends with no verdict.
func (s *Script) CrashLeader() {
	s.t.Helper()
	s.Crash(sim.Leader)
}

// Restart restarts crashed servers. It also immediately restarts a server whose process has exited.
// The test fails if none of the target servers is down.
//
// A role refers to the servers that it selected in the most recent Crash call with that role. For
// example, Restart(sim.Leader) undoes Crash(sim.Leader), even if another server has become the
// leader since. The same rule applies to Resume and Reconnect.
func (s *Script) Restart(target sim.Target) {
	s.t.Helper()
	defer s.enter()()
	machines, ended := s.release("Restart", target, sim.Crash{})
	for _, id := range machines {
		if hasExited := s.Now() > 0 && s.sim.world.Handler(id) == nil && !s.isHeldDown(id); hasExited {
			ended = append(ended, id)
		}
		s.act(func(s *Script) { s.sim.world.Restart(id) })
	}
	s.recordEnding("Restart", "Crash", target, machines, ended)
}

// isHeldDown reports whether a machine is down because of an active fault, rather than because its
// process exited.
func (s *Script) isHeldDown(id node.ID) bool {
	s.stops = slices.DeleteFunc(s.stops, func(index int) bool { return s.faults[index].end == nil })
	return slices.ContainsFunc(s.stops, func(index int) bool {
		machines, _ := s.sim.world.Affected(s.faults[index].fault)
		return slices.Contains(machines, id)
	})
}

// Pause suspends the target servers until Resume is called. The servers keep their in-memory state
// and are not notified of the pause.
func (s *Script) Pause(target sim.Target) {
	s.t.Helper()
	defer s.enter()()
	s.beginFault(target, "", func(side, _ sim.Target) sim.Fault { return sim.Pause{Target: side} })
}

// Resume resumes servers that were suspended by Pause.
func (s *Script) Resume(target sim.Target) {
	s.t.Helper()
	defer s.enter()()
	machines, ended := s.release("Resume", target, sim.Pause{})
	s.recordEnding("Resume", "Pause", target, machines, ended)
}

// Cut partitions the target servers from all other servers until Reconnect is called. Clients can
// still reach both sides. As with [Script.Crash], a random target makes the same choice in every call.
func (s *Script) Cut(target sim.Target) {
	s.t.Helper()
	defer s.enter()()
	s.beginFault(target, "", func(side, _ sim.Target) sim.Fault { return sim.Partition{Side: side} })
}

// Partition blocks all messages between two groups of machines until Reconnect is called. A machine
// that is in both groups belongs to the smaller group, so Partition("S1", sim.All) isolates S1 from
// the other servers. Either group may include existing clients, for example through sim.Clients.
func (s *Script) Partition(side, other sim.Target) {
	s.t.Helper()
	defer s.enter()()
	s.beginFault(side, other, func(side, other sim.Target) sim.Fault { return sim.Partition{Side: side, Other: other} })
}

// CutOneWay drops all messages sent by the machines in from to the machines in to, until Reconnect
// is called. Messages in the opposite direction still arrive.
func (s *Script) CutOneWay(from, to sim.Target) {
	s.t.Helper()
	defer s.enter()()
	s.beginFault(from, to, func(side, other sim.Target) sim.Fault {
		return sim.Partition{Side: side, Other: other, Direction: sim.Outward}
	})
}

// Reconnect removes the target machines from all network partitions created by Cut, Partition and
// CutOneWay. Partitions between other machines remain in effect.
func (s *Script) Reconnect(target sim.Target) {
	s.t.Helper()
	defer s.enter()()
	machines, ended := s.release("Reconnect", target, sim.Partition{})
	s.recordEnding("Reconnect", "Cut or Partition", target, machines, ended)
}

// Begin injects any fault from package sim immediately, ignoring the fault's time span. The fault
// lasts until you call the returned function or Heal. Begin fails the test if the fault is
// malformed or targets a machine that doesn't exist.
//
// For a [sim.Transfer] or [sim.Membership], Begin starts the request and returns immediately, so that
// the script can inject faults while the request is in progress. A separate client retries the
// request for up to two seconds, or until the script makes another request of the same kind. The
// returned function has no effect.
func (s *Script) Begin(f sim.Fault) (end func()) {
	s.t.Helper()
	defer s.enter()()
	if isRequest(f) {
		s.beginRequest(f)
		return func() {}
	}
	f = s.timed(f)
	if !s.accepts(f) {
		return func() {}
	}
	s.note(s.Now(), "%s", schedules.WithoutTimes(f))
	var stop func()
	if firesTimer(f) {
		stop = s.fireTimer(f)
	} else {
		stop = s.inject(f, false)
	}
	s.ends = append(s.ends, stop)
	return func() {
		defer s.enter()()
		s.note(s.Now(), "end of fault: %s", schedules.WithoutTimes(f))
		stop()
	}
}

// firesTimer reports whether f acts on a handler's timer, as sim.Expiry does.
func firesTimer(f sim.Fault) bool {
	t := sim.TraitsOf(f)
	return t.Affects == sim.PartPower && t.OnlyHandlers && !t.Triggered
}

// fireTimer is like inject for a fault that needs a running timer. If there is none, it corrects the
// script's last step.
func (s *Script) fireTimer(f sim.Fault) (end func()) {
	if s.Now() == 0 { // the servers set their timers when they boot
		_ = s.runUntil(0) // a failure is reported by the next step
	}
	s.act(func(s *Script) { s.sim.headStart.endIfDecided() })
	end = s.inject(f, false)
	if s.hangs {
		return end
	}
	if hits := s.sim.world.Hits(); len(hits) > 0 && len(hits[len(hits)-1].Machines) == 0 {
		s.steps[len(s.steps)-1] += " (no effect, because no such timer is running)"
	}
	return end
}

// Heal ends all faults that the script has injected. Crashed servers restart, and all machines are
// reconnected.
func (s *Script) Heal() {
	defer s.enter()()
	s.note(s.Now(), "heal")
	for _, end := range s.ends {
		end()
	}
	for _, o := range s.outages {
		o.end()
	}
	s.ends, s.outages = nil, nil
}

// timed returns a copy of f with its At field set to the current time, if f has that field and it
// is zero.
func (s *Script) timed(f sim.Fault) sim.Fault {
	return faultfield.Edit(f, func(instant *sim.Instant) {
		if instant.At == 0 {
			*instant = sim.At(max(1, s.Now()))
		}
	})
}

// accepts reports whether a script can inject f, and fails the test if it cannot.
func (s *Script) accepts(f sim.Fault) bool {
	s.t.Helper()
	if err := s.plan.located(sim.Schedule{f}, len(s.clients)).ValidateFor(len(s.servers), len(s.clients)); err != nil {
		resultpage.Fatalf(s.t, "%v", err)
		return false
	}
	return true
}

// acceptsTarget reports whether the target passed to a method is valid, and fails the test if not.
func (s *Script) acceptsTarget(method string, target sim.Target) bool {
	s.t.Helper()
	// Package sim validates a target only as part of a fault, which the error must not mention.
	err := s.plan.located(sim.Schedule{sim.Crash{Target: target}}, len(s.clients)).ValidateFor(len(s.servers), len(s.clients))
	if err != nil {
		resultpage.Fatalf(s.t, "%s: %v", method, cmp.Or(errors.Unwrap(err), err))
	}
	return err == nil
}

// beginFault starts a crash, pause or network partition, after resolving its targets to specific
// machines. The argument other is the second side of a partition, or empty.
func (s *Script) beginFault(side, other sim.Target, fault func(side, other sim.Target) sim.Fault) {
	s.t.Helper()
	f := fault(side, other)
	if !s.accepts(f) {
		return
	}
	s.sim.world.TrackMembers(s.sim.currentMembers)
	s.sim.world.CoordinateRoles(sim.Choice{Fault: f})
	o := &outage{fault: fault, kind: f.Kind(), side: s.sim.world.Targets(f, side), roles: make(map[sim.Target][]node.ID)}
	both := side + "+" + other
	missesLeader := s.sim.world.Leader() == 0 && (both.Includes(sim.Leader) || both.Includes(sim.LeaderMinority))
	if other != "" {
		o.other = s.sim.world.Targets(f, other)
		if len(o.side) <= len(o.other) {
			o.other = without(o.other, o.side)
		} else {
			o.side = without(o.side, o.other)
		}
	}
	step := schedules.WithoutTimes(fault(labelled(side, o.side), labelled(other, o.other)))
	if missesLeader {
		step += ", but there is no leader"
	}
	s.note(s.Now(), "%s", step)
	s.rememberRoles(o, f, side, o.side)
	s.rememberRoles(o, f, other, o.other)
	if o.isEmpty() {
		s.untargeted = append(s.untargeted, f)
		return
	}
	if slices.ContainsFunc(s.outages, o.repeats) {
		s.notes = append(s.notes, fmt.Sprintf("The fault %q selected %s, which the same fault already affects. Name a server instead.",
			schedules.WithoutTimes(f), sim.Machines(o.side...)))
	}
	s.begin(o)
	// The simulator is given server names, so also record the fault as written, with roles such as
	// "leader".
	begun := &s.faults[len(s.faults)-1]
	begun.written = f
	begun.missedLeader = missesLeader
}

// isRole reports whether a component of a target is a role, such as "leader", that may resolve to
// different machines at different times.
func isRole(part sim.Target) bool {
	_, named := part.Machines()
	return !named && part != "" && part != sim.All && part != sim.Clients
}

// meaningOf returns a suffix such as " (S2)" that lists the machines to which a target resolved. It
// returns "" if the target contains no role.
func meaningOf(target sim.Target, machines []node.ID) string {
	if len(machines) == 0 || !slices.ContainsFunc(slices.Collect(target.Parts()), isRole) {
		return ""
	}
	return fmt.Sprintf(" (%s)", sim.Machines(machines...))
}

// labelled returns a target such as "leader (S2)", which is valid only in a fault's description.
func labelled(target sim.Target, machines []node.ID) sim.Target {
	meaning := sim.Target(meaningOf(target, machines))
	if target == sim.AnyOne && meaning != "" {
		return "one server" + meaning // package sim adds the noun only to the bare role
	}
	return target + meaning
}

// rememberRoles records which machines each role in a fault's target, such as "leader", selected
// from those in side. It resolves successively longer prefixes of the target, because random roles
// choose their machines in sequence.
func (s *Script) rememberRoles(o *outage, f sim.Fault, target sim.Target, side []node.ID) {
	var parts []string
	for part := range target.Parts() {
		parts = append(parts, string(part))
		rest := without(side, s.sim.world.Targets(f, sim.Target(strings.Join(parts, "+"))))
		if isRole(part) {
			o.roles[part] = append(o.roles[part], without(side, rest)...)
		}
		if s.sim.seen != nil { // expectations need to know which servers the role chose, and the simulator sees only names
			s.sim.seen.AddChoice(part, without(side, rest))
		}
		side = rest
	}
}

func (o *outage) isEmpty() bool {
	otherSideIsEmpty := o.other != nil && len(o.other) == 0 // nil means that the fault names only one side
	return len(o.side) == 0 || otherSideIsEmpty
}

// repeats reports whether the fault o accidentally duplicates an earlier fault of the same kind.
// This happens if o targets a role, such as "leader", that selects the same machines again.
func (o *outage) repeats(earlier *outage) bool {
	return len(o.roles) > 0 && o.kind == earlier.kind && slices.Equal(o.side, earlier.side) && slices.Equal(o.other, earlier.other)
}

// begin injects the crash, pause or network partition that o describes, unless it has no machines
// to affect.
func (s *Script) begin(o *outage) {
	if o.isEmpty() {
		return
	}
	o.end = s.inject(o.fault(sim.Machines(o.side...), sim.Machines(o.other...)), o.isRest)
	s.outages = append(s.outages, o)
}

// releasedBy returns the machines that one element of a Restart, Resume or Reconnect target refers
// to. A role such as "leader" refers to the machines that it selected in the most recent active
// fault of the given kind, if there is one.
func (s *Script) releasedBy(part sim.Target, kind string) []node.ID {
	for _, o := range slices.Backward(s.outages) {
		released := without(o.roles[part], slices.Concat(o.side, o.other))
		if left := without(o.roles[part], released); o.kind == kind && len(left) > 0 {
			return left
		}
	}
	return s.sim.world.Targets(sim.Crash{Target: part}, part)
}

// ending records a call to Restart, Resume or Reconnect.
type ending struct {
	at     time.Duration
	method string     // name of the method that was called
	undoes string     // names of the methods whose faults it ends
	idle   sim.Target // the target machines if the call had no effect, otherwise empty
}

// recordEnding records a call to Restart, Resume or Reconnect whose target resolved to machines.
// It logs a step for the machines whose fault ended. If there are none, the call is reported later
// as a mistake, unless it targets sim.All, which scripts use to make sure that no fault remains.
func (s *Script) recordEnding(method, undoes string, target sim.Target, machines, ended []node.ID) {
	e := ending{at: s.Now(), method: method, undoes: undoes}
	switch unaffected := without(machines, ended); {
	case len(ended) > 0:
		if len(unaffected) > 0 {
			target = sim.Machines(without(machines, unaffected)...)
		}
		s.note(e.at, "%s %s%s", strings.ToLower(method), target, meaningOf(target, machines))
		s.endings = append(s.endings, e)
	case len(machines) > 0 && !target.Includes(sim.All):
		e.idle = sim.Machines(machines...)
		s.endings = append(s.endings, e)
	}
}

// reportIdleSteps fails the test if a call to Restart, Resume or Reconnect had no effect. Calls to
// the same method at the same virtual time are treated as a single call, so that a script can
// restart every server in a loop.
func (s *Script) reportIdleSteps() {
	s.t.Helper()
	recorded := make(map[ending]bool)
	for _, e := range s.endings {
		recorded[e] = true
	}
	for _, e := range s.endings {
		if e.idle != "" && !recorded[ending{at: e.at, method: e.method, undoes: e.undoes}] {
			resultpage.Errorf(s.t, "the call to %s at %v had no effect, because there is no %s of %s to undo; "+
				"pass the same target that started the fault, call the function that Begin returned, or call Heal",
				e.method, e.at, e.undoes, e.idle)
		}
	}
}

// release ends all outages of the given kind for the target machines. It returns all of the target
// machines, and the machines for which an outage ended.
func (s *Script) release(method string, target sim.Target, kind sim.Fault) (free, ended []node.ID) {
	s.t.Helper()
	if !s.acceptsTarget(method, target) {
		return nil, nil
	}
	for part := range target.Parts() {
		free = append(free, without(s.releasedBy(part, kind.Kind()), free)...)
	}
	slices.Sort(free)
	for _, o := range slices.Clone(s.outages) {
		side, other := without(o.side, free), without(o.other, free)
		releasesNothing := len(side) == len(o.side) && len(other) == len(o.other)
		if o.kind != kind.Kind() || releasesNothing {
			continue
		}
		// Begin the fault for the remaining machines before ending the original one. Otherwise a
		// server that should stay down would boot in between.
		s.outages = slices.DeleteFunc(s.outages, func(other *outage) bool { return other == o })
		s.begin(&outage{fault: o.fault, kind: o.kind, side: side, other: other, roles: o.roles, isRest: true})
		o.end()
		ended = slices.Concat(ended, without(o.side, side), without(o.other, other))
	}
	return free, ended
}

// without returns a copy of all with the machines in some removed. It returns nil if all is nil.
func without(all, some []node.ID) []node.ID {
	if all == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all), func(id node.ID) bool { return slices.Contains(some, id) })
}
