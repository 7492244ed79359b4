package story

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"quorumlab/lab"

	"quorumlab/linearizability"
	"quorumlab/sim"
)

var staleLease = Story{
	Name:    "stale-lease",
	Title:   "A leader with a slow clock serves stale reads",
	Watch:   `The values that the old leader returns to the client on its side of the partition, compared with the values that other clients have written in the meantime.`,
	Happens: `The leader and one client are partitioned from the other servers, which elect a new leader and accept writes. The old leader keeps serving reads until its lease expires. This is normally safe, because no other leader can be elected during the lease. However, if its clock runs at a tenth of the normal speed, the lease lasts ten times as long, and the client reads an old value after a newer write has been acknowledged. No ordering of the operations can explain this, so the linearizability checker reports a violation.`,
	Why:     `A lease guarantees that no other server becomes leader before a certain time, but each server measures that time with its own clock. In Quorumlab, clock rates may differ by a factor of up to 1.1 (ClockDriftBound), and only lease reads rely on this bound. ReadIndex does not depend on clocks: the leader first confirms its leadership with a majority, at the cost of a round trip.`,
	Read: []string{
		"Ongaro, Consensus: Bridging Theory and Practice, Stanford 2014, §6.4",
		"raft/reads.go and paxos/reads.go: the implementations; quorumlab experiment read-safety: how often stale reads occur",
	},
	Question: `A leader could give up its lease if it detected that its clock was wrong. How could it detect that?`,
	Runs:     []string{"stale-lease/raft/1?v=8&at=violation", "stale-lease-fixed/raft/1?v=8&at=end"},
	Acts: []Act{
		{Name: "Raft, lease, clock within the bound", Promise: "no stale read", play: playLease(lab.Raft, lab.ReadLease, false, false)},
		{Name: "Raft, lease, clock beyond the bound", Wrong: true, Promise: "the checker detects a stale read", play: playLease(lab.Raft, lab.ReadLease, true, true)},
		{Name: "Raft, ReadIndex, the same clock", Promise: "no stale read", play: playLease(lab.Raft, lab.ReadQuorum, true, false)},
		{Name: "Paxos, lease, clock within the bound", Promise: "no stale read", play: playLease(lab.Paxos, lab.ReadLease, false, false)},
		{Name: "Paxos, lease, clock beyond the bound", Wrong: true, Promise: "the checker detects a stale read", play: playLease(lab.Paxos, lab.ReadLease, true, true)},
	},
	Bugs: []string{"lease-ignores-drift"},
}

// leaseSeeds is the number of seeds to search for a stale read.
const leaseSeeds = 5

// playLease returns a demonstration that partitions the leader and searches multiple seeds for a
// stale read. If slow is set, the old leader's clock runs slowly. The stale argument specifies
// whether a stale read is expected.
func playLease(p lab.Protocol, reads lab.Reads, slow, stale bool) func(seed uint64) (Outcome, error) {
	return func(seed uint64) (o Outcome, err error) {
		s := cluster(3, lab.Settings{Reads: reads})
		p := p
		if stale {
			p.Invariants = nil // the invariants would report the second leader before any client saw a stale read
		}
		shown := builtinScenario("stale-lease") // this scenario's clock drift exceeds the bound
		s.Clients = shown.Clients
		s.Duration = shown.Duration
		s.Settle = shown.Settle
		s.Faults = shown.Faults
		if !slow {
			s.Faults = func(r *rand.Rand, servers int) sim.Schedule {
				return slices.DeleteFunc(slices.Clone(shown.Faults(r, servers)), func(f sim.Fault) bool { return sim.TraitsOf(f).Affects == sim.PartClock })
			}
		}
		found := 0
		for i := range uint64(leaseSeeds) {
			r := lab.Run(s.WithChecker(linearizability.CheckerFast), p, seed+i)
			switch {
			case r.Failure.Judge == lab.Outside:
				found++
				if found == 1 {
					o.Account = strings.TrimSpace(r.Report.String())
					o.Scenes = leaders(r)
				}
			case r.Verdict != linearizability.VerdictOK:
				return o, fmt.Errorf("seed %d: %v: %s", r.Seed, r.Verdict, r.Violation)
			case len(r.Leaders) < 2:
				return o, fmt.Errorf("seed %d: no new leader was elected, so no read could be stale", r.Seed)
			}
		}
		o.Facts = []Fact{fact("runs", leaseSeeds), fact("runs with a stale read", found)}
		o.Shown = (found > 0) == stale
		return o, nil
	}
}

// leaders returns a timeline entry for each leader elected during the run.
func leaders(r *lab.Result) (scenes []Scene) {
	for _, l := range r.Leaders {
		scenes = append(scenes, Scene{l.At, fmt.Sprintf("%s becomes leader", sim.Name(l.Leader))})
	}
	return scenes
}
