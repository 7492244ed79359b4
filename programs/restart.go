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

// Names of the [sim.Action] faults that servers support.
const (
	restartAction = "restart"
	upgradeAction = "upgrade"
)

// Restart returns a fault that restarts the target gracefully. Like docker stop, it sends SIGTERM
// and kills the program if it is still running ten seconds later. The program starts again half a
// second after it ends.
func Restart(at time.Duration, target sim.Target) sim.Fault {
	return sim.Action{Instant: sim.At(at), Target: target, Do: restartAction}
}

// RollingRestart generates a schedule that applies [Restart] to each server in turn, in random
// order.
func RollingRestart(r *rand.Rand, servers int) sim.Schedule {
	return roll(r, firstServers(servers), restartAction, time.Second)
}

// roll generates a schedule that applies an action to each machine in random order, one to three
// seconds apart.
func roll(r *rand.Rand, ids []node.ID, action string, at time.Duration) (schedule sim.Schedule) {
	for _, i := range r.Perm(len(ids)) {
		at += time.Duration(1000+r.IntN(2000)) * time.Millisecond
		schedule = append(schedule, sim.Action{Instant: sim.At(at), Target: sim.Machine(ids[i]), Do: action})
	}
	return schedule
}

// withUpgrades wraps a fault generator so that its schedules include the servers' rolling upgrades.
// Schedules that already contain an upgrade are left unchanged.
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

// TakesActions is a marker method that makes the simulator deliver [sim.Action] faults to the host.
func (*host) TakesActions() {}

// act performs a restart or upgrade action by sending SIGTERM to the server's program.
func (h *host) act(action string) {
	id := h.env.ID()
	if performs := h.run.cluster.extension.Performs; performs != nil && performs(action) {
		return
	}
	if id >= firstClient || action != restartAction && action != upgradeAction {
		h.run.fail(id, "Programs Run", fmt.Sprintf("%s does not support the action %q; servers support only restart and upgrade", h.run.name(id), action))
		return
	}
	if action == upgradeAction {
		h.sendRecord(record{Kind: upgrade})
	}
	h.run.log(id, "--- SIGTERM for "+action)
	h.sendRecord(record{Kind: terminate, Number: int64(syscall.SIGTERM)})
}
