package lab

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/sim"
)

// The limits of a run whose faults or configuration come from a file, a link or --set. Scenarios in Go
// have none. Most runs beyond them are refused before they begin. How much a cluster has to do depends
// on the protocol too, so the others end when they have become too large.
const (
	maxRunDuration = 3 * time.Hour
	maxArrivals    = 2_000_000 // operations that don't wait for answers, and requests for transfers
	maxSessions    = 10_000
	maxEvents      = 40_000_000
	maxRecorded    = 5_000_000 // events of a Tape, which stay in memory
	maxPending     = 2_000_000 // events at once
	maxBoots       = 20_000
)

// errTooLarge ends a run without a verdict.
var errTooLarge = errors.New("the run is too large")

// validate returns an error if a run is invalid, or beyond the limits.
func (d *draft) validate() error {
	if d.invalid != nil {
		return d.invalid
	}
	if err := errors.Join(d.World.Validate(), d.validateFaults(), d.validateMessaging(), d.validateCrashPoints()); err != nil {
		return err
	}
	for i, load := range d.Clients {
		if !(load.Rate >= 0) || load.Sessions < 0 || load.Think < 0 {
			return fmt.Errorf("clients: client %d: %w", i+1, validateLoad(load))
		}
	}
	if err := d.validateWriteQuorum(d.schedule); err != nil || !d.limited {
		return err
	}
	return d.validateLimits(d.schedule)
}

// validateSigns returns an error for a negative number or time.
func (s *Scenario) validateSigns() error {
	for _, field := range []string{"Servers", "Spares", "Duration", "Settle", "Timeout", "Due", "Transfers"} {
		if value := reflect.ValueOf(s).Elem().FieldByName(field); value.Int() < 0 {
			return fmt.Errorf("%s: %v is negative; want a positive value, or 0 for the default", strings.ToLower(field), value)
		}
	}
	return nil
}

// validateLimits returns an error if a run with valid faults is beyond the limits.
func (p *plan) validateLimits(faults sim.Schedule) error {
	if err := faults.ValidateLimits(min(p.length(), maxRunDuration)); err != nil {
		return err
	}
	if p.Duration > maxRunDuration {
		return fmt.Errorf("faults: the run would last %v; want faults that end within %v", p.Duration, maxRunDuration)
	}
	rate, sessions := 0.0, 0
	for _, load := range p.Clients {
		if sessions += load.Sessions; load.Sessions == 0 {
			rate += load.Rate
		}
	}
	switch seconds := p.Duration.Seconds(); {
	case sessions > maxSessions:
		return fmt.Errorf("clients: %d sessions are more than %d", sessions, maxSessions)
	case rate*seconds > maxArrivals:
		return fmt.Errorf("clients: a rate of %g for %v makes more than %d operations; want a lower rate or a shorter run", rate, p.Duration, maxArrivals)
	case p.Transfers > 0 && int(p.Duration/p.Transfers) > maxArrivals/10: // each goes to all servers
		return fmt.Errorf("transfers: every %v is too often; want at least %v in a run of %v", p.Transfers, p.Duration/(maxArrivals/10), p.Duration)
	}
	return nil
}

// validateService returns an error if the clients of the scenario can't talk to the protocol. It allows more than
// Suits does, because users may rename their copies of both.
func (d *draft) validateService() error {
	p := d.protocol
	builtIn, isBuiltIn := d.written.builtInValues()
	isOtherScenario := p.isBuiltIn() && isBuiltIn && builtIn.name != p.Scenario
	switch {
	case cmp.Or(p.original, &p).Name == d.runsOn || p.Programs != nil:
	case p.Scenario != "" && (isOtherScenario || p.Server == nil && !d.driverCreatesServers()):
		return names.Errorf("protocol", "%s needs its own clients; use the scenario %s, or another protocol", p.Name, p.Scenario)
	case p.isBuiltIn() && d.runsOn != "" && d.driverCreatesServers():
		return names.Errorf("protocol", "the scenario has its own servers; run it on %s, not on %s", d.runsOn, p.Name)
	}
	return nil
}
