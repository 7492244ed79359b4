package servertest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorumlab/sim"
)

// In these scenarios, a new server replaces S1 at replaceAt, while S1 is still running.
const (
	replaceAt = 10 * time.Second
	// resumeAt is the end of S1's pause, long after the join has completed.
	resumeAt = replaceAt + 15*time.Second
)

// replacementScenarios returns a scenario for each combination of cluster size, S1's role and
// concurrent fault.
func replacementScenarios() (all []operatorScenario) {
	during := sim.Between(replaceAt, replaceAt+4*time.Second)
	away := sim.Between(replaceAt, resumeAt)
	troubles := []struct {
		name   string
		faults sim.Schedule
		back   time.Duration // when S1 can receive messages again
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
				all = append(all, operatorScenario{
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

// replaceRunningServer checks that the new server joins, that no confirmed message is lost, and
// that S1 reports its removal, both immediately and after a restart.
func replaceRunningServer(o *operator, leads bool, back time.Duration) {
	old, spare := o.members[0], o.machines[len(o.members)]
	oldFlags := o.flags(old)
	o.bootstrap(5, 100)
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
		o.fail("Something Is Checked", "S%d is not the leader at %v", leader.id, replaceAt)
	}

	o.announce("--join in place of a server that runs")
	logged := old.log.Len()
	o.members = append(o.without(old), spare)
	flags := o.flags(spare)
	flags.Join = true
	spare.start(flags)
	for deadline := now() + recoveryTimeout; !spare.ready; {
		if spare.exitErr != nil || now() > deadline {
			o.fail("Server Joins", "S%d is not ready; its exit error is %v, and its log is %q", spare.id, spare.exitErr, &spare.log)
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
	// Kill the server, because a graceful shutdown would cancel the contexts of many connections in
	// an order that depends on their memory addresses.
	old.stop(true)
	o.members[0].stop(true)
	o.start(o.members[0]) // after restarting, this member no longer knows the replaced server's address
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

// awaitRemoval waits until a server logs that it was removed. Its log must contain no other
// advice after the given offset.
func (o *operator) awaitRemoval(m *machine, offset int) {
	o.retry("Server Explains", fmt.Sprintf("S%d did not report its removal", m.id), func() error {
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
