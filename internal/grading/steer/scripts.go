package steer

import (
	"math/rand/v2"
	"slices"
)

// A script is a long chain of moves, each of which builds on those before. Random moves would almost never
// come in this order. A script goes on even if a move fails, so it can't make an impossible run.

// driveScript adds a script to a run, with some random moves around it.
func driveScript(w *world, r *rand.Rand) {
	drive(w, r, oneOf(r, 0, 0, 0, 20))
	d := &driver{world: w, r: r}
	scripts := []func(){d.competingLeaders}
	if w.Restarts {
		scripts = append(scripts, d.reelectAfterRestart)
	}
	if w.ReadsSkipLog {
		scripts = append(scripts, d.readAtOldLeader)
	}
	oneOf(r, scripts...)()
	drive(w, r, oneOf(r, 0, 0, 20))
}

// competingLeaders lets two leaders give different commands to different servers. A third leader may then commit
// the first command, as in Figure 8 of the Raft paper, before a fourth one looks at what is left.
func (d *driver) competingLeaders() {
	few, rest := d.split()
	d.electAmong(few[0], d.around(few[0], d.majority()))
	d.write(few[0], groupOf(few))
	d.electAmong(rest[0], groupOf(rest))
	if d.chance(0.4) {
		d.write(rest[0], groupOf(rest))
		d.deliverInAnyOrder(oneOf(d.r, few...))
	} else {
		d.write(rest[0], groupOf(rest[:len(few)]))
		voters := slices.Concat(few, rest[len(few):])
		d.electAmong(oneOf(d.r, voters...), groupOf(voters))
		d.exchange(oneOf(d.r, 2, 3, 3, 4, maxWaves), never)
	}
	d.restartSome()
	d.electAndWrite(oneOf(d.r, few[0], rest[0]))
}

// reelectAfterRestart lets a leader crash before it gets its own messages. It is then elected again, and may not
// remember what it has sent.
func (d *driver) reelectAfterRestart() {
	few, rest := d.split()
	m := rest[0]
	d.ignoresItself = true
	d.electAmong(m, groupOf(d.machines))
	d.write(m, groupOf(few))
	d.ignoresItself = false
	d.do(action{kind: restart, server: m.id})
	d.electAmong(m, groupOf(rest))
	d.write(m, groupOf(rest))
	if d.chance(0.5) {
		d.deliverInAnyOrder(d.anyServer())
	}
	d.electAndWrite(few[0])
}

// readAtOldLeader lets a server lead twice. When it is deposed for the second time and doesn't know it, it
// gets a read, and then all the answers that it has ever got.
func (d *driver) readAtOldLeader() {
	m := d.anyServer()
	all := groupOf(d.machines)
	d.electAmong(m, all)
	for range oneOf(d.r, 1, 2, 4) {
		d.request(m, true)
		d.exchange(maxWaves, never)
	}
	if d.chance(0.5) {
		d.do(action{kind: restart, server: m.id})
	} else {
		d.electWithout(1 << m.id)
	}
	d.electAmong(m, all)
	d.exchange(maxWaves, never)
	d.electWithout(1 << m.id)
	d.write(d.actor, d.group)
	d.request(m, true)
	// The newest answers come last, because they may tell it that it is deposed.
	for _, old := range slices.Clone(m.inbox) {
		if old.isReply {
			d.do(action{kind: delivery, server: m.id, message: old.origin})
		}
	}
}

// split divides the servers at random into the largest minority and the smallest majority.
func (d *driver) split() (few, rest []*machine) {
	all := slices.Clone(d.machines)
	d.r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[d.majority():], all[:d.majority()]
}

func (d *driver) electAmong(m *machine, voters group) {
	d.actor = m
	d.group = voters
	if !d.holdElection() && d.Leaders {
		d.holdElection()
	}
}

// write gives a server a command, and lets it reach only a group.
func (d *driver) write(m *machine, reached group) {
	d.actor = m
	d.group = reached
	d.request(m, false)
	d.exchange(maxWaves, never)
}

// electAndWrite lets a server complete the log with a random majority.
func (d *driver) electAndWrite(m *machine) {
	d.electAmong(m, d.around(m, d.majority()))
	d.write(m, d.group)
}

// deliverInAnyOrder gives a server a few of the messages that were ever sent to it.
func (d *driver) deliverInAnyOrder(m *machine) {
	for i := 0; i < 6 && len(m.inbox) > 0; i++ {
		d.do(action{kind: delivery, server: m.id, message: oneOf(d.r, m.inbox...).origin})
	}
}

func (d *driver) restartSome() {
	odds := oneOf(d.r, 0, 0.5, 1)
	for _, m := range d.machines {
		if d.Restarts && d.chance(odds) {
			d.do(action{kind: restart, server: m.id})
		}
	}
}
