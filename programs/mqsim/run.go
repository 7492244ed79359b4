package mqsim

import (
	"fmt"
	"sync"
	"time"

	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/node"
	"quorumlab/programs/expect"
	"quorumlab/sim"
)

const ms = time.Millisecond

// runStart is what the clocks of all machines show when a run begins.
var runStart = time.Date(2026, time.December, 1, 0, 0, 0, 0, time.UTC)

// now returns the time of the run. No fault changes a clock, so all machines can compare their times.
func now() time.Duration { return time.Since(runStart) }

// run is what the brokers, the requests and the checks of a run share. Each run has a process of its own,
// and so its own copy. The copy belongs to no machine, and survives all crashes.
type run struct {
	System
	hosts          []string // from S1 on
	wire           *wire
	brokerRestarts []time.Duration // when all servers of the broker crash
	actions        []*action
	queueOptions   sync.Map // by the names of the queues
	losses         *losses
	expected       string          // the check whose failure shrinking looks for, or empty
	demands        map[int]*demand // by port

	mu sync.Mutex // protects the fields below

	setupDone  bool
	setupError error

	requests     int   // how many have begun
	accepted     []int // those that have succeeded
	requestError error // of the last one that has failed

	backlogs      map[string]*backlog // by their names
	inspectedAt   time.Duration       // when the broker's leader last described them
	brokerCrashes int                 // until then
	cancelledAt   time.Duration       // when the broker last cancelled a consumer, or zero
	// crashesAtJoin has, for each member of a Kafka group, how often its machine had crashed before it joined.
	crashesAtJoin map[string]int
}

func newRun(s System) *run {
	return &run{System: s, backlogs: make(map[string]*backlog), crashesAtJoin: make(map[string]int)}
}

// startRequest begins the next request. It doesn't wait for the result, because a request that hangs must
// not hold up the later ones.
func (r *run) startRequest() {
	if r.Request == nil {
		return
	}
	time.Sleep(r.Startup - now()) // shrinking may have moved the request to an earlier time
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests++
	go r.makeRequest(r.requests)
}

func (r *run) makeRequest(n int) {
	err := r.Request(n)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.requestError = err
		return
	}
	r.accepted = append(r.accepted, n)
}

// extendScenario adds the faults, the load, the picture and the watching of the wire to the scenario of
// package programs.
func (r *run) extendScenario(s lab.Scenario, hosts []string) lab.Scenario {
	r.hosts = hosts

	startPrograms := s.Protocols[0].Programs
	s.Protocols[0].Programs = func(w *sim.World, replay lab.Replay) lab.Programs {
		started := startPrograms(w, replay)
		r.begin(w, replay)
		return started
	}

	newDriver := s.Workload.Driver
	s.Workload.Driver = func(ctx workload.Context) workload.Driver {
		return narratedDriver{Driver: newDriver(ctx), hosts: hosts, startup: r.Startup}
	}

	// The simulator must not end the run while check still waits for a backlog, or for the user's Check.
	s.Workload.Drain = r.Startup + (maxSettleFactor+1)*r.Settle + time.Minute

	extended := s
	extended.Vary = func(seed uint64) lab.Scenario { return r.generateScenario(s, seed) }
	return extended
}

// begin prepares a run whose faults are known.
func (r *run) begin(w *sim.World, replay lab.Replay) {
	faults := replay.Schedule
	// Shrinking proposes runs with earlier faults. Even correct programs may fail in those, for example by
	// missing a message that is published before they have subscribed.
	for _, f := range faults {
		if start, _ := f.Window(); start < r.Startup {
			why := fmt.Sprintf("the fault %q begins while the programs start; let it begin at %v or later",
				f, r.Startup)
			w.Drive(invalidRun(why))
			return
		}
	}
	// The simulator runs twice: in the test's process, and beside the programs. The checks run in the second.
	if expect.Enabled {
		r.wire = newWire(r.hosts)
		r.brokerRestarts = brokerRestarts(faults, r.hosts)
		r.actions = actionsOf(faults)
		r.losses = newLosses(r.wire)
		r.expected = replay.Failure.Invariant
		r.demands = newDemands()
		w.Observe(r.wire)
	}
}

// brokerRestarts returns when all servers of the broker crash together.
func brokerRestarts(faults sim.Schedule, hosts []string) []time.Duration {
	var times []time.Duration
	for _, f := range faults {
		if sim.TraitsOf(f).Stops == wholeBroker(hosts) {
			start, _ := f.Window()
			times = append(times, start)
		}
	}
	return times
}

// invalidRun is a sim.Driver that ends a run at once, for a reason. Its violation is not that of the failing
// run, so shrinking discards the run.
type invalidRun string

// Advance implements sim.Driver.
func (r invalidRun) Advance(uint64, time.Duration) (node.ID, error) {
	return 1, &node.Violation{Invariant: programsRun, Detail: string(r)}
}
