package sim

import "strings"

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
		return "It did not affect any messages of the selected types. " + a.rule.types.advice()
	}
	return "It did not affect any messages. Target machines that communicate with each other, extend the fault, or raise its probability."
}

// advice tells the user how to make the servers send messages of these types while a fault is
// active, because a healthy cluster never sends some of them.
func (t *typeSet) advice() string {
	names := strings.ToLower(strings.Join(t.names, "+"))
	switch {
	case strings.Contains(names, "snapshot"):
		return "A server needs a snapshot only if it has fallen far behind. Keep a server down for longer, or lower Settings.SnapshotEvery."
	case strings.Contains(names, "timeoutnow"), strings.Contains(names, "handover"):
		return "Servers send these messages only during a leadership transfer. Add a transfer while the fault is active."
	case strings.Contains(names, "vote"), strings.Contains(names, "prepare"), strings.Contains(names, "promise"):
		return "Servers send these messages only during an election. Crash the leader while the fault is active."
	}
	return "Select different types or links, extend the fault, or raise its probability."
}
