package programs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"quorumlab/node"
	"quorumlab/sim"
)

// The actions that servers take, see [sim.Action].
const (
	restartAction = "restart"
	upgradeAction = "upgrade"
)

// Restart is a graceful restart as a fault. The program gets SIGTERM, and is killed if it still runs
// ten seconds later, as by docker stop. It starts again half a second after its end.
func Restart(at time.Duration, target sim.Target) sim.Fault {
	return sim.Action{Instant: sim.At(at), Target: target, Do: restartAction}
}

// RollingRestart draws a [Restart] of each server, one after the other.
func RollingRestart(r *rand.Rand, servers int) sim.Schedule {
	return roll(r, firstServers(servers), restartAction, time.Second)
}

// roll draws an action for each machine, in a random order, one to three seconds apart.
func roll(r *rand.Rand, ids []node.ID, action string, at time.Duration) (schedule sim.Schedule) {
	for _, i := range r.Perm(len(ids)) {
		at += time.Duration(1000+r.IntN(2000)) * time.Millisecond
		schedule = append(schedule, sim.Action{Instant: sim.At(at), Target: sim.Machine(ids[i]), Do: action})
	}
	return schedule
}

// withUpgrades adds the rolling upgrades of the servers to some faults, unless these have their own.
func (l layout) withUpgrades(faults func(*rand.Rand, int) sim.Schedule) func(*rand.Rand, int) sim.Schedule {
	return func(r *rand.Rand, servers int) sim.Schedule {
		schedule := slices.Clone(faults(r, servers))
		if slices.ContainsFunc(schedule, func(f sim.Fault) bool { return sim.TraitsOf(f).Does == upgradeAction }) {
			return schedule
		}
		for round, at := 1, time.Second; ; round++ {
			var ids []node.ID
			for i, s := range l {
				if round < len(s.versions) {
					ids = append(ids, node.ID(i+1))
				}
			}
			if ids == nil {
				return schedule
			}
			schedule = append(schedule, roll(r, ids, upgradeAction, at)...)
			at, _ = schedule[len(schedule)-1].Window()
		}
	}
}

// TakesActions makes [sim.Action] reach the machine.
func (*host) TakesActions() {}

// act restarts the program of a server.
func (h *host) act(action string) {
	id := h.env.ID()
	if performs := h.run.cluster.extension.Performs; performs != nil && performs(action) {
		return
	}
	if id >= firstClient || action != restartAction && action != upgradeAction {
		h.run.fail(id, "Programs Run", fmt.Sprintf("%s can't do the action %q; servers can restart and upgrade", h.run.name(id), action))
		return
	}
	if action == upgradeAction {
		h.sendRecord(record{Kind: upgrade})
	}
	h.run.log(id, "--- SIGTERM, to "+action)
	h.sendRecord(record{Kind: terminate, Number: int64(syscall.SIGTERM)})
}
