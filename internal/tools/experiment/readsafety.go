package experiment

import (
	"errors"
	"fmt"
	randv2 "math/rand/v2"
	"strconv"
	"strings"
	"time"

	"quorumlab/lab"

	"quorumlab/linearizability"
	"quorumlab/sim"
)

const readSafetyStory = `A leader is partitioned from the other servers, but one client can still reach it. The leader does not yet know that it
has been replaced. Can it safely serve reads?

- index: the leader first confirms its leadership with a majority (ReadIndex). It cannot reach a majority, so it serves
  no reads, regardless of its clock.
- lease: after hearing from a majority, the leader serves reads for one election timeout divided by the clock drift
  bound of 1.1. No other leader can be elected during this time.
- lease-beyond-bound: the leader's clock runs at a tenth of the normal speed, so its lease lasts ten times as long as it
  should. Meanwhile, other clients write through the new leader, and the old leader returns stale values.

Each trial is a run of a few seconds, whose client history is checked for linearizability.

Exercise: what does your own system assume about clocks, and what verifies that assumption?`

var readSafety = Experiment{
	Name:   "read-safety",
	Title:  "stale reads from a partitioned leader (runs)",
	Source: "Ongaro, Consensus: Bridging Theory and Practice, Stanford 2014, §6.4",
	Story:  readSafetyStory,
	Trials: 20,
	Cases:  []string{"raft/index", "raft/lease", "raft/lease-beyond-bound", "paxos/index", "paxos/lease", "paxos/lease-beyond-bound"},
	Family: "PROTOCOL/lease,drift=R, where R is the leader's clock drift, from -0.95 (slow) to 1 (fast), such as -0.05",
	parse:  parseReadSafety,
}

// readCase is one case of the read-safety experiment: a protocol, a read mode and the leader's
// clock drift.
type readCase struct {
	protocol lab.Protocol
	reads    lab.Reads
	drift    float64 // drift of the leader's clock while it is partitioned
	slow     bool    // whether the drift is so large that at least one run must have a stale read
}

func parseReadSafety(name string) (c Case, err error) {
	name, settings, err := cutSettings(name, []string{"drift="}, map[string]string{"drift": "0"})
	if err != nil {
		return c, err
	}
	which, how, _ := strings.Cut(name, "/")
	r := readCase{reads: lab.ReadLease}
	if r.protocol, err = lab.ProtocolByName(which); err != nil {
		return c, err
	}
	r.drift, err = strconv.ParseFloat(settings["drift"], 64)
	if err != nil || !(r.drift >= -0.95 && r.drift <= 1) || r.drift != 0 && how != "lease" {
		return c, fmt.Errorf("drift: invalid value %q; drift applies only to lease, and must be from -0.95 to 1", settings["drift"])
	}
	switch how {
	case "index":
		r.reads, r.drift = lab.ReadQuorum, -0.9
	case "lease":
	case "lease-beyond-bound":
		r.drift, r.slow = -0.9, true
	default:
		return c, errors.New("unknown name")
	}
	if r.exceedsDriftBound() {
		r.protocol.Invariants = nil // the invariants would report the second leader before any client saw a stale read
	}
	c.limit, c.width = 1000, 2
	c.measure, c.rows = r.measure, r.rows
	return c, nil
}

// exceedsDriftBound reports whether the leader's clock is too slow for lease reads to be safe. The
// other servers may elect a new leader one election timeout after they last heard from the old
// leader, and the lease is shorter than that timeout only by the drift bound.
func (r readCase) exceedsDriftBound() bool { return r.reads == lab.ReadLease && 1/(1+r.drift) > 1.1 }

func (r readCase) scenario() lab.Scenario {
	return lab.Scenario{
		Servers:  3,
		World:    sim.Config{Network: sim.Network{Latency: sim.Uniform(500*time.Microsecond, time.Millisecond)}, Disk: sim.DiskTiming{Sync: sim.Constant(0)}},
		Workload: lab.KeyValueWorkload(1, false),
		Clients:  []lab.Load{{Sessions: 1}, {Sessions: 1}, {Sessions: 1}, {Rate: 200}},
		Settings: lab.Settings{Reads: r.reads},
		Duration: 3500 * time.Millisecond,
		Settle:   time.Second,
		Faults: func(*randv2.Rand, int) sim.Schedule {
			span := sim.Between(time.Second, 2*time.Second)
			// Client C4 stays on the old leader's side of the partition.
			faults := sim.Schedule{sim.Partition{Span: span, Side: sim.Leader + "+C4", Other: "all+C1+C2+C3"}}
			if r.drift != 0 {
				faults = append(faults, sim.ClockDrift{Span: span, Target: sim.Leader, Rate: r.drift})
			}
			return faults
		},
	}
}

// measure runs one trial, and records whether any read was stale and how many leaders were elected.
func (r readCase) measure(seed uint64, values []float64) error {
	result := lab.Run(r.scenario().WithChecker(linearizability.CheckerFast), r.protocol, seed)
	values[0] = number(result.Report.Verdict == linearizability.VerdictViolation)
	values[1] = float64(len(result.Leaders))
	switch {
	case result.Verdict == linearizability.VerdictUnknown:
		return errors.New("the checker timed out")
	case result.Verdict == linearizability.VerdictViolation && values[0] == 0:
		return errors.New(result.Violation)
	}
	return nil
}

func (r readCase) rows(sample Sample) []Row {
	stale := sum(sample.Column(0))
	leaders := measured("leaders per run", sample.Mean(1))
	switch {
	case r.slow:
		return []Row{atLeast("runs with a stale read, at least", stale, 1), leaders}
	case r.exceedsDriftBound(): // a stale read is possible, but depends on timing
		return []Row{measured("runs with a stale read", stale), leaders}
	}
	return []Row{exactRow("runs with a stale read", stale, 0), leaders}
}
