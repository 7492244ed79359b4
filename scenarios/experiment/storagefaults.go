package experiment

import (
	"errors"
	"fmt"
	randv2 "math/rand/v2"
	"strings"
	"time"

	"quorumlab/lab"

	"quorumlab/linearizability"
	"quorumlab/sim"
)

const storageStory = `Disks can do worse than lose data that was not synced. In each trial, all three servers crash and restart, so that they depend on their disks:

- bit-rot: bits of durable data flip on one of them. It must not discard the intact entries after the damage, because other servers may count on them. The server takes no part in
  elections until the others have restored what it lost.
- failed-sync: disk syncs of one server fail, and the operating system forgets the data. A second sync would succeed without writing them, so the server exits instead.
- torn-write: the crash may leave the last write incomplete. It was never acknowledged, so the server may drop it.

No acknowledged write may be lost, and the service has to recover. Planted bugs show the effect of wrong rules: see quorumlab bugs.

Think about it: a log has a bad record in the middle. From the disk alone, how do you distinguish a torn write from bit rot?`

var storageFaults = Experiment{
	Name:   "storage-faults",
	Title:  "acknowledged writes after disk damage (runs)",
	Source: "Alagappan et al., Protocol-Aware Recovery for Consensus-Based Storage, FAST 2018; Rebello et al., Can Applications Recover from fsync Failures?, ATC 2020",
	Story:  storageStory,
	Trials: 20,
	Cases:  []string{"raft/bit-rot", "paxos/bit-rot", "raft/failed-sync", "paxos/failed-sync", "raft/torn-write", "paxos/torn-write"},
	parse:  parseStorage,
}

func parseStorage(name string) (c Case, err error) {
	which, how, _ := strings.Cut(name, "/")
	p, err := lab.ProtocolByName(which)
	if err != nil {
		return c, err
	}
	var diskFaults sim.Schedule
	switch how {
	case "bit-rot":
		diskFaults = sim.Schedule{sim.BitRot{Instant: sim.At(1550 * time.Millisecond), Target: sim.AnyOne, Settled: true}}
	case "failed-sync":
		diskFaults = sim.Schedule{sim.FailedSync{Span: sim.Between(time.Second, 1200*time.Millisecond), Target: sim.AnyOne}}
	case "torn-write":
	default:
		return c, errors.New("it is unknown")
	}
	s := crashOfAll(diskFaults)
	c.limit, c.width = 1000, 2
	c.measure = func(seed uint64, values []float64) error {
		r := lab.Run(s.WithChecker(linearizability.CheckerFast), p, seed)
		if r.Verdict == linearizability.VerdictUnknown {
			return fmt.Errorf("the checker ran out of time")
		}
		values[0] = number(r.Verdict == linearizability.VerdictViolation)
		switch how {
		case "bit-rot":
			values[1] = float64(r.Stats.DiskDamage)
		case "failed-sync":
			values[1] = float64(r.Stats.DiskErrors)
		default:
			values[1] = float64(r.Stats.UnsyncedBytesLost)
		}
		return nil
	}
	c.trace = func(seed uint64) (events []sim.Event, err error) {
		_, err = lab.Measure(s, p, seed, func(w *sim.World) {
			record(w, &events, sim.FaultBegan, sim.FaultEnded, sim.Crashed, sim.Exited, sim.Started, sim.Noted)
		})
		return events, err
	}
	what := map[string]string{"bit-rot": "places damaged", "failed-sync": "syncs that failed", "torn-write": "unsynced bytes lost"}[how]
	c.rows = func(sample Sample) []Row {
		return []Row{
			exactRow("runs that lose something, or do not come back", sum(sample.Column(0)), 0),
			atLeast(what+", at least", sum(sample.Column(1)), 1), // verify that the fault took effect
		}
	}
	return c, nil
}

// crashOfAll returns a scenario in which all servers crash simultaneously, in addition to the given
// disk faults.
func crashOfAll(diskFaults sim.Schedule) lab.Scenario {
	crash := sim.Crash{Span: sim.Between(1500*time.Millisecond, 1600*time.Millisecond), Target: sim.All}
	return lab.Scenario{
		Servers: 3,
		World: sim.Config{
			Network: sim.Network{Latency: sim.Uniform(500*time.Microsecond, time.Millisecond)},
			Disk:    sim.DiskTiming{Sync: sim.Exponential(time.Millisecond)},
		},
		Workload: lab.KeyValueWorkload(4, false),
		Clients:  []lab.Load{{Sessions: 4}},
		Duration: 6 * time.Second,
		Faults:   func(*randv2.Rand, int) sim.Schedule { return append(sim.Schedule{crash}, diskFaults...) },
	}
}
