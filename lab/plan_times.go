package lab

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/lab/internal/liveness"
	"quorumlab/lab/internal/options"
	"quorumlab/lab/internal/schedules"
)

const (
	// DefaultSettle and the named scenarios are written for a cluster that elects a leader in this time.
	plannedElection = 750 * time.Millisecond
	// maxStretch keeps the longest scenario within the limits of a run.
	maxStretch = 200
	// recoveryMargin is how long clients go on after service is due, to show that it has resumed.
	recoveryMargin = 2 * time.Second
)

// stretchTimes multiplies the times that the user has not set, if elections are slow.
func (d *draft) stretchTimes() {
	d.stretch = 1
	d.endsPromptly = d.isSwarm || d.legacy.fixedTimes
	d.Settle = cmp.Or(d.Settle, DefaultSettle)
	if origin, ok := d.written.builtInValues(); ok && !d.userDuration && !d.isSwarm {
		d.Duration += timeForServers(origin, d.Servers)
	}
	if d.legacy.fixedTimes && !d.stretchedInVersion1() {
		return
	}
	factor := min(1+d.electionTime()/plannedElection, maxStretch)
	if d.stretches {
		d.stretchNamed(factor)
	}
	switch {
	case d.legacy.fixedTimes:
		d.Settle *= d.stretch
	case d.isSwarm: // its configuration has the time
	case !d.overridden.settle:
		d.Settle *= factor
	}
}

// timeForServers returns how much longer a named scenario's faults take with more servers, as when each
// restarts in turn.
func timeForServers(origin builtInValues, servers int) time.Duration {
	if servers <= origin.servers || origin.faults == nil {
		return 0
	}
	lastChange := func(servers int) time.Duration { return schedules.LastChange(origin.faults(faultStream(0), servers)) }
	later := lastChange(servers) - lastChange(origin.servers)
	if later <= time.Second {
		return 0
	}
	return later.Round(time.Second)
}

// stretchNamed multiplies the length of a named scenario. If the user has set it, the faults have to fit.
func (d *draft) stretchNamed(factor time.Duration) {
	if d.userDuration {
		origin, _ := d.written.builtInValues()
		last := schedules.LastChange(origin.faults(faultStream(0), max(d.Servers, 1)))
		d.stretch = max(1, min(factor, d.Duration/cmp.Or(last, d.Duration)))
		return
	}
	d.stretch = factor
	d.Duration *= factor
}

// outlastUserFaults lengthens a Duration that the user has not set.
func (d *draft) outlastUserFaults() {
	if d.userFaults && !d.userDuration && !d.replayed && d.purpose != forScript {
		d.outlast(!d.expectsEndlessFaults())
	}
}

// expectsEndlessFaults reports whether such faults are a usual part of the runs, so that no run waits for them.
func (d *draft) expectsEndlessFaults() bool {
	switch {
	case d.isSwarm && d.Config != nil, d.hasPrograms:
		return true // only a quorum is healed
	case d.interactive:
		return !d.isSet(faultsName) // the user's clicks have no end
	}
	return false
}

// outlastExpectations lengthens a Duration that the user has not set, until each span has ended.
func (d *draft) outlastExpectations() {
	for _, x := range d.expectations {
		if !x.isTimed() {
			continue
		}
		d.calm = calm{} // or a swarm's run could end early
		start, end := x.span.Window()
		if !d.userDuration && !d.replayed {
			d.Duration = max(d.Duration, cmp.Or(end, start+recoveryMargin))
		}
	}
}

// outlast makes the run long enough to show that the service recovers from its faults. It waits
// for the beginning of an endless fault only if all is true.
func (d *draft) outlast(all bool) {
	faults := d.faultsOf(d.seed)
	from, ends := d.limits().AfterFaults(faults)
	if all && len(faults) > 0 {
		from = schedules.LastChange(faults) + d.Settle
	}
	if ends || all {
		d.Duration = max(d.Duration, max(from, d.Due)+recoveryMargin)
	}
}

// length is how long a run takes at most, except for servers that are still catching up. Clients that
// must finish their work get the time for it after the faults.
func (p *plan) length() time.Duration {
	end := p.Duration
	if p.Workload.Driver != nil && !p.endsPromptly {
		if due, judged := p.limits().DueBy(p.schedule); judged {
			end = max(end, due)
		}
	}
	return end + max(p.drain(), p.Workload.Drain)
}

// electionTime estimates how long it takes to notice that there is no leader, and to elect one.
func (p *plan) electionTime() time.Duration {
	timeout, _ := options.Timeouts(p.Settings)
	answer, _ := p.responseTimes()
	if answer > 2*timeout { // the first attempts time out
		return 2*timeout + 6*answer
	}
	return 2*timeout + 3*answer
}

// limits returns the times that the service has.
func (p *plan) limits() liveness.Limits {
	return liveness.Limits{
		Duration: p.Duration, Settle: p.Settle, Due: p.Due,
		Timeout: p.timeout(), Try: p.times.try, MayBeSlow: p.mayBeSlow,
	}
}

// recoveryFrom returns when service is due. If a fault never ends, the other servers may still have to serve.
func (p *plan) recoveryFrom() (from time.Duration, ends bool) {
	from, ends = p.limits().DueBy(p.schedule)
	if !ends {
		reached := slices.DeleteFunc(slices.Clone(p.schedule), schedules.BeginsAfter(p.length()))
		from = schedules.LastChange(reached) + p.Settle
	}
	return from, ends
}

// withTimeToRecover returns the plan of a run whose clients call after service is due. If they are
// too slow for that, or have only a list of calls, it adds a client.
func (p *plan) withTimeToRecover() *plan {
	from, _ := p.recoveryFrom()
	wait := timeToCall(p.Clients)
	switch {
	case wait < maxWaitForCall:
		if sessions, _ := totalLoad(p.Clients); sessions > 0 && p.Workload.Driver == nil {
			wait += max(0, p.timeout()-recoveryMargin/2) // a session calls again only when it has given up
		}
		return p.variant(p.schedule, max(p.Duration, from+wait))
	case p.Workload.Driver != nil:
		return p.variant(p.schedule, max(p.Duration, from+recoveryMargin))
	}
	from = max(from, p.Duration)
	var added Load
	for i := range expectedCalls {
		added.Calls = append(added.Calls, Call{At: from + recoveryMargin*time.Duration(i)/expectedCalls, Number: i + 1})
	}
	return p.variant(p.schedule, from+recoveryMargin, added)
}

// lengthenForPrograms gives a test of programs the time to recover at once. Their runs are too expensive to repeat.
func (d *draft) lengthenForPrograms() {
	if from, ends := d.recoveryFrom(); ends && d.hasPrograms && d.purpose == forTest && !d.replayed {
		wait := timeToCall(d.Clients)
		if sessions, rate := totalLoad(d.Clients); sessions == 0 && rate == 0 {
			wait = recoveryMargin
		}
		d.Duration = max(d.Duration, from+wait+max(d.timeout()-patience, 0))
	}
}

const (
	expectedCalls  = 20 // then no client calls in one of e^20 runs
	maxWaitForCall = 10 * time.Minute
)

// timeToCall returns how long it may take until some client calls.
func timeToCall(clients []Load) time.Duration {
	rate := 0.0
	for _, l := range clients {
		if l.Calls == nil {
			rate += l.Rate + float64(l.Sessions)/max(l.Think, time.Millisecond).Seconds()
		}
	}
	seconds := min(expectedCalls/rate, maxWaitForCall.Seconds())
	return max(recoveryMargin, time.Duration(seconds*float64(time.Second)))
}
