package lab

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"quorumlab/mq"
	"quorumlab/sim"
)

const (
	defaultName     = "scenario"
	defaultServers  = 3
	defaultDuration = 12 * time.Second
	// With fewer keys, an outage leaves so many operations with unknown outcomes on each key that
	// Porcupine exceeds its search budget.
	defaultKeys = 16
)

// WithDefaults returns a copy of the scenario with the defaults filled in: three servers in one
// data centre, five clients of a key-value store, no faults, and a duration of 12 seconds. Runs
// apply these defaults anyway, but the copy has a non-nil Faults field, so [Test] does not generate
// random faults for it. A scenario with Vary is returned unchanged.
func (s Scenario) WithDefaults() Scenario {
	if s.Vary != nil {
		return s
	}
	s = s.asWritten()
	if s.Faults == nil {
		s.Faults = always(nil)
	}
	return s.showingEdits(true)
}

// fillDefaults assigns a default value to each required field that is unset.
func (d *draft) fillDefaults() {
	d.Servers = cmp.Or(d.Servers, defaultServers)
	if d.Faults == nil {
		d.Faults = always(nil)
	}
	switch {
	case d.purpose == forScript:
		d.fillScriptDefaults()
	case d.legacy.oldFieldDefaults:
		d.fillOldDefaults()
	default:
		if !hasTimes(d.World) && !d.choseTimes() {
			d.World.Network.Latency = localNetwork().Network.Latency
			d.World.Disk.Sync = localNetwork().Disk.Sync
		}
		d.fillLoad(defaultKeys)
	}
}

func (d *draft) fillLoad(keys int) {
	if isEmptyWorkload(d.Workload) {
		d.Workload = KeyValueWorkload(keys, false)
	}
	if d.Clients == nil {
		d.Clients = mixedClients()
	}
	d.Duration = cmp.Or(d.Duration, defaultDuration)
}

// fillScriptDefaults sets the defaults for a script, using constant latencies that are easy to
// follow. A script needs no clients or duration, because it issues its own requests and ends after
// its last step.
func (d *draft) fillScriptDefaults() {
	if d.Workload.Machine == nil {
		d.Workload = KeyValueWorkload(1, false)
	}
	if d.World.Network.Latency == (sim.Distribution{}) && d.World.Disk.Sync == (sim.Distribution{}) && !d.choseTimes() {
		d.World.Network.Latency = sim.Constant(time.Millisecond)
		d.World.Disk.Sync = sim.Constant(time.Millisecond)
	}
	d.World.Seed = d.seed
	d.World.RestartAfter = cmp.Or(d.World.RestartAfter, restartAfter)
}

// hasTimes reports whether w specifies any latency, sync time, CPU cost or regional round-trip
// time. If it does, the unspecified delays are zero rather than defaults.
func hasTimes(w sim.Config) bool {
	var none sim.Distribution
	return w.Network.Latency != none || w.Disk.Sync != none || w.CPU != sim.CPU{} || len(w.Network.Regions.RoundTrips) > 0
}

// choseTimes reports whether the network, disk and CPU delays come from a randomly generated
// configuration or an explicit setting, in which case a zero delay is intentional.
func (d *draft) choseTimes() bool {
	return d.isSwarm && !d.hasPrograms || slices.ContainsFunc(d.set, func(applied string) bool {
		name, _, _ := strings.Cut(applied, "=")
		return name == "latency" || name == "sync" || name == "cpu"
	})
}

// localNetwork returns the simulator configuration of the built-in scenarios: a data centre in
// which messages and disk syncs take about a millisecond each.
func localNetwork() sim.Config {
	return sim.Config{
		Network: sim.Network{Latency: sim.LogNormal(time.Millisecond, 0.3)},
		Disk:    sim.DiskTiming{Sync: sim.LogNormal(time.Millisecond, 0.5)},
	}
}

// isEmptyWorkload reports whether w has no client, driver or state machine.
func isEmptyWorkload(w Workload) bool { return w.Client == nil && w.Driver == nil && w.Machine == nil }

// removeLoad removes all clients and background requests, so that a script is the only source of
// requests.
func (d *draft) removeLoad() {
	d.Clients = nil
	d.Roam = false
	d.Transfers = 0
	d.Changes = Changes{}
	d.Due = 0
	d.slowWorkLasts = false
	if !d.replicatesQueue() {
		d.Workload.Driver = nil
	}
	d.unusedFields = d.unusedBy(d.protocol)
}

// replicatesQueue reports whether the workload's state machine is an mq.Machine.
func (p *plan) replicatesQueue() bool {
	if p.Workload.Machine == nil {
		return false
	}
	_, is := p.Workload.Machine().(*mq.Machine)
	return is
}

// mixedClients returns the default clients: four closed-loop clients, which wait for each response,
// and one open-loop client, which sends 50 requests per second on average.
func mixedClients() []Load {
	closed := Load{Sessions: 1, Think: defaultThinkTime}
	return []Load{closed, closed, closed, closed, {Rate: 50}}
}
