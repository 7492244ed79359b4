package lab

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/lab/internal/assigned"
	"quorumlab/node"
	"quorumlab/sim"
)

// plan is everything that decides one run. Only resolve makes a plan, and nothing changes it: a run
// that differs, such as a longer one, has a copy. A field with the name of one of Scenario has its
// meaning, but always has its final value.
type plan struct {
	protocol    Protocol
	hasPrograms bool
	seed        uint64
	branch      *branch // where the run begins to differ from that of its seed, or nil
	switches    Switches

	// The cluster.
	Servers     int
	Spares      int
	World       sim.Config
	Settings    Settings
	Config      any
	firstLeader node.ID // zero is any

	// The clients.
	Workload    Workload
	Clients     []Load
	Roam        bool
	times       clientTimes
	clientsWait bool            // open loops begin after the first election
	readsAtEnd  bool            // the final reads are part of the run
	queueProbes []time.Duration // see queueProber

	// The faults.
	schedule       sim.Schedule
	Transfers      time.Duration
	TransfersUntil time.Duration
	Changes        Changes

	// The times.
	Duration time.Duration
	Settle   time.Duration
	Due      time.Duration

	// The checks.
	expectations []Expectation
	SafetyOnly   bool
	mayBeSlow    bool // see run_slowness.go
	unchecked    bool // see Measure
	replayed     bool // a replay keeps its length
	mirrors      bool // see Replay.Mirror

	// For reports and the evidence.
	scenario     Scenario                           // shows these values
	set          []string                           // the settings, as name=value
	Faults       func(*rand.Rand, int) sim.Schedule // as they were asked for, whatever the protocol guarantees
	listedFaults sim.Schedule                       // those that the user has listed for every seed
	namedFaults  sim.Schedule                       // those of a named scenario
	unusedFields []string                           // see unusedBy

	traits
	harness
	legacy
}

// resolve returns the plan of a run. With an error, the plan only describes what was asked for.
func resolve(s Scenario, p Protocol, seed uint64) (*plan, error) {
	d := newDraft(s.drawnFor(seed), p, seed)
	d.keepGuarantees()
	d.lengthenForPrograms()
	d.filterOperations()
	d.padValues()
	d.scenario = d.written.withoutChecks().showing(d.showRun)
	resolved := d.plan
	if d.mirrors { // the original run was valid, and each new map takes one of the programs' random numbers
		return &resolved, nil
	}
	return &resolved, cmp.Or(d.validate(), d.validateService(), d.validateOptions(d.protocol), d.validateExpectations())
}

// validateService returns an error if the clients of the scenario can't talk to the protocol. It allows more than
// Suits does, because users may rename their copies of both.
func (d *draft) validateService() error {
	p, origin := d.protocol, d.written.origin
	isBuiltIn := slices.Contains(builtInNames, p.Name)
	isOtherScenario := isBuiltIn && origin != nil && origin.Name != p.Scenario
	switch {
	case p.Name == d.runsOn || p.Programs != nil:
	case p.Scenario != "" && (isOtherScenario || p.Server == nil && !d.bringsServers()):
		return names.Errorf("protocol", "%s needs its own clients; use the scenario %s, or another protocol", p.Name, p.Scenario)
	case isBuiltIn && d.runsOn != "" && d.bringsServers():
		return names.Errorf("protocol", "the scenario has its own servers; run it on %s, not on %s", d.runsOn, p.Name)
	}
	return nil
}

// draft is a plan while it is being resolved.
type draft struct {
	plan
	written *Scenario

	ownDuration bool          // the user has set it
	ownFaults   bool          // they are no longer those of a named scenario
	unchanged   bool          // all values are those of a named scenario
	stretch     time.Duration // the factor of a named scenario's times
	edited      Settings      // before resolveOptions
	clients     clientOptions
	filters     []operationFilter
	valueSize   int
	burst       addedBurst
}

// newDraft resolves a drawn scenario, except for what depends on the protocol's guarantees.
func newDraft(s Scenario, p Protocol, seed uint64) *draft {
	if err := cmp.Or(s.validateSigns(), s.validateSchedule()); err != nil {
		s = Scenario{Name: s.Name, traits: traits{invalid: err}, harness: s.harness}
	}
	d := copyFields(&s, p, seed)
	d.fillDefaults()
	d.chooseTerms()
	d.applyEdits()
	d.fillDefaults() // an assignment may have cleared a field
	d.resolveOptions()
	d.resolveClients()
	d.stretchTimes()
	d.resolveFaults()
	d.outlastExpectations()
	d.resolveSlowness()
	return d
}

// draft resolves the run of a seed as far as that needs no protocol.
func (s Scenario) draft(seed uint64) *draft { return newDraft(s.drawnFor(seed), Protocol{}, seed) }

func copyFields(s *Scenario, p Protocol, seed uint64) *draft {
	d := &draft{written: s, plan: plan{
		protocol:       s.extended(p),
		hasPrograms:    p.Programs != nil || s.hasPrograms(),
		seed:           seed,
		Servers:        s.Servers,
		Spares:         s.Spares,
		World:          s.World,
		Settings:       s.Settings,
		Config:         s.Config,
		Workload:       s.Workload,
		Clients:        slices.Clone(s.Clients),
		Roam:           s.Roam,
		Faults:         s.Faults,
		Transfers:      s.Transfers,
		TransfersUntil: s.TransfersUntil,
		Changes:        s.Changes,
		Duration:       s.Duration,
		Settle:         s.Settle,
		Due:            s.Due,
		SafetyOnly:     s.SafetyOnly,
		expectations:   s.Expect,
		traits:         s.traits,
		harness:        s.harness,
	}}
	d.isSwarm = d.isSwarm || d.varied && d.hasPrograms
	d.version1 = s.edits.version1 || d.hasPrograms
	d.ownDuration = s.Duration != 0 && s.Duration != s.usualDuration
	d.ownFaults = s.origin == nil || !assigned.Same(s.Faults, s.origin.Faults)
	if p.Switches != nil && s.edits.replay == nil {
		d.switches = p.Switches(seed)
	}
	return d
}

// refuse makes the plan invalid, unless the error is nil. The first error counts.
func (d *draft) refuse(err error) { d.invalid = cmp.Or(d.invalid, err) }

// showFaults puts the faults into a scenario's fields, with what follows from them.
func (d *draft) showFaults(s *Scenario) {
	s.Faults = d.Faults
	if d.replayed {
		s.Schedule = nil // shrinking may have removed some
	} else if len(s.Schedule) > 0 {
		s.Faults = d.unscheduledFaults
	}
	s.Duration = d.Duration
	s.Due = d.Due
	s.Config = d.Config
	if !d.unchanged || d.purpose == forStudy { // those of a named scenario describe its original values
		s.Bites = s.ownBites()
		s.Promises = s.ownPromises()
	}
	s.Bites = allBites((*Result).checkFirstLeader, s.Bites)
}

// showValues is showFaults with the cluster and the clients. It leaves out the default options, so that
// the user can replace all Settings without losing them.
func (d *draft) showValues(s *Scenario) {
	d.showFaults(s)
	s.Servers = d.Servers
	s.World = d.World
	s.Workload = d.Workload
	s.Clients = d.Clients
	s.Settings = d.chosenOptions()
	if d.Settle != DefaultSettle {
		s.Settle = d.Settle
	}
}

// showRun puts all values of the run into a scenario's fields.
func (d *draft) showRun(s *Scenario) {
	d.showValues(s)
	s.Settings = d.Settings
	s.Spares = d.Spares
	s.Transfers = d.Transfers
	s.Changes = d.Changes
	s.SafetyOnly = d.SafetyOnly
}

// lasting returns the plan with another Duration, and with further clients.
func (p plan) lasting(duration time.Duration, clients ...Load) *plan {
	p.Duration = duration
	p.Clients = slices.Concat(p.Clients, clients)
	p.scenario.Duration = p.Duration
	p.scenario.Clients = p.Clients
	return &p
}

// withoutChecks returns the plan of the same events, which takes less time.
func (p plan) withoutChecks() *plan {
	p.unchecked = true
	p.protocol.Invariants = nil
	return &p
}

// faultsOf returns the faults that a seed asks for.
func (p *plan) faultsOf(seed uint64) sim.Schedule { return p.Faults(faultStream(seed), p.Servers) }

func faultStream(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }
