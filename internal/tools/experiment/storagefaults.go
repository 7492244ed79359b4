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

const storageStory = `Losing unsynced data is not the only way in which a disk can fail. In each trial, all three servers crash and restart,
so they must recover from their disks:

- bit-rot: bits flip in one server's durable data. The server must not discard the intact entries that follow the
  corruption, because they may be committed. It stays out of elections until the other servers have restored the lost
  data.
- failed-sync: one server's disk syncs fail, and the operating system discards the data. A retry would succeed without
  writing the data, so the server exits instead.
- torn-write: the crash may leave the last write incomplete. That write was never acknowledged, so the server may
  discard it.

In every case, no acknowledged write may be lost, and the service must recover. To see what happens when these faults
are handled incorrectly, run the planted bugs with quorumlab bugs.

Exercise: a log contains an invalid record in the middle. Using only the disk's contents, how can you distinguish a torn
write from bit rot?`

var storageFaults = Experiment{
	Name:   "storage-faults",
	Title:  "durability of acknowledged writes under disk faults (runs)",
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
		return c, errors.New("unknown name")
	}
	s := crashOfAll(diskFaults)
	c.limit, c.width = 1000, 2
	c.measure = func(seed uint64, values []float64) error {
		r := lab.Run(s.WithChecker(linearizability.CheckerFast), p, seed)
		if r.Verdict == linearizability.VerdictUnknown {
			return fmt.Errorf("the checker timed out")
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
