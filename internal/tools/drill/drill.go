// Package drill tests a real message broker. It starts the broker's servers, injects faults while
// clients publish and consume, and checks that every confirmed message is delivered.
//
// The package is organised as follows:
//
//   - description.go parses the broker description, and layout.go assigns ports and directories.
//   - faults.go generates the fault schedule, which drill.go runs against a cluster (cluster.go and
//     package machine).
//   - aim.go chooses the exact time of each fault, and drain.go empties the queues at the end.
//   - The clients (workload.go, publisher.go and package client) record their operations in a
//     ledger.
//   - result.go computes the verdict from the ledger, and page.go writes the report.
//   - coverage.go describes the limitations of an ok verdict.
package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"quorumlab/internal/text/names"
	"quorumlab/internal/tools/cli"
	"quorumlab/internal/tools/drill/client"
	"quorumlab/internal/tools/drill/machine"
	"quorumlab/sim"
)

// Minimum and maximum duration of a drill.
const (
	Shortest = 5 * time.Second
	Longest  = time.Hour
)

// Config configures a drill. Errors about its fields refer to the corresponding command-line flags.
type Config struct {
	Broker   *Description
	Length   time.Duration // duration, excluding the broker's startup and recovery time
	Faults   []string      // kinds of fault to inject; nil means all that the broker and system support
	Seed     uint64
	Schedule sim.Schedule // if not nil, overrides Length and Faults
	Out      string       // directory for the report, history, fault schedule and logs
	KeepData bool
	Progress io.Writer
}

// probe detects the system's capabilities. It is a variable so that tests can override it.
var probe = machine.Probe

// drill holds the state of a running drill.
type drill struct {
	Config
	steps    []step
	cluster  cluster
	work     *workload
	result   Result
	stopLive func() // stops the consumer of the live queue
	drained  bool
	checked  int      // number of times that the queue rules were checked
	broken   []string // descriptions of queue rule and offset violations
	losses   []loss
}

// Run runs a drill. It re-executes the current program with the argument [machine.Command], and the
// program must respond by calling [machine.Keep].
//
// Run returns an error for bad input. A failure of the broker or the system is reported as an
// unknown verdict instead.
func Run(ctx context.Context, c Config) (*Result, error) {
	d := &drill{Config: c, result: Result{Broker: c.Broker.name, Seed: c.Seed, Faults: []Fault{}, Files: []string{}}}
	can := probe()
	unsupported, err := d.plan(map[*kind]error{pause: can.Pause, partition: can.Partition, power: can.Power})
	if err != nil {
		return nil, err
	}
	temporary, _ := filepath.Abs(os.TempDir()) // The servers run in different working directories.
	if len(temporary) > 69 && can.Isolation != machine.Shared {
		return nil, errors.New("TMPDIR is too long for the drill's Unix sockets; want a path of at most 69 bytes, such as /tmp")
	}
	root, err := os.MkdirTemp(temporary, "quorumlab-drill-")
	if err != nil {
		return nil, err
	}
	defer func() {
		if d.result.Data == "" {
			_ = os.RemoveAll(root)
		}
	}()
	l, err := newLayout(c.Broker, machine.Config{Root: root, KeepFiles: c.KeepData, Isolation: can.Isolation, Forgetful: d.has(power)})
	if err != nil {
		return nil, err
	}
	d.work = &workload{layout: l, ledger: newLedger(len(queues) * l.Servers), protocol: client.Protocols[l.protocolName]}
	d.result.Protocol = l.protocolName
	if unsupported != nil {
		return &d.result, d.computeVerdict(unsupported)
	}
	if err := cli.MakeFolder(c.Out); err != nil {
		return nil, err
	}
	if c.KeepData {
		d.result.Data = root
	}
	defer d.cluster.close()
	failure := d.run(ctx)
	if ctx.Err() != nil {
		failure = errors.New("the drill was interrupted")
	}
	if err := d.computeVerdict(failure); err != nil {
		return nil, err
	}
	return &d.result, d.write()
}

// plan decides which faults to inject and when, and stores them in d.steps. If the user requested a
// fault that this system does not support, the first result explains why. The second result reports
// invalid input.
func (d *drill) plan(missing map[*kind]error) (unsupported, err error) {
	random, schedule := rand.New(rand.NewPCG(d.Seed, 0)), d.Schedule
	if schedule == nil {
		chosen, err := kindsNamed(d.Faults, d.Broker.Servers)
		if err != nil {
			return nil, err
		}
		chosen = slices.DeleteFunc(chosen, func(k *kind) bool {
			skip := d.Faults == nil && missing[k] != nil
			if skip {
				d.result.Skipped = append(d.result.Skipped, fmt.Sprintf("Skipped %s faults: %v.", k.name, missing[k]))
			}
			return skip
		})
		schedule = generateSchedule(chosen, d.Broker.Servers, d.Length, random)
	}
	if d.steps, err = stepsOf(schedule, d.Broker.Servers, random); err != nil {
		return nil, fmt.Errorf("--schedule: %w", err)
	}
	if d.Schedule != nil && d.steps[len(d.steps)-1].end > Longest {
		return nil, fmt.Errorf("--schedule: all faults must end within %v", Longest)
	}
	for _, k := range kinds {
		if d.has(k) && missing[k] != nil {
			return fmt.Errorf("this system does not support %s faults: %w", k.name, missing[k]), nil
		}
	}
	return nil, nil
}

func (d *drill) has(k *kind) bool {
	return slices.ContainsFunc(d.steps, func(s step) bool { return s.kind == k })
}

// run starts the cluster, injects the faults and drains the queues. It returns an error if the
// drill could not be completed.
func (d *drill) run(ctx context.Context) error {
	w := d.work
	fmt.Fprintf(d.Progress, "Starting %s of %s. The clients use %s, and the schedule has %s.\n", names.Count(w.Servers, "server"), d.Broker.name, w.protocol.Name, names.Count(len(d.steps), "fault"))
	err := d.cluster.start(w.layout)
	if err == nil {
		err = d.await(ctx, d.cluster.notReady)
	}
	if err != nil {
		return fmt.Errorf("the cluster did not start: %w", err)
	}
	w.began = time.Now()
	defer background(ctx, w.publish)()
	d.stopLive = w.consume(ctx, liveQueue, 0)
	defer func() { d.stopLive() }()
	if _, err := d.catchUp(ctx); err != nil {
		return fmt.Errorf("the cluster did not start: %w", err)
	}
	// Sync the files created during the first start, because on a real machine they would have
	// become durable long ago.
	if d.has(power) {
		if _, err := order(d.cluster.servers, machine.Sync); err != nil {
			return err
		}
	}
	w.open()
	var at time.Duration
	for _, s := range d.steps {
		if err := d.inject(ctx, s, s.start-at); err != nil {
			return err
		}
		at = s.end
	}
	d.topUp(ctx, at)
	if err := d.drain(ctx); err != nil {
		return fmt.Errorf("the queues could not be drained: %w", err)
	}
	d.drained = true
	return nil
}

// inject waits for delay, injects one fault, and then waits for the broker to recover.
func (d *drill) inject(ctx context.Context, s step, delay time.Duration) error {
	if err := sleep(ctx, delay); err != nil {
		return err
	}
	w, number := d.work, len(d.result.Faults)
	withRules := func(run func(session) error) error {
		return w.attempt(ctx, number, fmt.Sprint("drill-rules-", number), "rules", run)
	}
	filled := d.hasRules() && withRules(func(s session) error { return client.FillRules(s.ctx, s.Endpoint) }) == nil
	if err := d.aim(ctx, s); err != nil {
		return err
	}
	f := Fault{Kind: s.name, Servers: string(s.target()), Start: w.now().Seconds(), noun: s.noun, affectsAll: len(s.servers) == d.Broker.Servers, checked: never, overtaken: w.progress()}
	forgotten, doubt, err := d.cluster.begin(s)
	if err != nil {
		return err
	}
	d.result.Reason = cmp.Or(d.result.Reason, doubt)
	f.Forgotten = forgotten.Writes
	f.ForgottenNames = forgotten.Names
	fmt.Fprintf(d.Progress, "%6.1fs  %s %s for %.1f s\n", f.Start, s.verb, f.Servers, (s.end - s.start).Seconds())
	began := w.now()
	if err = sleep(ctx, s.end-s.start); err == nil {
		if d.hadNoEffect(s, began) {
			d.result.Reason = fmt.Sprintf("%v had no effect, because messages were still being confirmed there; the description's command must start the broker process directly", f)
		}
		err = d.cluster.end(s)
	}
	f.End = w.now().Seconds()
	if err == nil {
		f.checked, err = d.catchUp(ctx)
	}
	d.result.Faults = append(d.result.Faults, f)
	if err != nil {
		return fmt.Errorf("the cluster did not recover from %v: %w", f, err)
	}
	if !filled || sleep(ctx, client.Expiry) != nil {
		return nil
	}
	err = withRules(func(s session) error {
		broken, err := client.CheckRules(s.Endpoint)
		for _, text := range broken {
			d.broken = append(d.broken, fmt.Sprintf("After %v, %s.", f, text))
		}
		return err
	})
	if err == nil {
		d.checked++
	}
	return nil
}

// hadNoEffect reports whether a server that the fault should have stopped confirmed a new message
// anyway.
func (d *drill) hadNoEffect(s step, began time.Duration) bool {
	if s.kind == pause {
		began += 5 * time.Second // Allow time for SIGSTOP to stop all threads, because we do not wait for that.
	}
	direct := !d.work.protocol.IsLog || len(s.servers) == d.Broker.Servers // Kafka clients choose their own server.
	return s.kind != partition && direct && d.work.confirmedSince(began, func(m *message) bool { return slices.Contains(s.servers, m.server()) })
}

func (d *drill) hasRules() bool { return d.Broker.Client.QueueRules && d.work.protocolName == "amqp" }

// await polls pending until it returns "". It returns an error if a server exits or the broker's
// timeout expires.
func (d *drill) await(ctx context.Context, pending func() string) error {
	const poll = 50 * time.Millisecond
	// Count polls rather than reading the clock, which would keep running while the drill itself is
	// suspended.
	for left := d.Broker.Timeout; ; left -= poll {
		if _, err := order(d.cluster.all, machine.Report); err != nil {
			return err
		}
		if reason := pending(); reason == "" {
			return nil
		} else if left <= 0 {
			return fmt.Errorf("timed out after %v: %s", d.Broker.Timeout, reason)
		}
		if err := sleep(ctx, poll); err != nil {
			return err
		}
	}
}

// awaitPassage waits until a new message from every publisher has been delivered.
func (d *drill) awaitPassage(ctx context.Context) error {
	since := d.work.now()
	return d.await(ctx, func() string { return d.work.stalled(since) })
}

// catchUp waits until all servers are working again, and consumes the backlog. Every message sent
// before the returned time has then either been delivered or been overtaken by newer messages, so
// its loss cannot be attributed to a later fault.
func (d *drill) catchUp(ctx context.Context) (time.Duration, error) {
	d.work.focus.Store(catchingUp)
	defer d.work.focus.Store(noFocus)
	if err := d.await(ctx, d.cluster.notReady); err != nil {
		return never, err
	}
	if d.work.protocol.IsLog { // Reread the log, because the fault may have removed records.
		d.stopLive()
		d.stopLive = d.work.consume(ctx, liveQueue, len(d.result.Faults))
	}
	defer d.work.consume(ctx, backlogQueue, len(d.result.Faults))()
	if err := d.awaitPassage(ctx); err != nil {
		return never, err
	}
	working := d.work.now()
	return working, d.awaitPassage(ctx)
}
