package lab

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"quorumlab/lab/internal/expect"
	"quorumlab/lab/internal/peek"
	"quorumlab/lab/internal/revealed"
	"quorumlab/lab/internal/starvation"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/sim"
)

// simulation is one run: a cluster, its clients, its faults, and what watches them.
type simulation struct {
	plan        *plan
	world       *sim.World
	planned     sim.Schedule // the faults without a branch
	faults      sim.Schedule // those that happen
	branched    bool
	draws       uint64 // seed of what clients do; a branch changes it
	driver      driver
	recorder    *recorder
	leaders     leaderLog
	victims     victimLog
	invariants  Invariants          // nil if there are none
	revealed    *revealed.Checker   // nil where servers may forget
	starvation  *starvation.Checker // nil if progress is not checked
	seen        *expect.Recorder    // nil unless an expectation needs it
	headStart   *headStart          // nil unless the first leader is chosen
	probe       membershipProbe
	midway      progress
	fresh       string // the state of a machine that has applied nothing, if it is known
	calls       callLimit
	clientCalls int
	mostEvents  uint64 // if the scenario is limited
	guard       *guard // or nil
	programs    Programs
	requests    requestLog
	readsAtEnd  bool         // the run goes on with the final reads
	reader      *finalReader // nil until the clients are done
	endedCalm   bool         // see untilCalm

	leg      time.Duration // when to ask whether the run is over
	overtime time.Duration // that consumers may need beyond the length of the plan
	closing  time.Duration // when it ends at the latest, once the clients are done
}

// restartAfter is the downtime of a server whose process ended itself.
const restartAfter = 500 * time.Millisecond

// addServers boots the members and the spare servers.
func (e *simulation) addServers() {
	p := e.plan.protocol
	if service, ok := e.pluggedIn().(workload.Service); ok {
		p = p.withService(service)
	}
	p = e.startPrograms(p)
	servers, members := e.plan.machines()
	if p.Server == nil {
		panic(fmt.Sprintf("lab: the protocol %q has no Server", p.Name))
	}
	server := e.withChannels(p, members, e.checkInside(p, e.withMovements(e.plan.Workload.Machine)))
	server = withRaftRules(e.invariants, server, len(members), len(servers), e.plan.Workload)
	for range servers {
		e.world.AddServer(e.headStart.server(server))
	}
}

// addClients boots the driver's clients, and those that move the leadership, change the members or probe a queue.
func (e *simulation) addClients() {
	s := e.plan
	servers, members := s.machines()
	for i, load := range s.Clients {
		client := e.withPrograms(e.driver.Client(i+1, load))
		id := e.world.AddClient(e.headStart.client(client, s.Settings))
		if isProbeLoad(load) {
			e.world.Colocate(id, workload.ClientID(1))
		}
	}
	if a, ok := e.pluggedIn().(workload.Auditor); ok {
		e.world.AddClient(a.Auditor)
	}
	if s.Transfers > 0 {
		until := s.Duration
		if s.TransfersUntil > 0 {
			until = s.TransfersUntil
		}
		e.world.AddClient(func(env node.Env) node.Handler {
			return &transferClient{env: env, servers: servers, every: s.Transfers, until: until, now: e.world.Now, log: &e.requests}
		})
	}
	if s.Changes.Every > 0 {
		e.world.AddClient(e.reconfigurer(servers, members))
	}
	if s.queueProbes != nil {
		prober := &queueProber{now: e.world.Now, servers: servers, moments: s.queueProbes}
		e.world.Colocate(e.world.AddClient(prober.boot), workload.ClientID(1))
	}
}

// watch is called after each call of a machine's handler. An error ends the run.
func (e *simulation) watch(id node.ID, h node.Handler) error {
	if err := e.guard.called(); err != nil {
		return err
	}
	if e.plan.limited {
		if err := e.checkSize(); err != nil {
			return err
		}
	}
	if int(id) > e.plan.Servers+e.plan.Spares {
		e.clientCalls++
		if _, usual := h.(*client); !usual && e.starvation != nil {
			e.starvation.ExpectRequests()
		}
		return nil
	}
	e.leaders.afterCall(e.world.Now(), id, h)
	if e.seen != nil {
		e.seen.AfterCall(id, h)
	}
	if e.revealed != nil {
		e.revealed.AfterCall(id, h)
	}
	if e.starvation != nil {
		e.starvation.AfterCall()
	}
	e.noteProgress()
	if err := e.calls.count(e.world.Now()); err != nil {
		return e.blameLoad(err)
	}
	if e.calls.total == e.plan.giveUpAfter {
		return errGivenUp
	}
	if e.invariants == nil {
		return nil
	}
	return e.invariants.Check(id, h)
}

// foundViolation reports whether a check that does not stop the run has found a violation.
func (e *simulation) foundViolation() bool {
	return e.revealed != nil && e.revealed.Broken != nil || e.starvation != nil && e.starvation.Broken != nil || e.world.Panicked() != nil
}

// result describes a run that has ended. It has no verdict yet.
func (e *simulation) result() *Result {
	_, ownServers := e.pluggedIn().(workload.Service)
	ran := *e.plan
	ran.readsAtEnd = e.readsAtEnd
	choices, corrected := e.world.Choices()
	return &Result{
		Scenario:        e.plan.scenario,
		Protocol:        e.plan.protocol,
		Seed:            e.plan.seed,
		Fingerprint:     e.world.Fingerprint(),
		Length:          e.world.Now(),
		Operations:      e.recorder.operations,
		Leaders:         e.leaders.changes,
		Faults:          e.world.Aimed(e.faults),
		Stats:           e.world.Stats(),
		Marks:           e.world.Marks(),
		States:          e.states(),
		membershipStuck: e.membershipStuck(),
		behind:          e.notCaughtUp(),
		logs:            e.programsLogs(),
		reporter:        e.reporter(),
		victims:         e.victims.all,
		choices:         choices,
		correctedRoles:  corrected,
		hasTerms:        e.hasTerms(),
		hits:            e.world.Hits(slices.Concat(e.plan.protocol.Messages, e.plan.protocol.rareMessages)...),
		periods:         e.world.Periods(),
		commands:        e.recorder.commands,
		ownServers:      ownServers,
		endedCalm:       e.endedCalm,
		serverCalls:     e.calls.total,
		requests:        e.requests,
		plan:            ran,
	}
}

// states describes each server at the end of a run.
func (e *simulation) states() []string {
	if p := e.reporter(); p != nil {
		return p.States()
	}
	var all []string
	for i := range e.plan.Servers + e.plan.Spares {
		id := node.ID(i + 1)
		state := "down"
		if h := e.world.Handler(id); h != nil {
			state = peek.State(h)
		} else if e.programs != nil {
			state = e.programs.Down(id)
		}
		all = append(all, e.plan.protocol.hosts().Of(id)+": "+state)
	}
	return all
}

// unfinished returns the result of a run that was stopped without a verdict.
func (e *simulation) unfinished(why error) *Result {
	if errors.Is(why, errGivenUp) {
		return &Result{Protocol: e.plan.protocol, Stats: e.world.Stats(), Verdict: linearizability.VerdictUnknown, Err: why}
	}
	e.recorder.close()
	r := e.result()
	r.Verdict = linearizability.VerdictUnknown
	r.Err = errors.Unwrap(why) // without the machine that was running
	return r
}

// recordNoticed records the first violation of the checks that let the run go on.
func (e *simulation) recordNoticed(r *Result) {
	switch panicked := e.world.Panicked(); {
	case r.Violation != "":
	case e.revealed != nil && e.revealed.Broken != nil:
		r.noticedAt = e.revealed.At
		r.violate(classOf(e.revealed.Broken), e.revealed.Broken.Error())
	case panicked != nil:
		r.stack = panicked.Stack
		r.noticedAt = panicked.At
		r.violate(Class{Judge: Outside, Invariant: NoPanic}, panicked.Error())
	case e.starvation != nil && e.starvation.Broken != nil:
		r.noticedAt = e.starvation.At
		r.violate(Class{Judge: Live, Invariant: e.starvation.Broken.Invariant}, e.starvation.Broken.Error())
	}
}
