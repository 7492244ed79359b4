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

// runStart is the time on every machine's clock at the start of a run.
var runStart = time.Date(2026, time.December, 1, 0, 0, 0, 0, time.UTC)

// now returns the virtual time since the start of the run. This package injects no clock faults, so
// times are comparable across machines.
func now() time.Duration { return time.Since(runStart) }

// run holds the state that the broker, the requests and the checks share. Each run has a separate
// process, and therefore a separate copy. The state belongs to no machine, so it survives all
// crashes.
type run struct {
	System
	hosts          []string // host names, starting with S1
	wire           *wire
	brokerRestarts []time.Duration // times at which all of the broker's servers crash
	actions        []*action
	queueOptions   sync.Map // maps queue names to mq.QueueOptions
	losses         *losses
	expected       string          // name of the failing check that the shrinker is trying to reproduce, if any
	demands        map[int]*demand // keyed by port

	mu sync.Mutex // guards the fields below

	setupDone  bool
	setupError error

	requests     int   // number of requests started
	accepted     []int // numbers of the requests that succeeded
	requestError error // error from the most recent failed request

	backlogs      map[string]*backlog // keyed by name
	inspectedAt   time.Duration       // time at which the broker's leader last sampled the backlogs
	brokerCrashes int                 // number of broker crashes as of the last inspection
	cancelledAt   time.Duration       // time at which the broker last cancelled a consumer, or zero
	// crashesAtJoin records, for each Kafka group member, how many times its machine had crashed
	// when the member joined.
	crashesAtJoin map[string]int
}

func newRun(s System) *run {
	return &run{System: s, backlogs: make(map[string]*backlog), crashesAtJoin: make(map[string]int)}
}

// startRequest starts the next request in a new goroutine, so that a request that hangs does not
// block later requests.
func (r *run) startRequest() {
	if r.Request == nil {
		return
	}
	time.Sleep(r.Startup - now()) // the shrinker may have moved the request to before the end of Startup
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

// extendScenario adds this package's faults, requests, diagram and traffic observer to the scenario
// built by package programs.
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

	// Keep the run alive for as long as check may wait for a backlog or for the user's Check.
	s.Workload.Drain = r.Startup + (maxSettleFactor+1)*r.Settle + time.Minute

	extended := s
	extended.Vary = func(seed uint64) lab.Scenario { return r.generateScenario(s, seed) }
	return extended
}

// begin initialises the state for a run, once its fault schedule is known.
func (r *run) begin(w *sim.World, replay lab.Replay) {
	faults := replay.Schedule
	// The shrinker may propose faults that start during Startup. Reject these runs, because even a
	// correct program can fail in them, for example by missing a message that was published before
	// it subscribed.
	for _, f := range faults {
		if start, _ := f.Window(); start < r.Startup {
			why := fmt.Sprintf("the fault %q begins while the programs are still starting; schedule it at %v or later",
				f, r.Startup)
			w.Drive(invalidRun(why))
			return
		}
	}
	// The simulator runs both in the test process and in the process that hosts the programs. The
	// checks run only in the latter.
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

// brokerRestarts returns the times at which all of the broker's servers crash simultaneously.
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

// invalidRun is a sim.Driver that fails a run immediately, with the string as the reason. The
// violation differs from that of the original failure, so the shrinker discards the run.
type invalidRun string

// Advance implements sim.Driver.
func (r invalidRun) Advance(uint64, time.Duration) (node.ID, error) {
	return 1, &node.Violation{Invariant: programsRun, Detail: string(r)}
}
