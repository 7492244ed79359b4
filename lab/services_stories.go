package lab

import (
	"math/rand/v2"
	"time"

	"quorumlab/sim"
)

// Stories returns the scenarios for the case studies of classic bugs. A scenario whose name ends in
// "-fixed" shows the correct behaviour. Package scenarios/story explains each case.
func Stories() []Scenario {
	const cut, end = time.Second, 3 * time.Second
	plain := Settings{NoPreVote: true, NoCheckQuorum: true}
	rejoin := sim.Partition{Span: sim.Between(cut, end), Side: sim.Follower}
	chained := sim.Shape{Span: sim.Between(cut, 5*time.Second), Name: sim.Chained}
	lostSyncs := sim.Schedule{
		sim.FailedSync{Span: sim.Between(time.Second, 1200*time.Millisecond), Target: sim.AnyOne},
		sim.Crash{Span: sim.Between(1500*time.Millisecond, 1600*time.Millisecond), Target: sim.All},
	}
	return allNamed(
		staleLease("stale-lease", "A leader with a slow clock serves stale reads",
			"C4 is partitioned together with the old leader, while the other clients write through a new leader. The old leader's clock runs at a tenth of normal speed, so its read lease lasts too long and C4 reads stale values.", ReadLease),
		staleLease("stale-lease-fixed", "A leader with a slow clock confirms its leadership before each read",
			"The leader confirms its leadership with a majority before it serves a read (ReadIndex), so C4 has to wait until the partition heals.", ReadQuorum),
		story("prevote-rejoin", "A server rejoins after a partition and deposes a healthy leader",
			"A follower is isolated for two seconds. It repeatedly starts elections, each time with a higher term. When it rejoins, its term forces the healthy leader to step down.", 5, plain, rejoin),
		story("prevote-rejoin-fixed", "A server rejoins after a partition without disrupting the leader",
			"With PreVote, a server first asks the others whether it could win an election. The isolated server receives no response, so it never increments its term.", 5, Settings{}, rejoin),
		story("cloudflare-2020", "A single broken link causes repeated leader changes",
			"The leader and one follower can't reach each other, but the third server can reach both. The follower that has lost contact increments its term, which forces the leader to step down.", 3, plain, chained),
		story("cloudflare-2020-fixed", "A single broken link does not disrupt the leader",
			"With PreVote, the server in the middle refuses to support an election, because it still hears from the leader. No election starts.", 3, Settings{}, chained),
		story("fsync-failure-fixed", "A disk sync fails without losing acknowledged data",
			"For 200 ms, every sync on one server fails. Then all servers crash. A server exits after a failed sync instead of retrying, because a second sync would report success without writing the data.", 3, Settings{}, lostSyncs...),
		lateCommit("late-commit", "A delayed commit ends the wrong transaction",
			"The network delays a Kafka producer's commit request, so the producer retries it and begins the next transaction. The original request then arrives and commits the new transaction, which the producer intended to abort.", false),
		lateCommit("late-commit-fixed", "A delayed commit is rejected",
			"With KIP-890, each transaction has its own epoch. The delayed commit carries the previous epoch, so it has no effect.", true),
	)
}

// story returns a case study scenario: a small cluster on a fast, reliable network, with clients
// that send requests continuously.
func story(name, title, about string, servers int, settings Settings, faults ...sim.Fault) Scenario {
	s := base(name, title, about)
	s.Servers, s.Settings = servers, settings
	s.World = sim.Config{Network: sim.Network{Latency: sim.Uniform(500*time.Microsecond, time.Millisecond)}}
	s.Workload = KeyValueWorkload(1, false)
	s.Clients = []Load{{Sessions: 1, Think: 5 * time.Millisecond}, {Sessions: 1, Think: 5 * time.Millisecond}}
	s.Duration, s.Settle = 7*time.Second, time.Second
	s.Faults = func(*rand.Rand, int) sim.Schedule { return faults }
	return s
}

// staleLease returns a scenario that partitions a leader with a slow clock, together with one
// client, from the rest of the cluster. Invariant checks are disabled, because they would detect
// the problem before any client could observe a stale read.
func staleLease(name, title, about string, reads Reads) Scenario {
	span := sim.Between(time.Second, 2*time.Second)
	s := story(name, title, about, 3, Settings{Reads: reads},
		sim.Partition{Span: span, Side: sim.Leader + "+C4", Other: "all+C1+C2+C3"},
		sim.ClockDrift{Span: span, Target: sim.Leader, Rate: -0.9})
	s.Clients = []Load{{Sessions: 1}, {Sessions: 1}, {Sessions: 1}, {Rate: 200}}
	s.Duration = 3500 * time.Millisecond
	s.outsideOnly = true
	return s
}
