package watch

import (
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/node"
	"quorumlab/sim"
)

// Disks records how long the disks that a write needs would take to sync. It consults the simulator
// instead of timing actual syncs, because an idle cluster performs none.
type Disks struct {
	// Slow has the meaning of served.Run.SlowDisks.
	Slow []served.SlowDisks

	cluster     *Leadership
	needsLeader bool             // whether every write needs the leader's own disk
	hasSynced   map[node.ID]bool // a server that never syncs does not wait for its disk
	times       []time.Duration  // buffer for writeTime
}

// ObserveDisks starts recording the disks of the cluster that l observes. If needsLeader is true, the
// leader syncs each write before it replicates the write.
func (l *Leadership) ObserveDisks(needsLeader bool) *Disks {
	d := &Disks{cluster: l, needsLeader: needsLeader, hasSynced: make(map[node.ID]bool)}
	l.disks = d
	l.world.Observe(sim.ObserverFunc(func(e *sim.Event) { d.hasSynced[e.Machine] = true }), sim.Synced)
	return d
}

// noteState records the state that the disks have had since the given time. The leader is zero if there
// is no working leader.
func (d *Disks) noteState(leader node.ID, since time.Duration) {
	took := d.writeTime(leader)
	if last := len(d.Slow) - 1; last >= 0 && d.Slow[last].End == served.Forever {
		if d.Slow[last].Sync == took {
			return
		}
		d.Slow[last].End = since
	}
	if took > 0 {
		d.Slow = append(d.Slow, served.SlowDisks{Span: served.Span{Start: since, End: served.Forever}, Sync: took})
	}
}

// writeTime returns the time that the fastest quorum needs to sync a write, or zero if a quorum of
// healthy disks is available. It also returns zero if there is no quorum, whatever the disks do.
func (d *Disks) writeTime(leader node.ID) time.Duration {
	l := d.cluster
	if !slices.ContainsFunc(l.servers, func(id node.ID) bool { return d.syncTime(id) > 0 }) {
		return 0
	}
	if leader != 0 {
		l.updateMembers(leader)
	}
	d.times = d.times[:0]
	for _, id := range l.members {
		if l.isRunning(id) && !l.cut[[2]node.ID{leader, id}] {
			d.times = append(d.times, d.syncTime(id))
		}
	}
	quorum := l.writeQuorum()
	if len(d.times) < quorum {
		return 0
	}
	slices.Sort(d.times)
	if d.needsLeader && leader != 0 {
		return max(d.times[quorum-1], d.syncTime(leader))
	}
	return d.times[quorum-1]
}

func (d *Disks) syncTime(id node.ID) time.Duration {
	if took := d.cluster.world.SlowSyncTime(id); took > 0 && d.hasSynced[id] {
		return took
	}
	return 0
}
