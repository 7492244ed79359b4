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
		staleLease("stale-lease", "A leader with a slow clock returns old values",
			"C4 stays with the old leader, while the others write through a new one. The old leader's clock runs at a tenth of the normal speed. So its lease lasts too long, and C4 reads old values.", ReadLease),
		staleLease("stale-lease-fixed", "A leader with a slow clock asks before it answers",
			"The leader asks a majority before it answers a read (ReadIndex). C4 waits until the network is repaired.", ReadQuorum),
		story("prevote-rejoin", "A server returns from a partition and deposes a working leader",
			"A follower is cut off for two seconds. It runs for election again and again, each time in a higher term. When it returns, the leader steps down, although it worked well.", 5, plain, rejoin),
		story("prevote-rejoin-fixed", "A server returns from a partition, and the leader stays",
			"With PreVote, a server first asks whether it could win. It gets no answer, so its term doesn't rise.", 5, Settings{}, rejoin),
		story("cloudflare-2020", "One broken link changes the leader again and again",
			"The leader and another server can't reach each other, but the third one reaches both. The server without a leader raises the term, and the leader steps down.", 3, plain, chained),
		story("cloudflare-2020-fixed", "One broken link, and the leader stays",
			"With PreVote, the server in the middle says that it still hears from the leader. So no election begins.", 3, Settings{}, chained),
		story("fsync-failure-fixed", "A sync fails, and nothing is lost",
			"For a fifth of a second, no sync of one server succeeds. Then all servers crash. After a failed sync, a server exits instead of trying again, because a second sync would succeed without writing the data.", 3, Settings{}, lostSyncs...),
		lateCommit("late-commit", "A late commit ends the wrong transaction",
			"The network delays a Kafka producer's commit, so the producer repeats it and begins the next transaction. Then the first copy arrives and commits that one, which the producer wanted to abort.", false),
		lateCommit("late-commit-fixed", "A late commit is refused",
			"With KIP-890, each transaction has its own epoch. The late commit has the old one, so it has no effect.", true),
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
