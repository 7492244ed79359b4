package experiment

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/node"
	"quorumlab/raft"
	"quorumlab/sim"
)

const figure16Story = `In a five-server cluster, the leader sends a heartbeat to all followers and then crashes at a random time within its
heartbeat interval, which is half the minimum election timeout. The four followers have logs of different lengths, so
two of them cannot win an election. The experiment measures the time in milliseconds from the crash until the new
leader's first heartbeat has reached all the remaining followers.

One-way message latency is 2.1 to 3.9 ms, and disk writes are instantaneous. This latency was fitted to the authors'
published samples. The paper states only that a broadcast took about 15 ms, including a round trip and a disk write, but
a one-way latency of 7.5 ms doesn't reproduce the samples (150-155,latency=7-8).

Election timeouts are chosen at random and rounded to whole milliseconds, as in LogCabin, the implementation that the
paper measured.

One small discrepancy remains unexplained: at 150-155, the mean is about 7 % longer than in the published samples, and
the p95 is about 19 % longer.

At 150-150, the only source of randomness is the latency of the last heartbeat. Its spread of 1.8 ms is less than the
minimum latency, so every server becomes a candidate before it receives a vote request. Without jitter, the cluster
never elects a leader (150-150/no-jitter), whereas the paper's servers did so after at least 10 s. For this case only,
the simulation therefore models two imperfections of real machines: clock drift of up to 25 parts per million, and
timers that fire up to 50 µs late, as on Linux. Only the order of magnitude can be expected to match, so the median is
not checked. Each trial needs thousands of times as many elections as in the other cases, so this case is limited to 100
trials, or 20 without jitter.

Exercise: why doesn't the time without a leader keep decreasing as the timeouts get shorter?`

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

// figure16 contains the election times from the Raft paper and its published data, in milliseconds,
// keyed by election timeout range.
var figure16 = map[string]struct{ p50, mean, p95, p99 float64 }{
	"150-150": {p50: 41109, mean: 54336},
	"150-151": {1199, 1536, 4007, 6013},
	"150-155": {287.3, 345, 764, 1242},
	"150-175": {141, 164, 314, 467},
	"150-200": {146.5, 156, 296, 352},
	"150-300": {171, 181, 265, 415},
	"12-24":   {mean: 35},
}

// parseFigure16 parses a case name that specifies an election timeout range, such as "150-300".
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
		return c, fmt.Errorf("a timeout of less than %v ms would expire before the last heartbeat arrives", max(2, math.Ceil(digits.Milliseconds(maxLatency+time.Millisecond))))
	case high > 60_000:
		return c, errors.New("the timeout must not exceed one minute")
	case noJitter && low != high:
		return c, errors.New("no-jitter requires equal minimum and maximum timeouts")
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

// neverElected returns the result rows for a case in which no trial is expected to elect a leader.
func neverElected(s Sample) []Row {
	return []Row{measured("trials", float64(s.Trials())), exactRow("leaders elected within 1000 timeouts", float64(len(s.Sorted(0))), 0)}
}

// electedLate returns the result rows for a fixed election timeout, with which split votes delay
// the election for a long time. For the paper's timeout of 150 ms, it checks that every election
// takes at least 9 s, slightly below the minimum in the paper.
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

// releasedMinimum is the shortest election time, in milliseconds, in the data published with the
// Raft paper for a fixed election timeout of 150 ms.
const releasedMinimum = 9865

// figure16Rows compares the measured election times with those in Figure 16 of the Raft paper. Two
// kinds of value are shown but not checked: results for timeout ranges narrower than 150-155 ms,
// which depend on the sub-millisecond behaviour of real clocks and threads, and the p99, which
// rests on only ten of the paper's 1000 trials.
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

// crashElection simulates the election that follows a leader crash, as in Figure 16 of the Raft
// paper.
type crashElection struct {
	config  raft.Config
	latency sim.Distribution
	// drift is the maximum relative error in each server's clock rate.
	drift float64
	// late is the maximum time by which an election timer may fire late.
	late time.Duration
	// timeLimit is the virtual time after which a trial is abandoned if no leader has been elected.
	timeLimit time.Duration
}

// measure crashes the leader and records the time, in milliseconds, until a new leader's first
// heartbeat has reached all the remaining followers.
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
	values[0] = digits.Milliseconds(w.Now() - old.crash)
	return nil
}

// drifts returns faults that give each surviving server a random clock drift.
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

// crashingLeader stands in for the leader of term 1. It sends a final heartbeat at the start of the
// simulation, and crashes at a random time before the next heartbeat is due. The heartbeat carries
// more log entries for followers with lower IDs, so that their logs differ in length.
type crashingLeader struct {
	env      node.Env
	servers  []node.ID
	interval time.Duration
	crash    time.Duration
}

// unequalLogs is the old leader's log, of which each follower receives a different prefix. With
// four followers, the prefixes range from four entries down to one.
var unequalLogs = someEntries(25)

// Start implements node.Handler.
func (l *crashingLeader) Start() {
	for i, id := range l.servers[1:] {
		entries := len(l.servers) - 1 - i
		l.env.Send(id, raft.AppendEntries{Term: 1, Entries: unequalLogs[:entries:entries]})
	}
	l.crash = l.env.Rand().N(l.interval)
	l.env.SetTimer(0, l.crash)
}

// Timeout implements node.Handler.
func (l *crashingLeader) Timeout(node.Timer) { l.env.Exit(errors.New("crash")) }

// Receive implements node.Handler.
func (*crashingLeader) Receive(node.ID, node.Message) {}

// Synced implements node.Handler.
func (*crashingLeader) Synced(node.Sync, error) {}

// survivor wraps a Raft server and increments a shared counter whenever the server first hears from
// a newly elected leader.
type survivor struct {
	*raft.Server
	term  raft.Term // term of the last new leader that this server heard from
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

// logCabinTimers wraps an Env to mimic the election timer of LogCabin, the implementation that the
// Raft paper measured. Timeouts are rounded to whole milliseconds, and may fire late to model
// operating system scheduling.
type logCabinTimers struct {
	node.Env
	late time.Duration // maximum extra delay
}

// SetTimer implements node.Env.
func (lt logCabinTimers) SetTimer(t node.Timer, after time.Duration) {
	if t == raft.ElectionTimer {
		after = after.Round(time.Millisecond)
		if lt.late > 0 {
			after += lt.Env.Rand().N(lt.late + 1)
		}
	}
	lt.Env.SetTimer(t, after)
}
