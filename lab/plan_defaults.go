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
	// With fewer keys, an outage leaves so many unknown outcomes on each that Porcupine gives up.
	defaultKeys = 16
)

// WithDefaults returns the scenario with the defaults in its fields: three servers in a data centre, five
// clients of a key-value store, no faults, and 12 seconds. Every run has these defaults anyway. But the
// result has Faults, so [Test] draws no swarm for it.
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

// fillDefaults gives a value to each field that a run needs.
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

// fillScriptDefaults chooses times that a reader can follow. A script has no load, and ends with its last line.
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

// hasTimes reports whether a world says how long something takes. Whatever it leaves out then takes no time.
func hasTimes(w sim.Config) bool {
	var none sim.Distribution
	return w.Network.Latency != none || w.Disk.Sync != none || w.CPU != sim.CPU{} || len(w.Network.Regions.RoundTrips) > 0
}

// choseTimes reports whether a swarm or an applied setting has chosen the world's times. Zero is then meant.
func (d *draft) choseTimes() bool {
	return d.isSwarm && !d.hasPrograms || slices.ContainsFunc(d.set, func(applied string) bool {
		name, _, _ := strings.Cut(applied, "=")
		return name == "latency" || name == "sync" || name == "cpu"
	})
}

// localNetwork is the world of the catalogue: a data centre in which a message
// takes about a millisecond and a disk sync about as long.
func localNetwork() sim.Config {
	return sim.Config{
		Network: sim.Network{Latency: sim.LogNormal(time.Millisecond, 0.3)},
		Disk:    sim.DiskTiming{Sync: sim.LogNormal(time.Millisecond, 0.5)},
	}
}

// isEmptyWorkload reports whether there is no workload.
func isEmptyWorkload(w Workload) bool { return w.Client == nil && w.Driver == nil && w.Machine == nil }

// removeLoad removes everything that would send requests beside those of a script.
func (d *draft) removeLoad() {
	d.Clients = nil
	d.Roam = false
	d.Transfers = 0
	d.Changes = Changes{}
	d.Due = 0
	d.firstLeader = 0
	d.slowWorkLasts = false
	if !d.replicatesQueue() {
		d.Workload.Driver = nil
	}
	d.unusedFields = d.unusedBy(d.protocol)
}

// replicatesQueue reports whether the state machine is that of package mq.
func (p *plan) replicatesQueue() bool {
	if p.Workload.Machine == nil {
		return false
	}
	_, is := p.Workload.Machine().(*mq.Machine)
	return is
}

// mixedClients returns four closed-loop clients, which wait for each answer, and one open-loop
// client, which sends requests at a constant rate.
func mixedClients() []Load {
	closed := Load{Sessions: 1, Think: defaultThinkTime}
	return []Load{closed, closed, closed, closed, {Rate: 50}}
}
