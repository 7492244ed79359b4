package experiment

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/sim"
)

const quorumLatencyStory = `A leader with n-1 followers commits once k = ⌊n/2⌋ of them have responded, so the commit latency is the k-th shortest of
n-1 round trips. If round-trip times (rtt) are exponential with mean 1, the mean latency is H(n-1) - H(n-1-k), where
H(m) = 1 + 1/2 + ... + 1/m. If they are uniform between 0 and 1, the mean is k/n. If each direction has an independent
random delay (legs), there is no simple formula, so the expected value is computed by numerical integration. Each trial
is one commit by a real Raft or Multi-Paxos leader, timed from the arrival of the request. Times are in milliseconds,
and each request is sent only after all earlier messages have arrived.

- quorum=K/N: a client queries N machines and waits for K responses. Round-trip times are exponential by default. If K
  is a majority, the case measures phase 1 of a Paxos proposer with N acceptors.
- q=Q: Paxos with a phase 2 quorum of Q servers, including the leader, which therefore waits for Q-1 responses.
- chain=K: a message is forwarded over K hops with exponential delays, as in chain replication. Compare the 99th
  percentiles: unlike a chain, a quorum does not wait for the slowest machine.

Exercise: which commits faster, a cluster of three servers or five? Does the answer depend on the distribution?`

var quorumLatency = Experiment{
	Name:   "quorum-latency",
	Title:  "quorum latency, by cluster size and round-trip time distribution",
	Source: "closed-form order statistics; for the p99, also Brooker's blog (about 8 for a chain)",
	Story:  quorumLatencyStory,
	Trials: 100_000,
	Cases:  quorumLatencyCases(),
	Family: "[raft/|paxos/]n=N,rtt=D or n=N,legs=D, where D is exp[:MEAN], uniform[:LOW-HIGH], const:MS, pareto:ALPHA or lognormal:SIGMA, and paxos also accepts a phase 2 quorum size q=Q; chain=K; quorum=K/N[,rtt=D]",
	parse:  parseQuorumLatency,
	draw:   drawQuorumLatency,
}

func quorumLatencyCases() (names []string) {
	for _, trip := range []string{"rtt=exp", "rtt=uniform", "legs=exp", "legs=uniform"} {
		for _, n := range []string{"n=3", "n=5", "n=7"} {
			names = append(names, n+","+trip)
		}
	}
	return append(names, "paxos/n=5,rtt=exp", "paxos/n=5,legs=uniform", "chain=3", "quorum=3/5", "quorum=4/7")
}

func parseQuorumLatency(name string) (c Case, err error) {
	switch kind, rest, _ := strings.Cut(name, "="); kind {
	case "chain":
		return parseChain(rest)
	case "quorum":
		return parseQuorum(rest)
	}
	p := raftProtocol
	if before, rest, found := strings.Cut(name, "/"); found {
		known := false
		p, known = protocolNamed(before)
		if !known {
			return c, fmt.Errorf("unknown protocol %q", before)
		}
		name = rest
	}
	fields, err := parseSettings(name, []string{"n=", "rtt=", "legs=", "q="}, nil)
	if err != nil {
		return c, err
	}
	n, err := parseCount("n", fields["n"], 2, 99)
	if err != nil {
		return c, err
	}
	e := commitLatency{protocol: p, n: n, quorum: n/2 + 1}
	if text := fields["q"]; text != "" {
		if e.quorum, err = parseCount("q", text, 1, n); err != nil {
			return c, err
		}
		if p.name != paxosProtocol.name {
			return c, errors.New("q requires paxos, because Raft's quorums are majorities")
		}
	}
	if (fields["rtt"] == "") == (fields["legs"] == "") {
		return c, errors.New("specify exactly one distribution, either for round trips (rtt) or for one-way delays (legs)")
	}
	legs := fields["legs"] != ""
	if e.trip, err = parseTrip(fields["rtt"]+fields["legs"], legs); err != nil {
		return c, err
	}
	return Case{batch: 500, measure: e.measure, rows: func(s Sample) []Row {
		if e.trip.roundTrip == nil || e.quorum == 1 {
			return latencyRows(s, nil, 0, 0)
		}
		return latencyRows(s, &orderStatistic{e.quorum - 1, n - 1, e.trip.roundTrip}, 0.01, 0.02)
	}}, nil
}

// latencyRows compares the measured mean and p99 latency with those of the theoretical
// distribution, expected, using the relative tolerances ofMean and ofP99. If expected is nil or a
// tolerance is zero, the corresponding values are reported without being checked.
func latencyRows(s Sample, expected *orderStatistic, ofMean, ofP99 float64) []Row {
	sorted := s.Sorted(0)
	mean, p99 := mean(sorted), quantile(sorted, 0.99)
	rows := []Row{measured("mean", mean), measured("p99", p99)}
	if expected == nil {
		return rows
	}
	// For distributions with a heavier tail than the exponential, even 100,000 trials cannot
	// estimate the p99 to within 1%, so report the values without checking them.
	if deviation(sorted) > 1.1*mean {
		return []Row{shownRow("mean", mean, expected.mean()), shownRow("p99", p99, expected.quantile(0.99))}
	}
	if ofMean > 0 {
		rows[0] = relativeRow("mean", mean, expected.mean(), ofMean)
	}
	if ofP99 > 0 {
		rows[1] = relativeRow("p99", p99, expected.quantile(0.99), ofP99)
	}
	return rows
}

// commitLatency measures the commit latency of an n-server cluster.
type commitLatency struct {
	protocol protocol
	n        int
	quorum   int // includes the leader
	trip     trip
}

// settleTime is a pause long enough for all in-flight messages to arrive, except for extreme
// outliers of heavy-tailed distributions. Long pauses are free in virtual time.
const settleTime = time.Minute

// measure sends one command per element of values and records its latency in milliseconds.
func (c commitLatency) measure(seed uint64, values []float64) error {
	w := c.protocol.build(sim.Config{Seed: seed}, clusterConfig{servers: firstServers(c.n), phase2: c.quorum})
	delayed := c.protocol.request
	if c.trip.legs {
		delayed += "+" + c.protocol.response
	}
	w.Inject(sim.Schedule{sim.Filter{Types: delayed, Delay: c.trip.distribution}})
	// Client messages have no delay, so the client measures only the commit latency. The first
	// command is discarded because it includes Paxos phase 1.
	a := closedLoopClient{server: 1, lead: c.protocol.lead, settle: settleTime, pause: settleTime, count: len(values) + 1}
	latency, err := a.run(w)
	if err != nil {
		return err
	}
	for i := range values {
		values[i] = digits.Milliseconds(latency[i+1])
	}
	return nil
}

// question and answer are the request that a gatherer broadcasts, and the response to it, when
// measuring the time to hear from a quorum. Each contains the round number.
type (
	question int
	answer   int
)
