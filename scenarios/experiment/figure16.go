package experiment

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/sim"
)

const figure16Story = `In a cluster of five, the leader crashes at a random time in its heartbeat interval, right after it sent a heartbeat to all
others. The heartbeat interval is half the shortest election timeout. The logs of the four other servers have different lengths,
so two of them can't win. The result is the time in milliseconds from the crash until all others have received the first heartbeat of
a new leader.

Messages take 2.1 to 3.9 ms one way, and disks take no time. This latency is fitted to the released samples. The paper only says
that broadcasting took about 15 ms, for a round trip and a write to disk. 7.5 ms one way doesn't reproduce the samples
(150-155,latency=7-8).

Election timeouts are random and rounded to whole milliseconds, as in LogCabin, which the paper measured.

A small difference from the paper remains: at 150-155, the mean is about 7 % longer than in the released samples, and p95 about 19 %.
Its cause is not known.

At 150-150, only the latency of the last heartbeat is random. Its spread of 1.8 ms is less than the shortest latency, so all servers
become candidates before any gets a vote. Without jitter, the cluster never elects a leader (150-150/no-jitter). The paper's servers did,
after at least 10 s. For this case alone, the simulation adds two properties of real machines: clocks with errors of up to 25 parts
per million, and timers that expire up to 50 µs late, as in Linux. Only the order of magnitude can match, so there is no tolerance for
the median. A trial needs thousands of times as many elections as in other cases, so there are at most 100 trials, and 20 without jitter.

Think about it: why doesn't the time keep falling as timeouts get shorter?`

var raftFigure16 = Experiment{
	Name:   "raft-figure-16",
	Title:  "time without a leader after a crash, by election timeout (ms)",
	Source: "Ongaro & Ousterhout, In Search of an Understandable Consensus Algorithm, USENIX ATC 2014, §9.3, Figure 16",
	Story:  figure16Story,
	Trials: 10_000,
	Cases: []string{"150-150", "150-150/no-jitter", "150-151", "150-155", "150-175", "150-200", "150-300",
		"12-24", "25-50", "50-100", "100-200"},
	Family: "LOW-HIGH[,n=N][,latency=LOW-HIGH] in milliseconds, such as 20-60 or 20-60,n=9,latency=0.5-1",
	parse:  parseFigure16,
	draw:   drawFigure16,
}

// figure16 has the numbers of the paper and of its released samples, in milliseconds.
var figure16 = map[string]struct{ p50, mean, p95, p99 float64 }{
	"150-150": {p50: 41109, mean: 54336},
	"150-151": {1199, 1536, 4007, 6013},
	"150-155": {287.3, 345, 764, 1242},
	"150-175": {141, 164, 314, 467},
	"150-200": {146.5, 156, 296, 352},
	"150-300": {171, 181, 265, 415},
	"12-24":   {mean: 35},
}

// parseFigure16 returns the case of a range of election timeouts.
func parseFigure16(name string) (c Case, err error) {
	times, noJitter := strings.CutSuffix(name, "/no-jitter")
	times, settings, err := cutSettings(times, []string{"n=", "latency="}, map[string]string{"n": "5", "latency": "2.1-3.9"})
	if err != nil {
		return c, err
	}
	low, high, err := parseRange(times)
	if err != nil {
		return c, err
	}
	n, err := parseCount("n", settings["n"], 3, 25)
	if err != nil {
		return c, err
	}
	minLatency, maxLatency, err := parseTimes("latency", settings["latency"], 0, time.Minute)
	minTimeout, maxTimeout := time.Duration(low)*time.Millisecond, time.Duration(high)*time.Millisecond
	switch {
	case err != nil:
		return c, err
	case minTimeout < maxLatency+time.Millisecond || low < 2:
		return c, fmt.Errorf("a timeout of less than %v ms is over before the last heartbeat arrives", max(2, math.Ceil(milliseconds(maxLatency+time.Millisecond))))
	case high > 60_000:
		return c, errors.New("a timeout of more than a minute is too long")
	case noJitter && low != high:
		return c, errors.New("only equal timeouts can do without jitter")
	}
	if settings["n"] == "5" && settings["latency"] == "2.1-3.9" {
		name = fmt.Sprintf("%d-%d", low, high)
	}
	e := &crashElection{
		config:    plainRaft(firstServers(n), minTimeout, maxTimeout),
		latency:   uniform(minLatency, maxLatency),
		timeLimit: 1000 * time.Hour,
	}
	switch {
	case noJitter:
		e.timeLimit = 1000 * e.config.ElectionTimeoutMin
		return Case{limit: 20, measure: e.measure, rows: neverElected}, nil
	case low == high:
		e.drift, e.late = 25e-6, 50*time.Microsecond
		return Case{limit: 100, measure: e.measure, rows: func(s Sample) []Row { return electedLate(s, name) }}, nil
	}
	return Case{measure: e.measure, rows: func(s Sample) []Row { return figure16Rows(s, name) }}, nil
}

// neverElected returns the rows if no trial should elect a leader.
func neverElected(s Sample) []Row {
	return []Row{measured("trials", float64(s.Trials())), exactRow("leaders elected within 1000 timeouts", float64(len(s.Sorted(0))), 0)}
}

// electedLate compares cases with equal timeouts with the bound that the source gives for its own
// case.
func electedLate(s Sample, name string) []Row {
	sorted := s.Sorted(0)
	rows := []Row{measured("trials", float64(s.Trials()))}
	source := figure16[name]
	if source.p50 == 0 {
		return append(rows, measured("minimum", quantile(sorted, 0)), measured("p50", quantile(sorted, 0.5)), measured("mean", mean(sorted)))
	}
	return append(rows,
		atLeast("minimum, at least", quantile(sorted, 0), 9000),
		shownRow("minimum", quantile(sorted, 0), releasedMinimum),
		shownRow("p50", quantile(sorted, 0.5), source.p50),
		shownRow("mean", mean(sorted), source.mean))
}

// releasedMinimum is the shortest of the released samples of 150-150.
const releasedMinimum = 9865

// figure16Rows compares with the published numbers. Two kinds of numbers are only shown beside the
// measured ones. Ranges narrower than 150-155 depend on how real clocks and threads behave within a
// millisecond. And the p99 of the paper's thousand trials depends on only ten of them.
func figure16Rows(s Sample, name string) []Row {
	sorted := s.Sorted(0)
	source := figure16[name]
	row := func(metric string, value, published, fraction float64) Row {
		switch {
		case published == 0:
			return measured(metric, value)
		case fraction == 0 || name == "150-151":
			return shownRow(metric, value, published)
		}
		return relativeRow(metric, value, published, fraction)
	}
	return []Row{
		row("p50", quantile(sorted, 0.50), source.p50, 0.05),
		row("mean", mean(sorted), source.mean, 0.10),
		row("p95", quantile(sorted, 0.95), source.p95, 0.20),
		row("p99", quantile(sorted, 0.99), source.p99, 0),
	}
}

// crashElection is an election after the crash of a leader, as in Figure 16.
type crashElection struct {
	config  raft.Config
	latency sim.Distribution
	// drift is the maximum error of each server's clock rate.
	drift float64
	// late is the maximum delay of a timer.
	late time.Duration
	// requestTimeout is the time after which a trial gives up.
	timeLimit time.Duration
}

// measure crashes the leader once, and measures the time until all others have received the first
// heartbeat of a new leader, in milliseconds.
func (e *crashElection) measure(seed uint64, values []float64) error {
	w := sim.New(sim.Config{Seed: seed, Network: sim.Network{Latency: e.latency}})
	old := &crashingLeader{servers: e.config.Servers, interval: e.config.HeartbeatInterval}
	w.AddServer(func(env node.Env) node.Handler { old.env = env; return old })
	w.Inject(e.drifts(seed))
	heard := 0
	for range e.config.Servers[1:] {
		w.AddServer(func(env node.Env) node.Handler {
			return &survivor{Server: raft.New(logCabinTimers{env, e.late}, e.config, emptyMachine{}), heard: &heard}
		})
	}
	for heard < len(e.config.Servers)-2 && w.Step() {
		if w.Now() > e.timeLimit {
			values[0] = math.NaN()
			return nil
		}
	}
	values[0] = milliseconds(w.Now() - old.crash)
	return nil
}

// drifts gives each server's clock its own rate.
func (e *crashElection) drifts(seed uint64) (faults sim.Schedule) {
	if e.drift == 0 {
		return nil
	}
	random := rand(seed)
	for _, id := range e.config.Servers[1:] {
		faults = append(faults, sim.ClockDrift{Target: sim.Machine(id), Rate: e.drift * (2*random.Float64() - 1)})
	}
	return faults
}

// crashingLeader leads term 1. When the world begins, it sends its last heartbeat to all servers. It
// crashes at a random time before the next one. With the heartbeat it sends a part of its log,
// which is longer for followers with lower numbers.
type crashingLeader struct {
	env      node.Env
	servers  []node.ID
	interval time.Duration
	crash    time.Duration
}

// unequalLogs are the parts of the leader's log on its followers. Of four followers, the first has
// four entries and the last has one.
var unequalLogs = someEntries(25)

// Start implements node.Handler.
func (l *crashingLeader) Start() {
	for i, id := range l.servers[1:] {
		entries := len(l.servers) - 1 - i
		l.env.Send(id, raft.AppendEntries{Term: 1, Entries: unequalLogs[:entries:entries]})
	}
	l.crash = time.Duration(l.env.Rand().Int64N(int64(l.interval)))
	l.env.SetTimer(0, l.crash)
}

// Timeout implements node.Handler.
func (l *crashingLeader) Timeout(node.Timer) { l.env.Exit(errors.New("crash")) }

// Receive implements node.Handler.
func (*crashingLeader) Receive(node.ID, node.Message) {}

// Synced implements node.Handler.
func (*crashingLeader) Synced(node.Sync, error) {}

// survivor counts the servers that have heard from a leader of a term after 1.
type survivor struct {
	*raft.Server
	term  raft.Term // of the last leader that was heard
	heard *int
}

// Receive implements node.Handler.
func (s *survivor) Receive(from node.ID, m node.Message) {
	s.Server.Receive(from, m)
	if a, ok := m.(raft.AppendEntries); ok && a.Term > 1 && a.Term > s.term {
		s.term = a.Term
		*s.heard++
	}
}

// logCabinTimers is an environment whose election timer behaves as in LogCabin, the measured
// implementation. It rounds the timeout to whole milliseconds, and the operating system may wake
// the thread late.
type logCabinTimers struct {
	node.Env
	late time.Duration // at most
}

// SetTimer implements node.Env.
func (lt logCabinTimers) SetTimer(t node.Timer, after time.Duration) {
	if t == raft.ElectionTimer {
		after = after.Round(time.Millisecond)
		if lt.late > 0 {
			after += time.Duration(lt.Env.Rand().Int64N(int64(lt.late) + 1))
		}
	}
	lt.Env.SetTimer(t, after)
}
