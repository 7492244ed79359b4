package experiment

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/sim"
)

const splitStory = `In a cluster of n servers, s are available. All election timers start at the same time, with random timeouts between T
and 2T, so the timeout range is T. Every message has a constant latency l, expressed as a fraction of this range. The
first candidate wins unless too many other servers become candidates before its vote request arrives.

P(split) is the probability that the first term ends without a leader, and it has a closed form. The first candidate
receives every vote except those of the k other servers that time out within l, so it loses if k ≥ s - ⌊n/2⌋. This gives
P(split) = P[Bin(s, l) ≥ s - ⌊n/2⌋].

"first timeout" is the time at which the first server becomes a candidate, as a fraction of the range. Its mean is
1/(s+1). "election time" is the mean time from the leader's crash until the next leader is elected, in units of T.
Heartbeats are sent every T/2, so on average the crash occurs T/4 after the timers were reset. Each split vote adds
another round to the election time. The dissertation gives values for l = 0.1.

Exercise: with 3 of 5 servers available and l = 0.2, half of all elections end in a split vote. How much wider must the
timeout range be to reduce that to one in ten?`

var splitVotes = Experiment{
	Name:   "split-votes",
	Title:  "probability of a split vote, by latency",
	Source: "Ongaro, Consensus: Bridging Theory and Practice, Stanford 2014, §9.2",
	Story:  splitStory,
	Trials: 30_000,
	Cases:  splitCases(),
	Family: "n=N,s=S,l=L, where S of the N servers are available, and the latency L is a fraction of the timeout range, above 0 and at most 0.5",
	parse:  parseSplit,
	draw:   drawSplit,
}

// splitElectionTimes contains the mean election times from Ongaro's dissertation, as multiples of
// the minimum election timeout.
var splitElectionTimes = map[string]float64{"n=3,s=2,l=0.1": 1.62, "n=5,s=4,l=0.1": 1.222, "n=5,s=3,l=0.1": 1.702}

func splitCases() (names []string) {
	for _, cluster := range []string{"n=3,s=2", "n=5,s=5", "n=5,s=4", "n=5,s=3"} {
		for _, l := range []string{"0.05", "0.1", "0.2"} {
			names = append(names, cluster+",l="+l)
		}
	}
	return names
}

// splitElection simulates an election in a cluster in which some servers may be down.
type splitElection struct {
	config raft.Config
	alive  int
	l      float64
}

func parseSplit(name string) (c Case, err error) {
	fields, err := parseFields(name, "n", "s", "l")
	if err != nil {
		return c, err
	}
	n, errN := strconv.Atoi(fields["n"])
	s, errS := strconv.Atoi(fields["s"])
	l, errL := strconv.ParseFloat(fields["l"], 64)
	switch {
	case errN != nil || errS != nil || errL != nil:
		return c, errors.New("n and s must be integers, and l must be a number")
	case n < 2 || n > 99:
		return c, fmt.Errorf("n must be between 2 and 99, not %d", n)
	case s <= n/2 || s > n:
		return c, fmt.Errorf("s must be a majority of n, not %d", s)
	case !(l > 0 && l <= 0.5):
		return c, fmt.Errorf("l must be greater than 0 and at most 0.5, so that a vote completes within a timeout, not %v", l)
	}
	e := splitElection{plainRaft(firstServers(n), splitRange, 2*splitRange), s, l}
	return Case{width: 3, measure: e.measure, rows: func(sample Sample) []Row {
		expected := binomialTail(s, l, s-n/2)
		rows := []Row{
			absoluteRow("P(split)", sample.Mean(0), expected, 0.01),
			relativeRow("first timeout", sample.Mean(1), 1/float64(s+1), 0.02),
		}
		published, known := splitElectionTimes[fmt.Sprintf("n=%d,s=%d,l=%v", n, s, l)]
		if known {
			return append(rows, relativeRow("election time", sample.Mean(2), published, 0.04))
		}
		return append(rows, measured("election time", sample.Mean(2)))
	}}, nil
}

// splitRange is both the minimum election timeout and the width of the timeout range. The
// experiment's description calls it T.
const splitRange = time.Second

// measure runs one election. It records whether the first term ended in a split vote, when the
// first server became a candidate, and the time from the crash until a new leader was elected.
func (e splitElection) measure(seed uint64, values []float64) error {
	latency := time.Duration(e.l * float64(splitRange))
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: sim.Constant(latency)}})
	// The old leader's last heartbeat reset all timers at time zero, and the leader crashed before
	// its next heartbeat.
	crash := rand(seed).N(e.config.HeartbeatInterval)
	for i := range e.config.Servers {
		if i >= e.alive {
			w.AddServer(func(node.Env) node.Handler { return silentMachine{} })
			continue
		}
		w.AddServer(func(env node.Env) node.Handler { return raft.New(env, e.config, emptyMachine{}) })
	}
	first, term := time.Duration(0), raft.Term(0)
	w.Watch(func(_ node.ID, h node.Handler) error {
		if s, ok := h.(*raft.Server); ok {
			if first == 0 && s.Term() > 0 {
				first = w.Now()
			}
			if s.Role() == raft.Leader {
				term = s.Term()
			}
		}
		return nil
	})
	for term == 0 && w.Step() {
	}
	values[0] = number(term > 1)
	values[1] = float64(first-splitRange) / float64(splitRange)
	values[2] = float64(w.Now()-crash) / float64(splitRange)
	return nil
}

// binomialTail returns the probability of at least k successes in n independent trials with success
// probability p.
func binomialTail(n int, p float64, k int) float64 {
	sum := 0.0
	for i := max(k, 0); i <= n; i++ {
		sum += choose(n, i) * math.Pow(p, float64(i)) * math.Pow(1-p, float64(n-i))
	}
	return sum
}

// choose returns the binomial coefficient "n choose k".
func choose(n, k int) float64 {
	ways := 1.0
	for i := range k {
		ways = ways * float64(n-i) / float64(i+1)
	}
	return ways
}
