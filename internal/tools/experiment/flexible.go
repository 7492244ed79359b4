package experiment

import (
	"fmt"
	randv2 "math/rand/v2"
	"strconv"
	"time"

	"quorumlab/lab"

	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const flexibleStory = `Paxos requires only that every phase 1 quorum overlaps every phase 2 quorum. With four servers, it is enough for three
to promise and two to accept. A leader can then commit even if two of the four servers are down, which is impossible
with majority quorums of three. The trade-off is that electing a new leader still requires three of the four servers.

If both quorums have size two, they need not overlap, and two leaders could get different values chosen. Quorumlab
rejects this configuration. The planted bug quorums-do-not-meet shows what would happen otherwise.

The row for lost or contradictory values counts runs in which leaders crash repeatedly and an invariant check or history
check fails.

Exercise: phase 1 is rare, but every command needs phase 2. Which quorum sizes would you choose for nine servers?`

var flexiblePaxos = Experiment{
	Name:   "flexible-paxos",
	Title:  "safety and fault tolerance of non-majority quorums",
	Source: "Howard, Malkhi & Spiegelman, Flexible Paxos: Quorum Intersection Revisited, OPODIS 2016",
	Story:  flexibleStory,
	Trials: 10,
	Cases:  []string{"n=4,q1=3,q2=2", "n=4,q1=2,q2=2", "n=4,q1=3,q2=3"},
	Family: "n=N,q1=A,q2=B with N from 2 to 9",
	parse:  parseFlexible,
}

func parseFlexible(name string) (c Case, err error) {
	fields, err := parseFields(name, "n", "q1", "q2")
	if err != nil {
		return c, err
	}
	var sizes [3]int
	for i, field := range []string{"n", "q1", "q2"} {
		if sizes[i], err = strconv.Atoi(fields[field]); err != nil || sizes[i] < 1 || sizes[i] > 9 {
			return c, fmt.Errorf("%s: invalid value %q; want an integer from 1 to 9", field, fields[field])
		}
	}
	n, q1, q2 := sizes[0], sizes[1], sizes[2]
	if n < 2 || q1 > n || q2 > n {
		return c, fmt.Errorf("n must be at least 2, and a quorum must not be larger than the cluster")
	}
	meet := q1+q2 > n
	f := flexible{n, q1, q2}
	c.width, c.limit = 3, 1000
	c.measure = func(seed uint64, values []float64) error {
		if f.config(firstServers(n)).Validate() != nil {
			return nil
		}
		values[0] = 1
		values[1] = number(f.commitsWithDown(seed, n/2))
		r := lab.Run(f.scenario().WithChecker(linearizability.CheckerFast), f.protocol(), seed)
		if r.Verdict == linearizability.VerdictUnknown || r.Failure.Invariant == "Liveness" {
			return fmt.Errorf("%v: %s", r.Verdict, r.Violation)
		}
		values[2] = number(r.Verdict == linearizability.VerdictViolation)
		return nil
	}
	c.rows = func(s Sample) []Row {
		rows := []Row{exactRow("configuration is accepted", s.Mean(0), number(meet))}
		if !meet {
			return rows
		}
		return append(rows,
			exactRow(fmt.Sprintf("commits with %d of %d down", n/2, n), s.Mean(1), number(n-n/2 >= q2)),
			exactRow("runs with lost or contradictory values", sum(s.Column(2)), 0))
	}
	return c, nil
}

// flexible describes a Flexible Paxos cluster of n servers, with phase 1 and phase 2 quorum sizes
// q1 and q2.
type flexible struct{ n, q1, q2 int }

func (f flexible) config(servers []node.ID) paxos.Config {
	c := paxos.DefaultConfig(servers)
	c.Phase1Quorum, c.Phase2Quorum = f.q1, f.q2
	return c
}

// commitsWithDown reports whether the leader can still commit commands after the given number of
// followers have crashed.
func (f flexible) commitsWithDown(seed uint64, down int) bool {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(time.Millisecond)}})
	servers := firstServers(f.n)
	for range servers {
		w.AddServer(func(env node.Env) node.Handler {
			c := f.config(servers)
			c.CheckQuorum = false // keep the leader from stepping down when followers crash
			return paxos.New(env, c, emptyMachine{})
		})
	}
	a := &closedLoopClient{server: 1, pause: 10 * time.Millisecond, count: 100}
	w.AddClient(func(env node.Env) node.Handler { a.env = env; return a })
	for i := range down {
		w.At(200*time.Millisecond, func() { w.Crash(servers[f.n-1-i]) })
	}
	if err := w.Run(5 * time.Second); err != nil {
		return false
	}
	return len(a.latency) == a.count
}

// protocol returns Multi-Paxos configured with f's quorum sizes.
func (f flexible) protocol() lab.Protocol {
	p := lab.Paxos
	p.Server = func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		c := f.config(servers)
		return func(env node.Env) node.Handler { return paxos.New(env, c, machine()) }
	}
	return p
}

// scenario returns a scenario in which the leader repeatedly crashes and restarts shortly
// afterwards.
func (f flexible) scenario() lab.Scenario {
	return lab.Scenario{
		Servers: f.n,
		World: sim.Config{
			Network: sim.Network{Latency: sim.LogNormal(time.Millisecond, 0.3), Loss: 0.01},
			Disk:    sim.DiskTiming{Sync: sim.Exponential(time.Millisecond)},
		},
		Workload: lab.KeyValueWorkload(4, false),
		Clients:  []lab.Load{{Sessions: 2}, {Sessions: 2}},
		Duration: 5 * time.Second,
		Settle:   2 * time.Second,
		Faults: func(r *randv2.Rand, _ int) (faults sim.Schedule) {
			for at := 400 * time.Millisecond; at < 2500*time.Millisecond; at += 500 * time.Millisecond {
				from := at + r.N(200*time.Millisecond)
				faults = append(faults, sim.Crash{Span: sim.Between(from, from+150*time.Millisecond), Target: sim.Leader})
			}
			return faults
		},
	}
}
