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

// Resource limits for runs whose faults or configuration come from a file, a link or --set.
// Scenarios written in Go are not limited. Most oversized runs are rejected before they start, but
// the amount of work also depends on the protocol, so the rest are stopped when they reach a limit.
const (
	maxRunDuration = 3 * time.Hour
	maxArrivals    = 2_000_000 // open-loop operations; leadership transfers are limited to a tenth of this
	maxSessions    = 10_000
	maxEvents      = 40_000_000
	maxRecorded    = 5_000_000 // events recorded by a Tape, which keeps them in memory
	maxPending     = 2_000_000 // events pending at the same time
	maxBoots       = 20_000
)

// errTooLarge ends a run that exceeds a resource limit. The run has no verdict.
var errTooLarge = errors.New("the run is too large")

// validate returns an error if the run is invalid or would exceed the resource limits.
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

// validateSigns returns an error if a count or duration in the scenario is negative.
func (s *Scenario) validateSigns() error {
	for _, field := range []string{"Servers", "Spares", "Duration", "Settle", "Timeout", "Due", "Transfers", "DiagramFrom"} {
		if value := reflect.ValueOf(s).Elem().FieldByName(field); value.Int() < 0 {
			return fmt.Errorf("%s: %v is negative; want a positive value, or 0 for the default", strings.ToLower(field), value)
		}
	}
	return nil
}

// validateLimits returns an error if the run would exceed the resource limits. The faults must
// already be valid.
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
		return fmt.Errorf("clients: %d sessions exceed the limit of %d", sessions, maxSessions)
	case rate*seconds > maxArrivals:
		return fmt.Errorf("clients: a rate of %g for %v exceeds the limit of %d operations; use a lower rate or a shorter run",
			rate, p.Duration, maxArrivals)
	case p.Transfers > 0 && int(p.Duration/p.Transfers) > maxArrivals/10: // each transfer request is sent to every server
		return fmt.Errorf("transfers: an interval of %v is too short; want at least %v for a run of %v",
			p.Transfers, p.Duration/(maxArrivals/10), p.Duration)
	}
	return nil
}

// validateService returns an error if the scenario's clients are incompatible with the protocol. It
// is more permissive than Suits, because users may rename their copies of a scenario or protocol.
func (d *draft) validateService() error {
	p := d.protocol
	builtIn, isBuiltIn := d.written.builtInValues()
	isOtherScenario := p.isBuiltIn() && isBuiltIn && builtIn.name != p.Scenario
	switch {
	case cmp.Or(p.original, &p).Name == d.runsOn || p.Programs != nil:
	case p.Scenario != "" && (isOtherScenario || p.Server == nil && !d.driverCreatesServers()):
		return names.Errorf("protocol", "%s requires special clients; use the %s scenario, or choose another protocol", p.Name, p.Scenario)
	case p.isBuiltIn() && d.runsOn != "" && d.driverCreatesServers():
		return names.Errorf("protocol", "the scenario provides its own servers; run it with %s, not %s", d.runsOn, p.Name)
	}
	return nil
}
