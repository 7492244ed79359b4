package experiment

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/sim"
)

const wanStory = `Five servers are spread across a continent. One-way latencies are uniform between 30 and 40 ms, and election timeouts
are uniform between 300 and 600 ms. F of the servers are isolated. All servers start at the same time, and disks and
CPUs are instantaneous. The experiment measures the time in milliseconds until a leader is elected that survives for the
next 16 heartbeats.

- same/F: all logs are identical, so any server can win.
- differing/F: all logs have different lengths. Only three, two or one of the remaining servers can win, so elections
  take longer.

The published values were read from the plots in §9.4 and §9.5 of the dissertation, each of which shows 10,000
elections. The text of §9.4 gives rounded values for identical logs. With one server isolated, the mean is about 475 ms,
and 99.9% of elections finish within 1.5 s. With two, the values are 650 ms and 3 s.

A candidate that steps down because it sees a higher term does not reset its election timer.

Exercise: with F = 2, a candidate needs every available vote. Why does that more than double the 95th percentile, when
the median hardly changes?`

var raftWAN = Experiment{
	Name:   "raft-wan-election",
	Title:  "election time over a wide-area network (ms)",
	Source: "Ongaro, Consensus: Bridging Theory and Practice, Stanford 2014, §9.4 and §9.5",
	Story:  wanStory,
	Trials: 10_000,
	Cases:  []string{"same/0", "same/1", "same/2", "differing/0", "differing/1", "differing/2"},
	Family: "same/F or differing/F, where F is the number of isolated servers, followed by [,n=N][,latency=LOW-HIGH][,timeout=LOW-HIGH] in milliseconds",
	parse:  parseWAN,
	draw:   drawWAN,
}

// wan contains the election times read from the plots in Ongaro's dissertation, in milliseconds.
// The plots for two isolated servers end before the 99.9th percentile, so that value comes from the
// text where available.
var wan = map[string]struct{ p50, mean, p95, p99, p999 float64 }{
	"same/0":      {410, 430, 526, 833, 991},
	"same/1":      {423, 469, 814, 1005, 1387},
	"same/2":      {469, 632, 1336, 1929, 3000},
	"differing/0": {471, 493, 654, 943, 1158},
	"differing/1": {502, 550, 962, 1315, 1688},
	"differing/2": {599, 713, 1459, 2017, 0},
}

func parseWAN(name string) (c Case, err error) {
	defaults := map[string]string{"n": "5", "latency": "30-40", "timeout": "300-600"}
	which, settings, err := cutSettings(name, []string{"n=", "latency=", "timeout="}, defaults)
	if err != nil {
		return c, err
	}
	logs, count, found := strings.Cut(which, "/")
	if !found {
		return c, errors.New("the name is not of the form LOGS/ISOLATED")
	}
	n, err := parseCount("n", settings["n"], 2, 25)
	if err != nil {
		return c, err
	}
	isolated, err := strconv.Atoi(count)
	if err != nil || isolated < 0 || isolated > n-(n/2+1) {
		return c, fmt.Errorf("cannot isolate %q of %d servers: the number must be from 0 to %d, or no leader can be elected", count, n, n-(n/2+1))
	}
	minTimeout, maxTimeout, err := parseTimes("timeout", settings["timeout"], time.Millisecond, time.Minute)
	if err != nil {
		return c, err
	}
	if minTimeout == maxTimeout {
		return c, fmt.Errorf("timeout: invalid range %q; no leader can be elected if all timeouts are equal", settings["timeout"])
	}
	minLatency, maxLatency, err := parseTimes("latency", settings["latency"], 0, minTimeout/2-1)
	if err != nil {
		return c, err
	}
	if maps.Equal(settings, defaults) {
		name = which // use the name under which the published values are stored
	}
	e := wanElection{config: plainRaft(firstServers(n), minTimeout, maxTimeout), latency: uniform(minLatency, maxLatency), isolated: isolated}
	c.rows = func(s Sample) []Row { return wanRows(s, name) }
	c.measure, err = e.withLogs(logs)
	return c, err
}

// withLogs returns the measure function for the given kind of initial logs: "same", "differing" or
// "both".
func (e wanElection) withLogs(logs string) (func(seed uint64, values []float64) error, error) {
	differing := e
	differing.differing = true
	switch logs {
	case "same":
		return e.measure, nil
	case "differing":
		return differing.measure, nil
	case "both": // use each kind in about half of the trials
		return func(seed uint64, values []float64) error {
			if seed%2 == 0 {
				return e.measure(seed, values)
			}
			return differing.measure(seed, values)
		}, nil
	}
	return nil, fmt.Errorf("logs must be same, differing or both, not %q", logs)
}

// wanElection simulates the first election in a newly started cluster.
type wanElection struct {
	config    raft.Config
	latency   sim.Distribution
	isolated  int // number of unreachable servers
	differing bool
}

// stableHeartbeats is the number of heartbeat intervals for which a leader must survive to be
// considered stable.
const stableHeartbeats = 16

// measure records the time at which the first stable leader was elected, in milliseconds.
func (e wanElection) measure(seed uint64, values []float64) error {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: e.latency}})
	var current leadership
	for i := range e.config.Servers {
		if i >= len(e.config.Servers)-e.isolated { // model an isolated server as a silent machine
			w.AddServer(func(node.Env) node.Handler { return silentMachine{} })
			continue
		}
		w.AddServer(func(env node.Env) node.Handler {
			if e.differing {
				past := len(e.config.Servers) - 1 - i
				if err := raft.WriteLog(env, 1, unequalLogs[:past]...); err != nil {
					panic(err)
				}
			}
			return raft.New(env, e.config, emptyMachine{})
		})
	}
	w.Watch(func(id node.ID, h node.Handler) error { current.observe(w.Now(), id, h); return nil })
	stays := stableHeartbeats * e.config.HeartbeatInterval
	for !current.held(w.Now(), stays) && w.Step() {
	}
	values[0] = digits.Milliseconds(current.since)
	return nil
}

// wanRows compares the measured election times with the values from Ongaro's dissertation.
func wanRows(s Sample, name string) []Row {
	sorted := s.Sorted(0)
	source := wan[name]
	row := func(metric string, value, published, fraction float64) Row {
		if published == 0 {
			return measured(metric, value)
		}
		return relativeRow(metric, value, published, fraction)
	}
	return []Row{
		row("p50", quantile(sorted, 0.50), source.p50, 0.02),
		row("mean", mean(sorted), source.mean, 0.03),
		row("p95", quantile(sorted, 0.95), source.p95, 0.05),
		row("p99", quantile(sorted, 0.99), source.p99, 0.10),
		row("p99.9", quantile(sorted, 0.999), source.p999, 0.20),
	}
}
