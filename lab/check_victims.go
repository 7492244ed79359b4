package lab

import (
	"fmt"
	"regexp"
	"slices"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// victim records the server to which a fault's target role resolved when the fault started.
type victim struct {
	fault  sim.Fault
	server node.ID
	leader node.ID // the leader when the fault started, or zero
}

// victimLog records which server was affected by each fault that targets a role.
type victimLog struct {
	world *sim.World
	all   []victim
}

// roleOf returns the fault's target if it is a role that selects a single server, such as
// sim.Leader. Otherwise, it returns "".
func roleOf(f sim.Fault) sim.Target {
	traits := sim.TraitsOf(f)
	for _, target := range []sim.Target{traits.Cuts, traits.Stops, sim.TargetOf(f)} {
		if target == sim.Leader || target == sim.Follower || target == sim.AnyOne || schedules.HasReference(target) {
			return target
		}
	}
	return ""
}

// Observe records the server that a starting fault targets. It is called before the fault takes
// effect.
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

// FaultLabel returns the label for a fault in plots. If the fault targeted a role, the label names
// the affected server, as in "S1 down (was leader)", because the role may soon pass to another
// server.
func (r *Result) FaultLabel(f sim.Fault) string {
	return r.Protocol.hosts().Replace(r.labelWithVictim(f))
}

// labelWithVictim is like FaultLabel, but uses the simulator's server names instead of
// Protocol.Hosts.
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
