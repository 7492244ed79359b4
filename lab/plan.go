package lab

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"quorumlab/lab/internal/schedules"
	"quorumlab/node"
	"quorumlab/sim"
)

// plan is everything that decides one run. It says what to do, and never where the scenario came from. Only resolve
// makes a plan, and nothing changes it: a run that differs, such as a longer one, has a copy. A field with the name of
// one of Scenario has its meaning, but always has its final value.
type plan struct {
	protocol Protocol
	seed     uint64
	branch   *branch // where the run begins to differ from that of its seed, or nil
	switches Switches
	mirrors  bool // see Replay.Mirror

	// The cluster.
	Servers     int
	Spares      int
	World       sim.Config
	Settings    Settings
	Config      any
	firstLeader node.ID // zero is any
	drawsTies   bool    // see options.WithTies

	// The clients.
	Workload Workload
	Clients  []Load
	Roam     bool
	clientRules

	// The faults.
	schedule       sim.Schedule
	Transfers      time.Duration
	TransfersUntil time.Duration
	Changes        Changes

	// The times.
	Duration time.Duration
	Settle   time.Duration
	Due      time.Duration
	// endsPromptly means that the run doesn't wait for what may take long: for clients that late faults hold up,
	// or for a follower that catches up under an endless fault.
	endsPromptly bool

	// The checks.
	expectations []Expectation
	SafetyOnly   bool
	checkRules
	furtherChecks

	// For reports and the evidence.
	scenario     Scenario                           // shows these values
	set          []string                           // the settings, as name=value
	Faults       func(*rand.Rand, int) sim.Schedule // as they were asked for, whatever the protocol guarantees
	listedFaults sim.Schedule                       // those that the user has listed for every seed
	namedFaults  sim.Schedule                       // those of a named scenario
	unusedFields []string                           // see unusedBy
	evidenceRules
	listedRules

	extras
	endings
}

// resolve returns the plan of a run. With an error, the plan only describes what was asked for.
func resolve(s Scenario, p Protocol, seed uint64) (*plan, error) {
	d := newDraft(s.drawnFor(seed), p, seed)
	d.keepGuarantees()
	d.lengthenForPrograms()
	d.finishClients()
	d.scenario = d.written.withoutChecks().showing(d.showRun)
	d.finishWorld()
	resolved := d.plan
	if d.mirrors { // the original run was valid, and each new map takes one of the programs' random numbers
		return &resolved, nil
	}
	return &resolved, cmp.Or(d.validate(), d.validateService(), d.validateOptions(d.protocol), d.validateExpectations())
}

// draft is a plan while it is being resolved. Unlike the plan, it knows where the scenario came from.
type draft struct {
	plan
	written    *Scenario
	overridden overrides // the fields of written that the user has specified

	provenance
	purpose      purpose
	legacy       legacyDefaults
	hasPrograms  bool
	replayed     bool // a replay fixes the machines, the faults and the length
	userDuration bool // the user has set it
	userFaults   bool // they are no longer those of a named scenario
	unchanged    bool // all values are those of a named scenario

	stretch   time.Duration // the factor of a named scenario's times
	edited    Settings      // before resolveOptions
	clients   clientOptions
	filters   []operationFilter
	valueSize int
	burst     addedBurst
}

// newDraft resolves a drawn scenario, except for what depends on the protocol's guarantees.
func newDraft(s Scenario, p Protocol, seed uint64) *draft {
	if err := cmp.Or(s.validateSigns(), s.validateSchedule()); err != nil {
		s = Scenario{Name: s.Name, provenance: provenance{invalid: err}, harness: s.harness}
	}
	d := copyFields(&s, p, seed)
	d.readOrigin(p)
	d.fillDefaults()
	d.chooseTerms()
	d.applyEdits()
	d.fillDefaults() // an assignment may have cleared a field
	d.resolveOptions()
	d.drawsTies = !d.interactive // there the user makes the elections, and plain ballots are easier to follow
	d.resolveClients()
	d.stretchTimes()
	d.resolveFaults()
	d.chooseListedRules()
	d.outlastExpectations()
	d.chooseChecks()
	d.chooseFurtherChecks()
	d.chooseEvidence()
	return d
}

// draft resolves the run of a seed as far as that needs no protocol.
func (s Scenario) draft(seed uint64) *draft { return newDraft(s.drawnFor(seed), Protocol{}, seed) }

func copyFields(s *Scenario, p Protocol, seed uint64) *draft {
	return &draft{written: s, plan: plan{
		protocol:       s.extended(p),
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
		extras:         s.extras,
		endings:        s.endings,
	}}
}

// readOrigin finds out where the scenario came from, and what the user has changed in it.
func (d *draft) readOrigin(p Protocol) {
	s := d.written
	d.provenance = s.provenance
	d.purpose = s.purpose
	d.hasPrograms = p.Programs != nil || s.hasPrograms()
	d.isSwarm = s.isSwarm || s.varied && d.hasPrograms // package programs draws its faults with Vary
	d.chooseLegacyDefaults()
	d.overridden = s.overrides()
	d.userDuration = d.overridden.duration
	d.userFaults = d.overridden.faults
	if p.Switches != nil && s.edits.replay == nil {
		d.switches = p.Switches(d.seed)
	}
}

// finishWorld is called after the scenario has shown the user's World.
func (d *draft) finishWorld() {
	d.World.Seed = d.seed
	if d.purpose != forScript { // a script restarts servers as the user's World says
		d.World.RestartAfter = restartAfter
		d.World.PanicsExit = d.outsideOnly // a wrong answer to a client would be better evidence
	}
}

// reject makes the plan invalid, unless the error is nil. The first error counts.
func (d *draft) reject(err error) { d.invalid = cmp.Or(d.invalid, err) }

// withoutChecks returns the plan of the same events, which takes less time.
func (p plan) withoutChecks() *plan {
	p.unchecked = true
	p.protocol.Invariants = nil
	return &p
}

// faultsOf returns the faults that a seed asks for.
func (p *plan) faultsOf(seed uint64) sim.Schedule { return p.Faults(faultStream(seed), p.Servers) }

func faultStream(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, 0)) }

// variant returns the plan of the same run with another schedule, another Duration, and further clients. Both runs have
// the same events until the first of these differences. Each further check makes its run this way.
func (p plan) variant(schedule sim.Schedule, duration time.Duration, clients ...Load) *plan {
	p.schedule = schedule
	p.Duration = duration
	p.Clients = slices.Concat(p.Clients, clients)
	p.scenario.Duration = p.Duration
	p.scenario.Clients = p.Clients
	return &p
}

// machines returns all servers, and those among them that the cluster begins with.
func (p *plan) machines() (servers, members []node.ID) {
	servers = schedules.Servers(p.Servers + p.Spares)
	return servers, servers[:p.Servers:p.Servers]
}
