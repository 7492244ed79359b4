package maelstrom

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"quorumlab/internal/system/parallel"
	"quorumlab/internal/text/shell"
	"quorumlab/internal/tools/cli"
	"quorumlab/internal/tools/maelstrom/process"
	"quorumlab/lab"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/sim"
)

// test is one call of [Test].
type test struct {
	*Options // without the logs, which only one run writes
	logs     logFlags
	ctx      context.Context
	program  *program
	schedule sim.Schedule // of --schedule
	replay   *lab.Replay  // of --replay
	latest   latestProgress
}

// logFlags are the flags that ask for logs.
type logFlags struct{ stderr, netSend, netRecv bool }

func (o *Options) setLogs(l logFlags) {
	o.LogStderr = l.stderr
	o.LogNetSend = l.netSend
	o.LogNetRecv = l.netRecv
}

// run is a run that has ended.
type run struct {
	*lab.Result
	driver  *driver
	cluster *cluster
	twice   bool
	differs difference // of this seed, or else of another seed of the test
}

// difference shows that a program is not deterministic. Its zero value shows nothing.
type difference struct {
	seed uint64
	text string // the first output in which the two runs of the seed differ
}

func (d difference) exists() bool { return d.text != "" }

// protocolName is the protocol in reports and replay files.
const protocolName = "maelstrom"

// Test runs the seeds. The error is for bad options, files that can't be written, and an interrupt.
// After an interrupt there may be a report too, on what has run until then.
func Test(ctx context.Context, o Options) (*Report, error) {
	t, err := newTest(ctx, o)
	if err != nil {
		return nil, err
	}
	if t.program, err = findProgram(ctx, &o); err != nil {
		return nil, err
	}
	defer t.program.close()
	return t.execute()
}

// newTest returns a test without a program.
func newTest(ctx context.Context, o Options) (t *test, err error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	t = &test{Options: &o, ctx: ctx, logs: logFlags{o.LogStderr, o.LogNetSend, o.LogNetRecv}}
	o.setLogs(logFlags{})
	if o.Schedule != "" {
		if t.schedule, err = o.readSchedule(); err != nil {
			return nil, fmt.Errorf("--schedule: %w", err)
		}
	}
	if o.Replay != "" {
		if err := t.readReplay(); err != nil {
			return nil, fmt.Errorf("--replay: %w", err)
		}
	}
	return t, nil
}

func (t *test) execute() (*Report, error) {
	if t.Out != "" {
		if err := cli.MakeFolder(t.Out); err != nil {
			return nil, err
		}
	}
	report, shown := t.runSeeds()
	var interrupted error
	switch {
	case shown != nil && shown.Err != nil:
		return nil, shown.Err
	case shown == nil || t.ctx.Err() != nil && report.Outcome == linearizability.VerdictOK: // between two runs
		return nil, t.ctx.Err()
	case report.Outcome == linearizability.VerdictUnknown:
		interrupted = t.ctx.Err()
	}
	shrunk := t.shrink(shown)
	if shrunk != nil {
		summary := t.summary(shrunk)
		report.Shrunk = &summary
	}
	if t.Out == "" {
		return report, interrupted
	}
	defer t.Working("writing the report")()
	return report, cmp.Or(t.writeFiles(report, shown, shrunk), interrupted)
}

func (t *test) readReplay() error {
	r, err := lab.ReadReplayFile(t.Replay)
	if err != nil {
		return err
	}
	t.releasedMix = !strings.HasSuffix(r.Scenario, secondMix)
	if r.Protocol != protocolName || r.Scenario != t.scenarioName() || r.Servers > len(t.Nodes) || r.Config != nil {
		return fmt.Errorf("%s is from a test with other flags; use the command in its results.txt", t.Replay)
	}
	t.replay, t.Seed = &r, r.Seed
	return validateFaults(r.Schedule, r.Servers, 2*time.Hour)
}

// secondMix marks the workloads whose operations are drawn in another way than in release 0.3.
const secondMix = ", mix 2"

// scenarioName has the options that decide which operations a replay file means.
func (o *Options) scenarioName() string {
	name := fmt.Sprintf("%s, %d nodes, %d clients, rate %g, %g s", o.Workload, len(o.Nodes), o.clients(), o.Rate, o.TimeLimit)
	if defaults := Defaults(); o.KeyCount != defaults.KeyCount || o.MaxTxnLength != defaults.MaxTxnLength || o.MaxWritesPerKey != defaults.MaxWritesPerKey {
		name += fmt.Sprintf(", %d keys, %d steps, %d writes", o.KeyCount, o.MaxTxnLength, o.MaxWritesPerKey)
	}
	if !o.releasedMix && slices.Contains([]string{"lin-kv", "g-counter", "kafka"}, o.Workload) {
		name += secondMix
	}
	return name
}

// scenario returns the scenario of the test. If a run is given, it gets the driver.
func (t *test) scenario(r *run) lab.Scenario {
	s := lab.Scenario{
		Name: t.scenarioName(), Title: fmt.Sprintf("%s with %s", t.Workload, t.Bin), Servers: len(t.Nodes), Duration: t.delay + seconds(t.TimeLimit),
		World:   sim.Config{Network: sim.Network{Latency: sim.Constant(hop)}},
		Clients: slices.Repeat([]lab.Load{{Rate: t.Rate / float64(t.clients())}}, t.clients()),
		Faults:  func(r *rand.Rand, nodes int) sim.Schedule { return slices.Concat(t.faults(r, nodes), t.schedule) },
		Workload: lab.Workload{Name: t.Workload, Drain: time.Hour, Driver: func(ctx workload.Context) workload.Driver {
			d := newDriver(t.Options, ctx)
			if r != nil {
				r.driver = d
			}
			return d
		}},
	}
	// With Vary, the shrinker tries no other seeds. They would have other operations, and runs are costly.
	fixed := s
	s.Vary = func(uint64) lab.Scenario { return fixed }
	return s
}

// protocol returns the nodes as a protocol. If a run is given, it gets the cluster, with a recording.
func (t *test) protocol(o *Options, runner func() process.Runner, r *run) lab.Protocol {
	return lab.Protocol{
		Name: protocolName, Family: "Nodes", Title: t.Bin, Hosts: t.Nodes,
		Guarantees: lab.Guarantees{SafetyOnly: true, NoLeader: true, MayForget: true},
		Invariants: func() lab.Invariants { return nodeInvariants{} },
		Programs: func(w *sim.World, replay lab.Replay) lab.Programs {
			c := newCluster(t.ctx, o, w, replay, runner())
			if r != nil {
				r.cluster, c.records = c, true
				c.progress = t.newProgress(replay)
				t.latest.Store(c.progress)
			}
			return c
		},
	}
}

// run runs a seed, or a replay if one is given.
func (t *test) run(o *Options, seed uint64, replay *lab.Replay) *run {
	r := &run{}
	s, p := t.scenario(r), t.protocol(o, t.program.runner, r)
	if replay != nil {
		r.Result = replay.Run(s, p)
	} else {
		r.Result = lab.Run(s, p, seed)
	}
	if r.cluster != nil {
		r.Fingerprint = r.cluster.printed.Sum64() // the simulator's own leaves out the content of messages
	}
	return r
}

// measureStart starts the nodes once, and returns by how much they miss the usual time of the first call.
// Maelstrom starts its clock when they have answered, so a slow start must not use up the time limit.
// The seed is always the same, so that a run doesn't depend on the seeds before it.
func (t *test) measureStart() time.Duration {
	if t.replay != nil || t.program.realTime != "" { // a run in real time stands still until a program prints
		return 0
	}
	o := *t.Options
	o.onlyStarts = true
	o.Rate = 0
	o.Nemesis = nil
	o.TimeLimit = firstCall.Seconds()
	r := (&test{Options: &o, ctx: t.ctx, program: t.program}).run(&o, 1, nil)
	if r.Err != nil || r.cluster.failure != nil {
		return 0
	}
	return r.cluster.started.Truncate(firstCall)
}

// repeatEvery is the interval of the seeds that run twice, beginning with the first.
const repeatEvery = 10

// runSeeds runs all seeds, and returns the one to show: the first with the worst verdict.
func (t *test) runSeeds() (report *Report, shown *run) {
	defer t.Working("running", &t.latest)()
	t.delay = t.measureStart()
	report = &Report{Workload: t.Workload, Bin: shell.Line(append([]string{t.Bin}, t.Args...)...), RealTime: t.program.realTime, Seeds: make([]SeedResult, t.Seeds), command: t.Command, replay: t.Replay}
	workers := runtime.GOMAXPROCS(0)
	if t.program.realTime != "" {
		workers = 1 // runs would slow each other down
	}
	var mu sync.Mutex
	differences := make([]difference, t.Seeds)
	_ = parallel.For(t.ctx, workers, t.Seeds, func(i int) error { // the caller looks at the context
		r := t.runSeed(i)
		mu.Lock()
		defer mu.Unlock()
		if r.Err != nil {
			shown = r
			return r.Err
		}
		differences[i] = r.differs
		report.Seeds[i] = SeedResult{r.Seed, r.verdict().String(), fmt.Sprintf("%016x", r.Fingerprint), r.twice}
		if shown == nil || shown.Err == nil && cmp.Or(cmp.Compare(severity[shown.verdict()], severity[r.verdict()]), cmp.Compare(r.Seed, shown.Seed)) < 0 {
			shown = r
		}
		return nil
	}, nil)
	report.Seeds = slices.DeleteFunc(report.Seeds, func(s SeedResult) bool { return s.Verdict == "" }) // after an interrupt
	if shown != nil && shown.Err == nil {
		// Most seeds run only once, but none is repeatable if the program is not deterministic.
		shown.differs = cmp.Or(shown.differs, cmp.Or(differences...))
		report.Summary = t.summary(shown)
	}
	return report, shown
}

var severity = map[linearizability.Verdict]int{linearizability.VerdictUnknown: 1, linearizability.VerdictViolation: 2}

// runSeed runs the seed with an index, and maybe once more to see whether the program is deterministic.
func (t *test) runSeed(i int) *run {
	o, seed := t.Options, t.Seed+uint64(i)
	if i == 0 {
		o = new(*t.Options)
		o.setLogs(t.logs)
	}
	if t.program.realTime != "" || i%repeatEvery != 0 {
		return t.run(o, seed, t.replay)
	}
	both := parallel.Map(2, func(i int) *run { return t.run([]*Options{o, t.Options}[i], seed, t.replay) })
	return worseOf(both[0], both[1])
}

// worseOf compares two runs of a seed, and returns the one with the worse verdict, or else the first.
func worseOf(first, second *run) *run {
	if first.Err != nil {
		return first
	}
	if second.Err != nil {
		return second
	}
	worse := first
	if severity[second.verdict()] > severity[first.verdict()] {
		worse = second
	}
	if first.wasStopped() || second.wasStopped() {
		return worse
	}
	worse.twice = true
	if text := first.cluster.difference(second.cluster); text != "" {
		worse.differs = difference{worse.Seed, text}
	}
	return worse
}

// wasStopped reports whether a limit in real time may have ended the run.
func (r *run) wasStopped() bool {
	return r.Failure.Invariant == waits || r.Failure.Invariant == noVerdict
}

func (r *run) verdict() linearizability.Verdict {
	if r.Failure.Invariant == noVerdict {
		return linearizability.VerdictUnknown
	}
	return r.Verdict
}

// problem says what is wrong, or why there is no verdict.
func (r *run) problem() string {
	switch {
	case r.cluster.failure != nil:
		return r.cluster.failure.Detail
	case r.driver.violation() != nil:
		return r.driver.violation().Detail
	}
	return cmp.Or(r.Violation, r.driver.undecided)
}
