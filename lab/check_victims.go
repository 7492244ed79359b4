package lab

import (
	"fmt"
	"regexp"
	"slices"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// victim is the server that a fault's role meant when the fault began.
type victim struct {
	fault  sim.Fault
	server node.ID
	leader node.ID // at that time, or zero
}

// victimLog records which servers the faults with a role have hit.
type victimLog struct {
	world *sim.World
	all   []victim
}

// roleOf returns the target of a fault if it is a role of one server, and else "".
func roleOf(f sim.Fault) sim.Target {
	traits := sim.TraitsOf(f)
	for _, target := range []sim.Target{traits.Cuts, traits.Stops, sim.TargetOf(f)} {
		if target == sim.Leader || target == sim.Follower || target == sim.AnyOne || schedules.HasReference(target) {
			return target
		}
	}
	return ""
}

// Observe records the victim of a fault that begins. The fault has had no effect yet.
func (l *victimLog) Observe(e *sim.Event) {
	f := e.Note.(sim.Fault)
	role := roleOf(f)
	if role == "" || sim.TraitsOf(f).Triggered {
		return
	}
	if hit := l.world.Targets(f, role); len(hit) == 1 {
		l.all = append(l.all, victim{f, hit[0], l.world.Leader()})
	}
}

// FaultLabel returns the label of a fault for pictures. If the fault has hit a server by its role, the label
// names the server, because the role may soon be another's: "S1 down (was leader)".
func (r *Result) FaultLabel(f sim.Fault) string {
	return r.Protocol.hosts().Replace(r.labelWithVictim(f))
}

// labelWithVictim is FaultLabel with the names of the simulator.
func (r *Result) labelWithVictim(f sim.Fault) string {
	label := f.Label()
	i := slices.IndexFunc(r.victims, func(v victim) bool { return v.fault == f })
	if i < 0 {
		return label
	}
	v, role := r.victims[i], roleOf(f)
	at := regexp.MustCompile(`\b` + regexp.QuoteMeta(string(role)) + `\b`).FindStringIndex(label)
	if at == nil {
		return label
	}
	label = label[:at[0]] + sim.Name(v.server) + label[at[1]:]
	if role == sim.AnyOne || v.leader == 0 || schedules.HasReference(role) {
		return label
	}
	return fmt.Sprintf("%s (was %s)", label, role)
}
