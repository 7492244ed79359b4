package sim

import "strings"

// whyMissed explains why a fault that could take effect in another run had no effect in this one,
// and suggests a fix.
func (w *World) whyMissed(a *activeFault) string {
	if len(a.down)+len(a.machines) > 0 && len(w.runningTargets(a)) == 0 {
		return "Its servers were already down. Choose another target or another time."
	}
	if len(a.idleLinks) > 0 && !w.reachesRunningMachines(a) {
		return "It affected only messages from or to machines that were down. Choose another target or another time."
	}
	switch a.fault.(type) {
	case Bandwidth:
		return "It delayed no message. Choose fewer bytes per second, a longer span, or machines that talk to each other."
	case Downfall:
		return "No new leader was elected in its span. Let it begin at 0, or add a crash of the leader within its span."
	case Expiry:
		return "The timer was not running at that time. Choose another timer, target or time."
	case Drop:
		return "No such message was under way at that time. Use one-message, which waits for the next one."
	case Request, Action:
		return "No running machine of its target takes it. Choose another target or another time."
	case Recovery:
		return "No fault held its machines at that time. A role means the server that has it by then, so use sim.HitBy, or give the earlier fault an end."
	case CrashPoint:
		return "No program reached that place in its span. If the source has changed, correct the line. Otherwise choose a longer span."
	case BitRot:
		return "The disk had no such data yet. Let it happen later."
	case StaleFile:
		return "No file was replaced in its span. Choose a span with an election or a snapshot."
	}
	switch {
	case a.fault.traits().Affects == PartDisk:
		return "It changed no operation of the disks. Choose a longer span in which clients write, or a higher probability."
	case a.rule != nil && a.rule.types != nil:
		return "It affected no message of its types. " + a.rule.types.advice()
	}
	return "It affected no message. Choose machines that talk to each other, a longer span, or a higher probability."
}

// advice suggests how to make a fault encounter messages of these types, some of which a healthy
// cluster never sends.
func (t *typeSet) advice() string {
	names := strings.ToLower(strings.Join(t.names, "+"))
	switch {
	case strings.Contains(names, "snapshot"):
		return "A server needs a snapshot only if it has missed much. Let it be down for longer, or lower SnapshotEvery in the Settings."
	case strings.Contains(names, "timeoutnow"), strings.Contains(names, "handover"):
		return "Servers send them only in a transfer. Add a transfer within its span."
	case strings.Contains(names, "vote"), strings.Contains(names, "prepare"), strings.Contains(names, "promise"):
		return "Servers send them only in an election. Add a crash of the leader within its span."
	}
	return "Choose other types, other links, a longer span, or a higher probability."
}
