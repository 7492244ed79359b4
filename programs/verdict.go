package programs

import (
	"fmt"
	"strings"

	"quorumlab/internal/testing/testflags"
	"quorumlab/internal/text/shell"
	"quorumlab/node"
	"quorumlab/sim"
)

// verdict holds a run's assertion and check results, and its per-machine logs.
type verdict struct {
	machines []node.ID // machine of each incarnation, starting with incarnation 1
	failure  error     // if non-nil, the run ends before its next event
	culprit  node.ID
	checker  int32 // incarnation that is running Check
	checked  bool
	reach    *reach // nil in the process that hosts the programs
	logs     map[string][]byte
}

// testFailed is the invariant name that is reported if one of the cluster's functions calls t.Error
// or t.Fatal.
const testFailed = "Test"

// machineOf returns the machine that has the given incarnation number, which identifies one boot of
// a machine. Cluster.Invariant runs as incarnation 0, which is attributed to S1.
func (r *run) machineOf(incarnation int32) node.ID {
	if incarnation == 0 || int(incarnation) > len(r.machines) {
		return 1
	}
	return r.machines[incarnation-1]
}

// fail records a violation that ends the run, unless the run has already failed.
func (r *run) fail(id node.ID, invariant, detail string) {
	if r.failure == nil {
		r.failure, r.culprit = &node.Violation{Invariant: invariant, Detail: shell.WithoutHome(detail)}, id
		r.log(id, "--- "+r.failure.Error())
	}
}

// handleCheck processes a program's action if it concerns assertions or checks, and reports whether
// it did. Such actions are processed even if the program has just ended.
func (r *run) handleCheck(one record) (handled bool) {
	switch one.Kind {
	case failed:
		invariant, detail, _ := strings.Cut(string(one.Data), "\n")
		r.fail(r.machineOf(one.Life), invariant, detail)
	case reached:
		if r.reach != nil {
			r.reach.note(string(one.Data), one.Number == 1)
		}
	case checked:
		r.checked = true
	case published:
		r.log(r.machineOf(one.Life), fmt.Sprintf("--- publishes %s: %s", one.Data[:one.Number], one.Data[one.Number:]))
	default:
		return false
	}
	return true
}

// Checking starts Cluster.Check after the last operation, and reports whether the run must continue
// until Check finishes. If the cluster uses Step, the workload starts Check instead.
func (r *run) Checking() bool {
	if r.failure != nil {
		return true // the failure is reported before the next event
	}
	if r.cluster.Check == nil || r.cluster.Step != nil || r.checked || r.clients == 0 {
		return false
	}
	switch incarnation := r.current[firstClient]; {
	case r.incarnations[incarnation] == nil || r.world.Paused(firstClient):
		r.fail(firstClient, "Programs Run", "Check cannot run because C1 is down or paused; end the faults that affect C1 earlier")
	case incarnation != r.checker:
		r.checker = incarnation
		r.incarnations[incarnation].sendRecord(record{Kind: check})
	}
	return true
}

// keepLogs enables per-machine logs if the test will write them as artifacts.
func (r *run) keepLogs() {
	if !testflags.Artifacts() {
		return
	}
	r.logs = make(map[string][]byte)
	r.world.Observe(sim.ObserverFunc(func(e *sim.Event) {
		if h := r.incarnations[r.current[e.Machine]]; h != nil && h.ended != "" {
			r.log(e.Machine, "--- ends: "+h.ended)
		} else {
			r.log(e.Machine, "--- crashes")
		}
	}), sim.Crashed, sim.Exited)
}

// log appends a line to a machine's log. The timestamp is the world's virtual time, as in reports,
// and is unaffected by clock faults.
func (r *run) log(id node.ID, line string) {
	if r.logs != nil {
		name := r.name(id) + ".log"
		r.logs[name] = fmt.Appendf(r.logs[name], "%11.6f %s\n", r.world.Now().Seconds(), line)
	}
}

// Logs returns each machine's log, keyed by file name.
func (r *run) Logs() map[string][]byte { return r.logs }
