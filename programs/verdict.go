package programs

import (
	"fmt"
	"strings"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
	"quorumlab/sim"
)

// verdict is what a run hears of assertions and checks, and its logs.
type verdict struct {
	machines []node.ID // by life, from 1 on
	failure  error     // ends the run before its next event
	culprit  node.ID
	checker  int32 // the life that runs Check
	checked  bool
	reach    *reach // nil in the process of the programs
	logs     map[string][]byte
}

// testFailed is the name of the violation if a function of the cluster calls t.Error or t.Fatal.
const testFailed = "Test"

// machineOf returns the machine of a life. What the invariant does counts as S1's.
func (r *run) machineOf(incarnation int32) node.ID {
	if incarnation == 0 || int(incarnation) > len(r.machines) {
		return 1
	}
	return r.machines[incarnation-1]
}

// fail ends the run, unless it has failed before.
func (r *run) fail(id node.ID, invariant, detail string) {
	if r.failure == nil {
		r.failure, r.culprit = &node.Violation{Invariant: invariant, Detail: detail}, id
		r.log(id, "--- "+r.failure.Error())
	}
}

// handleCheck handles a record if it is about checks. These count even if their life has just ended.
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

// Checking starts Check after the last operation, and reports whether the run has to go on for it. With
// Step, the workload does that.
func (r *run) Checking() bool {
	if r.failure != nil {
		return true // the next event reports it
	}
	if r.cluster.Check == nil || r.cluster.Step != nil || r.checked || r.clients == 0 {
		return false
	}
	switch incarnation := r.current[firstClient]; {
	case r.incarnations[incarnation] == nil || r.world.Paused(firstClient):
		r.fail(firstClient, "Programs Run", "Check can't run, because C1 is down or paused; end its faults earlier")
	case incarnation != r.checker:
		r.checker = incarnation
		r.incarnations[incarnation].sendRecord(record{Kind: check})
	}
	return true
}

// keepLogs makes the run keep its logs, if the test will write them.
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

// log adds a line to the log of a machine. It has the time of the report, which no fault affects.
func (r *run) log(id node.ID, line string) {
	if r.logs != nil {
		name := r.name(id) + ".log"
		r.logs[name] = fmt.Appendf(r.logs[name], "%11.6f %s\n", r.world.Now().Seconds(), line)
	}
}

// Logs returns the log of each machine, by the name of its file.
func (r *run) Logs() map[string][]byte { return r.logs }
