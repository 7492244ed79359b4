package lab

import (
	"cmp"

	"quorumlab/lab/internal/liveness"
	"quorumlab/lab/internal/options"
	"quorumlab/linearizability"
)

// checkRules say how a run is checked.
type checkRules struct {
	unchecked bool // see Measure

	checker           linearizability.Checker
	requiresPorcupine bool // the user has asked for it, so no run may save its time
	ordersLeases      bool // see mqjudge.Case

	mayWrapMachine bool // no Invariants of the user depend on the type of the state machine
	neverRejected  bool // the commands give a server no reason to refuse them, as those of a bounded buffer do
	trustsServers  bool // their messages are known to end
	callLimit      int  // of the servers' handlers; zero means that it follows from the length

	mustRespond   bool           // to all requests, or to all messages of a queue; a script says itself which it expects
	checksServers bool           // once the faults are over, each has to catch up, and the members can change
	mayBeSlow     bool           // see plan_slowness.go
	liveness      liveness.Rules // when and how service is required
}

// chooseChecks decides how the run is checked.
func (d *draft) chooseChecks() {
	d.chooseChecker()
	d.mayWrapMachine = hasBuiltInMachine(d.Workload)
	d.neverRejected = d.mayWrapMachine || hasBuiltInClient(d.Workload)
	d.trustsServers = d.protocol.isBuiltIn()
	if d.Config != nil {
		d.callLimit = maxCalls
	}
	d.mustRespond = d.purpose != forScript
	d.checksServers = !d.legacy.dueSkipsCatchUp || d.Due == 0
	d.resolveSlowness()
	d.chooseLiveness()
}

// porcupineInterval is the distance between the seeds of a swarm that Porcupine checks, from seed 1 on.
// Their many unknown outcomes can make the search take longer than the run.
const porcupineInterval = 25

func (d *draft) chooseChecker() {
	fallback := linearizability.CheckerBoth
	if d.hasOnlyDrawnFaults() && d.seed%porcupineInterval != 1 {
		fallback = linearizability.CheckerFast
	}
	chosen := d.written.chosenChecker
	d.checker = cmp.Or(chosen, fallback)
	d.requiresPorcupine = chosen != "" && chosen != linearizability.CheckerFast
	d.ordersLeases = !d.isSwarm || d.written.needsLeases || d.checker != linearizability.CheckerFast
}

func (d *draft) hasOnlyDrawnFaults() bool { return d.isSwarm && len(d.listedFaults) == 0 }

// chooseLiveness decides when service is required. In a study, an outage while a server is away is a measurement.
func (d *draft) chooseLiveness() {
	measures := d.purpose == forStudy
	d.liveness = liveness.Rules{
		TrustsSchedule: d.replaysOldOutage() || d.isSwarm && d.listedFaults == nil,
		ForbidsRefusal: d.neverRejected && !measures && d.protocol.Programs == nil,
		NeedsLateCalls: !measures,
	}
	switch {
	case measures, d.Due > 0:
		d.liveness.WhileFaulty = liveness.NoPeriod
	case d.isSwarm: // it promises nothing until it heals a quorum
		d.liveness.WhileFaulty = liveness.PeriodsUnlessDue
	default:
		d.liveness.WhileFaulty = liveness.EachPeriod
	}
}

// furtherChecks say which checks may continue a run that has passed, or make another one.
type furtherChecks struct {
	mayAddClients  bool // for the final reads, and to ask each server; a replay has all its clients
	mayLengthen    bool // a longer run may end the endless faults
	checksRecovery bool // a longer run shows that the service recovers, if this one is too short for that
	checksStall    bool // a run that may only be slow goes on without load
	isOwnControl   bool // a service that Raft can't replicate must work again if it has worked before
}

// chooseFurtherChecks leaves out those that would cost too much: in a swarm, in a study, and for programs.
func (d *draft) chooseFurtherChecks() {
	measures := d.purpose == forStudy
	d.mayAddClients = !d.replayed
	d.mayLengthen = !measures && !d.replayed && !d.hasPrograms && !d.interactive
	d.checksRecovery = d.mayLengthen && (!d.isSwarm || d.Workload.Driver == nil)
	d.checksStall = !measures && d.protocol.Programs == nil
	d.isOwnControl = d.runsOn == ""
}

// evidenceRules say what a pass has to show.
type evidenceRules struct {
	// spotChecks means that the run is one of many random ones, and need not show everything. Only the listed faults
	// must have an effect, and only keys that were never read get a final read.
	spotChecks    bool
	comparesSeeds bool // a fault that Faults returns for every seed counts as listed
	wantsChange   bool // one of Changes has to succeed
	wantsTransfer bool // one of Transfers has to succeed
	wantsCalls    bool // each of the clients' Calls has to be made
	wantsEffects  bool // an expectation has to be about the effects of handlers
	standsAlone   bool // no other seed can put an expectation to the test
}

func (d *draft) chooseEvidence() {
	d.evidenceRules = evidenceRules{
		spotChecks:    d.isSwarm,
		comparesSeeds: !d.varied,
		wantsChange:   d.isChosen("changes"),
		wantsTransfer: d.isChosen("transfers"),
		wantsCalls:    !d.replayed && !d.isSwarm,
		wantsEffects:  d.purpose == forTest,
		standsAlone:   d.purpose == forRun && !d.replayed,
	}
}

// isChosen reports whether the user has chosen a value that a swarm would draw.
func (d *draft) isChosen(field string) bool { return !d.isSwarm || d.fixedFields[field] != "" }

// service says what the servers need, and how the clients behave.
func (p *plan) service() liveness.Service {
	return liveness.Service{
		Servers:        p.Servers,
		Spares:         p.Spares,
		Needed:         p.neededOf(p.Servers),
		NeedsUnknown:   p.protocol.Programs != nil || p.protocol.Scenario != "",
		IsPrograms:     p.protocol.Programs != nil,
		ForgetsAtCrash: p.protocol.Promises().NoDisk,
		OwnClients:     p.Workload.Driver != nil,
		HasFinalReads:  p.readsAtEnd,
	}
}

// neededOf returns how many of some members must be healthy for the protocol to serve.
func (p *plan) neededOf(members int) int {
	quorum := max(options.Quorums(p.Settings, members))
	return max(quorum, members-p.protocol.Promises().MostDown(members))
}
