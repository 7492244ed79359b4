package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorumlab/node"
)

// whyMissed explains why a fault that could take effect in another run had no effect in this one,
// and suggests a fix.
func (w *World) whyMissed(a *activeFault) string {
	if len(a.down)+len(a.machines) > 0 && len(w.runningTargets(a)) == 0 {
		return "The targeted servers were already down. Choose a different target or time."
	}
	if a.onlyMetPaused() {
		return pausedThroughout
	}
	if len(a.idleLinks) > 0 && !w.reachesRunningMachines(a) {
		return "It affected only messages to or from machines that were down. Choose a different target or time."
	}
	switch a.fault.(type) {
	case Bandwidth:
		return "It did not delay any messages. Lower the limit, extend the fault, or target machines that communicate with each other."
	case Downfall:
		return "No new leader was elected while it was active. Start it at time 0, or crash the leader while it is active."
	case Expiry:
		return "The timer was not running at that time. Choose a different timer, target or time."
	case Drop:
		return "No matching message was in flight at that time. Use a one-message fault, which waits for the next matching message."
	case Request, Action:
		return "None of the targeted machines was running and able to handle it. Choose a different target or time."
	case Recovery:
		return "No fault was affecting the targeted machines at that time. Roles are resolved when the recovery begins, so use sim.HitBy, or give the earlier fault an end time."
	case CrashPoint:
		return "No program reached the crash point while the fault was active. Update the line number if the source has changed, or extend the fault."
	case BitRot:
		return "The disk did not contain any matching data yet. Schedule the fault later."
	case StaleFile:
		return "The file was not replaced while the fault was active. Choose a time span that includes an election or a snapshot."
	}
	switch {
	case a.fault.traits().Affects == PartDisk:
		return "It did not affect any disk operations. Extend the fault to cover client writes, or raise its probability."
	case a.rule != nil && a.rule.types != nil:
		return "It did not affect any messages of the selected types. " + a.rule.types.advice(w)
	}
	return "It did not affect any messages. Target machines that communicate with each other, extend the fault, or raise its probability."
}

// advice tells the user how to make the servers send messages of these types while a fault is
// active, because a healthy cluster never sends some of them.
func (t *typeSet) advice(w *World) string {
	names := strings.ToLower(strings.Join(t.names, "+"))
	switch {
	case strings.Contains(names, "snapshot"):
		return t.adviceOnSnapshots(w)
	case strings.Contains(names, "timeoutnow"), strings.Contains(names, "handover"):
		return "Servers send these messages only during a leadership transfer. Add a transfer while the fault is active."
	case strings.Contains(names, "vote"), strings.Contains(names, "prepare"), strings.Contains(names, "promise"):
		return "Servers send these messages only during an election. Crash the leader while the fault is active."
	}
	return "Select different types or links, extend the fault, or raise its probability."
}

// adviceOnSnapshots implements advice for the messages of a snapshot transfer.
func (t *typeSet) adviceOnSnapshots(w *World) string {
	sent := slices.DeleteFunc(slices.Clone(w.types), func(name string) bool { return !strings.Contains(strings.ToLower(name), "snapshot") })
	switch {
	case len(sent) == 0:
		return "A server needs a snapshot only if it has fallen far behind. " +
			"Keep a server down for longer, or lower Settings.SnapshotEvery (the snapshot-every setting)."
	case slices.ContainsFunc(sent, func(name string) bool { return slices.Contains(t.names, name) }):
		return "A snapshot was sent, but the fault missed the transfer. Choose a different target or time, or raise its probability."
	}
	return "A snapshot was sent without any such message, which can happen if it fits in one chunk. Select catch-up messages, or raise the value-size setting."
}

// A fault that had no effect was either unlucky or could never have taken effect. The functions
// below detect the second case, which we call an obstacle. Because an obstacle fails the test,
// doubtful cases are attributed to chance.

// obstacleInFault explains why a fault could not take effect with any protocol, or returns "" if it
// could.
func (w *World) obstacleInFault(a *activeFault) string {
	traits := a.fault.traits()
	hasEffect := a.effect.machine != nil || a.effect.link != nil
	lasts := hasEffect && !traits.Triggered
	unchanged := lasts && !a.changes
	switch {
	case a.impossible != nil:
		return fmt.Sprintf("It is impossible: %v.", a.impossible)
	case a.noMachine && slices.ContainsFunc(rolesOf(a.fault), Target.isReference):
		return "Its target does not refer to an earlier fault that affected a server. Pass such a fault to sim.HitBy."
	case traits.Affects == "":
		return ""
	case traits.OnlyPrograms && w.driver == nil && !w.allowsTraps:
		return "It affects only programs run by package programs, and consumers with a handler. Remove the fault."
	case a.noMachine && len(w.clients) == 0 && slices.Contains(TargetsOf(a.fault), Clients):
		return "Its target selects no machines, because there are no clients. Choose a different target, or add a client."
	case a.noMachine:
		return "Its target selects no machines in a cluster of this size. Choose a different target, or add servers."
	case a.shielded:
		return "An earlier heal protects the targeted machines for the rest of the run. Replace the heal with a recovery."
	case isNoOp(a.fault), unchanged && a.effect.link == nil:
		return "Its probabilities and amounts are all zero or neutral. Set at least one of them."
	case unchanged && len(w.servers) == 1, unchanged && !endsMayDiffer(a.fault):
		return "It does not select any link between two machines. Choose targets that put at least one machine on each side."
	case w.needsAllServers(a.fault):
		return "Its quorum includes every server. Choose a smaller quorum, or add servers."
	}
	return ""
}

// needsAllServers reports whether f is a BareQuorums fault whose quorum includes every server.
func (w *World) needsAllServers(f Fault) bool {
	bare, ok := f.(BareQuorums)
	return ok && cmp.Or(bare.Quorum, len(w.servers)/2+1) >= len(w.servers)
}

// isNoOp reports whether a fault's parameters, such as a probability of zero, prevent it from
// changing anything. It checks only the fault types listed below, and returns false for the rest.
func isNoOp(f Fault) bool {
	switch f := f.(type) {
	case Filter:
		return f.Drop == 0 && f.Delay.isZero()
	case Disturbance:
		return f.Loss+f.Duplication+f.Reordering+f.Corruption == 0
	case Echo:
		return f.Probability == 0
	case BareQuorums:
		return f.Probability == 0
	case Stragglers:
		return f.Probability == 0
	case Restart:
		return f.Probability == 0
	case SlowNetwork:
		return f.Latency.isZero()
	case SlowCPU:
		return f.PerMessage.isZero()
	case SlowDisk:
		return f.PerSync.isZero() && f.factor() == 1
	case ClockJump:
		return f.By == 0
	}
	return false
}

// endsMayDiffer reports whether a fault that selected no links might select some with a different
// seed, for example because a different server is leader.
func endsMayDiffer(f Fault) bool {
	var one, other Target
	switch f := f.(type) {
	case Flapping:
		return endsMayDiffer(f.Partition)
	case Partition:
		one, other = f.Side, f.Other
	case Filter:
		one, other = f.From, f.To
	case OneMessage:
		one, other = f.From, f.To
	case Clog:
		one, other = f.From, f.To
	case Shape:
		return true // some shapes are chosen at random
	}
	both := one + "+" + other
	isFixedRole := one == Leader || one == Followers // selects the same servers at both ends
	switch {
	case one.Includes(All), one.Includes(Leader) && one.Includes(Followers):
		return false
	case one == other && isFixedRole:
		return false
	}
	return slices.ContainsFunc(roles, func(role Target) bool { return role != All && role != Clients && both.Includes(role) })
}

// obstacleInServers explains which message type, file, timer or interface a fault needs that the
// servers don't have. It returns "" if nothing is missing.
func (w *World) obstacleInServers(a *activeFault, types []string) string {
	if a.rule != nil && a.rule.types != nil {
		return w.obstacleInMessages(a, types)
	}
	if a.fault.traits().Affects == PartDisk && w.driver == nil {
		return w.obstacleInDisks(a)
	}
	switch f := a.fault.(type) {
	case Downfall:
		if w.noHandlerIs(implements[node.Leader]) {
			return "The servers don't report which of them is the leader. Implement node.Leader, or use a crash fault."
		}
	case Expiry:
		if f.Timer != "" && w.noHandlerIs(func(m *machine) bool { return m.hasTimer(f.Timer) }) {
			return fmt.Sprintf("No machine has a timer named %q. %s", f.Timer, w.suggestTimers())
		}
	case Action:
		if w.noHandlerIs(implements[interface{ TakesActions() }]) {
			return "No machine in this scenario accepts actions. Remove the fault."
		}
	}
	return ""
}

// noHandlerIs reports whether test fails for every machine. It returns false if any machine is
// down, because that machine's handler can't be tested.
func (w *World) noHandlerIs(test func(m *machine) bool) bool {
	return !slices.ContainsFunc(w.machines, func(m *machine) bool { return m.handler == nil || test(m) })
}

func implements[Interface any](m *machine) bool {
	_, ok := m.handler.(Interface)
	return ok
}

func (m *machine) hasTimer(name string) bool {
	for t := range m.timers {
		if m.isTimer(name, node.Timer(t)) {
			return true
		}
	}
	return false
}

// suggestTimers returns a sentence that lists the named timers that the servers have used.
func (w *World) suggestTimers() string {
	var known []string
	for _, m := range w.servers {
		if namer, ok := m.handler.(node.TimerNamer); ok {
			for t := range m.timers {
				known = append(known, fmt.Sprintf("%q", namer.TimerName(node.Timer(t))))
			}
		}
	}
	if len(known) == 0 {
		return "Use a timer's number, or implement node.TimerNamer."
	}
	slices.Sort(known)
	return fmt.Sprintf("Choose from: %s.", strings.Join(slices.Compact(known), ", "))
}

// obstacleInMessages explains why a fault that selects messages by type can never match a message
// of this protocol, or returns "" if it can.
func (w *World) obstacleInMessages(a *activeFault, types []string) string {
	var selected kindSet
	for kind := range w.types {
		if a.rule.types.has(w, kind) {
			selected.add(kind)
		}
	}
	known := slices.Concat(types, w.types, w.listedTypes())
	mayStillSend := slices.ContainsFunc(a.rule.types.names, func(name string) bool {
		return slices.Contains(known, name) && !slices.Contains(w.types, name)
	})
	allDown := !slices.ContainsFunc(w.servers, func(m *machine) bool { return m.handler != nil })
	switch {
	case mayStillSend, allDown && a.rule.types.purposes != nil:
		return ""
	case selected == 0 && a.rule.types.purposes != nil:
		return "The servers don't declare the purposes of their messages. Implement node.PurposeLister, or specify message types."
	case selected == 0:
		known = slices.DeleteFunc(known, func(name string) bool { return name == "" })
		slices.Sort(known)
		return fmt.Sprintf("No message matched the selected types. Choose from: %s.", strings.Join(slices.Compact(known), ", "))
	case a.effect.link != nil && !w.isOnRouteOf(a, selected):
		return "Messages of the selected types are never sent between these kinds of machines. Change the sender or the receiver."
	}
	return ""
}

// unknownTypes computes [Hit.UnknownTypes] for a fault.
func (w *World) unknownTypes(a *activeFault, types []string) (unknown []string) {
	if a.rule == nil || a.rule.types == nil {
		return nil
	}
	for _, name := range a.rule.types.names[:a.rule.types.written] {
		known := slices.Contains(w.types, name) || slices.Contains(types, name)
		for purpose := range node.Purposes {
			known = known || name == purpose.String()
		}
		if !known && !slices.Contains(w.listedTypes(), name) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

// listedTypes returns the message types that the servers declare through node.PurposeLister.
func (w *World) listedTypes() []string {
	for _, m := range w.servers {
		if lister, ok := m.handler.(node.PurposeLister); ok {
			listed := lister.MessagePurposes()
			return strings.Split(strings.Join(listed[:], "+"), "+")
		}
	}
	return nil
}

// isOnRouteOf reports whether any of the given message types was sent on the same class of link
// that the fault affects: server to server, client to server, or server to client. It compares
// classes rather than individual links, because which server sends a message depends on the seed.
func (w *World) isOnRouteOf(a *activeFault, kinds kindSet) bool {
	type route struct{ fromServer, toServer bool }
	used, selected := make(map[route]bool), make(map[route]bool)
	for _, m := range w.machines {
		for _, l := range m.links {
			if l.from != l.to && l.kinds&kinds != 0 {
				used[route{l.from.isServer(), l.to.isServer()}] = true
			}
		}
	}
	meet := w.anyPair(func(from, to *machine) bool {
		r := route{from.isServer(), to.isServer()}
		if w.changesLink(a, from, to) {
			selected[r] = true
		}
		return used[r] && selected[r]
	})
	// if the fault selects no links, for example because a Recovery has ended it, assume that it
	// could take effect
	return meet || len(selected) == 0
}

// kindSet is a bit set of message types. If there are more than 64 types, it may report false
// positives.
type kindSet uint64

func (s *kindSet) add(kind int) { *s |= 1 << (kind & 63) }

// obstacleInDisks implements obstacleInServers for disk faults.
func (w *World) obstacleInDisks(a *activeFault) string {
	aimedAtServers := slices.ContainsFunc(w.servers, a.targets.has)
	used := slices.ContainsFunc(w.machines, func(m *machine) bool {
		// If any server uses its disk, a targeted server might do so with another seed.
		isPeerOfTarget := aimedAtServers && m.isServer()
		isRelevant := a.targets.has(m) || isPeerOfTarget
		return isRelevant && m.usesDisk()
	})
	switch file := fileOf(a.fault); {
	case !used:
		return "The targeted machines don't use their disks. Remove the fault."
	case file != "" && !a.fileExists && !w.hasFile(file):
		return fmt.Sprintf("No server has a file named %q. Choose from: %s.", file, strings.Join(w.servers[0].disk.names(), ", "))
	}
	return ""
}

// fileOf returns the name of the file that a fault targets, or "" if there is none.
func fileOf(f Fault) string {
	switch f := f.(type) {
	case BitRot:
		return f.File
	case StaleFile:
		return f.File
	}
	return ""
}

func (w *World) hasFile(name string) bool {
	return name != "" && slices.ContainsFunc(w.machines, func(m *machine) bool { return m.disk.files[name] != nil || m.disk.retired[name] })
}
