package experiment

import (
	"errors"
	"time"

	"quorumlab/sim"
)

const refloatedStory = `The setup is the same as in raft-figure-16. After a split vote, a Raft candidate normally waits for a full election
timeout before it retries. This is longer than necessary: a follower must be confident that the leader has failed, but a
candidate only needs to allow one round trip for its election to succeed. In this experiment, a candidate retries after
23 to 46 ms, which is a few times the maximum round-trip time of 7.8 ms. Each trial is run both with and without this
change.

When split votes are frequent (150-155), the 95th percentile of the election time drops to about a third. When they are
rare (150-300), the median is unchanged.

Exercise: why can't followers also use a timeout of 23 to 46 ms?`

var raftRefloated = Experiment{
	Name:   "raft-refloated",
	Title:  "effect of a shorter timeout for candidates than for followers (ms)",
	Source: "Howard, Schwarzkopf, Madhavapeddy & Crowcroft, Raft Refloated: Do We Have Consensus?, Operating Systems Review 2015",
	Story:  refloatedStory,
	Trials: 5_000,
	Cases:  []string{"150-155", "150-300"},
	Family: "LOW-HIGH[,candidate=LOW-HIGH] in milliseconds, such as 150-160 or 150-160,candidate=10-20",
	parse:  parseRefloated,
	draw:   drawRefloated,
}

func parseRefloated(name string) (c Case, err error) {
	times, settings, err := cutSettings(name, []string{"candidate="}, map[string]string{"candidate": "23-46"})
	if err != nil {
		return c, err
	}
	low, high, err := parseRange(times)
	switch {
	case err != nil:
		return c, err
	case low < 12 || high > 60_000 || low == high:
		return c, errors.New("the timeout range must lie between 12 ms and one minute, and its bounds must differ")
	}
	minTimeout, maxTimeout, err := parseTimes("candidate", settings["candidate"], time.Millisecond, time.Minute)
	if err != nil {
		return c, err
	}
	before := crashElection{
		config:    plainRaft(firstServers(5), time.Duration(low)*time.Millisecond, time.Duration(high)*time.Millisecond),
		latency:   sim.Uniform(2100*time.Microsecond, 3900*time.Microsecond),
		timeLimit: never,
	}
	after := before
	after.config.CandidateTimeoutMin, after.config.CandidateTimeoutMax = minTimeout, maxTimeout
	c.width = 2
	c.measure = func(seed uint64, values []float64) error {
		return errors.Join(before.measure(seed, values[:1]), after.measure(seed, values[1:]))
	}
	c.rows = func(s Sample) []Row {
		original, shorter := s.Sorted(0), s.Sorted(1)
		ratio := func(p float64) float64 { return quantile(shorter, p) / quantile(original, p) }
		half, tail := measured("p50 ratio", ratio(0.5)), measured("p95 ratio", ratio(0.95))
		switch name {
		case "150-155":
			tail = atMost("p95 ratio, at most", ratio(0.95), 0.35)
		case "150-300":
			half = relativeRow("p50 ratio", ratio(0.5), 1, 0.05)
		}
		return []Row{
			measured("original p50", quantile(original, 0.5)), measured("original p95", quantile(original, 0.95)),
			measured("shorter p50", quantile(shorter, 0.5)), measured("shorter p95", quantile(shorter, 0.95)),
			half, tail,
		}
	}
	return c, nil
}
