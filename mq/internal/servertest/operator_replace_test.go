package servertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/sim"
)

// In these shifts, a new server takes the place of S1 at replaceAt, although S1 still runs.
const (
	replaceAt = 10 * time.Second
	// resumeAt ends the pause of S1. The join is over long before.
	resumeAt = replaceAt + 15*time.Second
)

// replacementShifts combines the sizes of the cluster, the roles of S1, and what happens meanwhile.
func replacementShifts() (all []shift) {
	during := sim.Between(replaceAt, replaceAt+4*time.Second)
	away := sim.Between(replaceAt, resumeAt)
	troubles := []struct {
		name   string
		faults sim.Schedule
		back   time.Duration // when S1 can hear from the others again
	}{
		{name: "running"},
		{name: "paused", back: resumeAt, faults: sim.Schedule{sim.Pause{Span: away, Target: "S1"}}},
		{name: "lossy", faults: sim.Schedule{sim.Disturbance{Span: during, Loss: 0.1, Reordering: 0.1}}},
		{name: "slow-sync", faults: sim.Schedule{sim.SlowDisk{Span: during, Target: sim.All, Factor: 100}}},
		{name: "successor-paused", faults: sim.Schedule{sim.Pause{Span: sim.Between(replaceAt+50*time.Millisecond, replaceAt+3*time.Second), Target: "S2"}}},
	}
	everyChange := []string{"replace-leader-of-3-running", "replace-follower-of-3-running", "replace-leader-of-5-paused"}
	for _, servers := range []int{3, 5} {
		for _, role := range []string{"leader", "follower"} {
			for _, trouble := range troubles {
				name := fmt.Sprintf("replace-%s-of-%d-%s", role, servers, trouble.name)
				all = append(all, shift{
					name:          name,
					work:          func(o *operator) { replaceRunningServer(o, role == "leader", trouble.back) },
					faults:        trouble.faults,
					servers:       servers,
					exhaustive:    !slices.Contains(everyChange, name),
					bothProtocols: true,
				})
			}
		}
	}
	return all
}

// replaceRunningServer requires that the new server joins, that no confirmed message is lost, and that
// S1 says that it was removed, also after a restart.
func replaceRunningServer(o *operator, leads bool, back time.Duration) {
	old, spare := o.members[0], o.machines[len(o.members)]
	oldFlags := o.flags(old)
	o.found(5, 100)
	leader := o.members[1]
	if leads {
		leader = old
	}
	o.makeLeader(leader)
	var closeReasons chan string
	if back == 0 { // clients would not stay connected to a paused server
		closeReasons = o.connectUntilClosed(old)
	}
	time.Sleep(replaceAt - now())
	if now() > replaceAt+time.Second || !leader.running.Queue().Leads() {
		o.fail("Something Is Checked", "S%d doesn't lead at %v", leader.id, replaceAt)
	}

	o.announce("--join in place of a server that runs")
	logged := old.log.Len()
	o.members = append(o.without(old), spare)
	flags := o.flags(spare)
	flags.Join = true
	spare.start(flags)
	for deadline := now() + patience; !spare.ready; {
		if spare.refusal != nil || now() > deadline {
			o.fail("Server Joins", "S%d isn't ready; its refusal is %v, and its log %q", spare.id, spare.refusal, &spare.log)
		}
		o.publish(o.members[1], 5, 100)
	}
	time.Sleep(back - now())
	o.awaitRemoval(old, logged)
	if closeReasons != nil {
		o.checkCloseReasons(closeReasons)
	}
	o.checkRejectsClients(old)

	o.announce("the replaced server is started again")
	// Ctrl-C would cancel the contexts of many connections, in an order that depends on their addresses.
	old.stop(true)
	o.members[0].stop(true)
	o.start(o.members[0]) // it no longer has the address of the old server
	old.start(oldFlags)
	o.awaitRemoval(old, 0)
	o.checkRejectsClients(old)
	o.checkServer(spare)
	for _, m := range o.members {
		if strings.Contains(m.log.String(), removalAdvice) {
			o.fail("Server Explains", "S%d is a member, but logs %q", m.id, &m.log)
		}
	}
}

const removalAdvice = "this server was removed from the cluster"

// awaitRemoval waits until a server says that it was removed. From an offset on, its log must have no
// other advice.
func (o *operator) awaitRemoval(m *machine, offset int) {
	o.retry("Server Explains", fmt.Sprintf("S%d doesn't say that it was removed", m.id), func() error {
		said := m.log.String()[offset:]
		for line := range strings.Lines(said) {
			if advice.MatchString(line) && !strings.Contains(line, removalAdvice) {
				o.fail("Server Explains", "S%d was removed, but logs %q", m.id, line)
			}
		}
		if !strings.Contains(said, removalAdvice) {
			return fmt.Errorf("its log is %q", said)
		}
		return nil
	})
}
