// Package drill tests a real broker. It starts its servers, injects faults while clients work, and
// checks that every confirmed message arrives.
//
// description.go reads how to start a broker, and layout.go chooses its ports and folders. faults.go
// makes the schedule, which drill.go runs on a cluster (cluster.go, package machine). aim.go chooses
// the moment of each fault, and drain.go empties the queues at the end. The clients (workload.go,
// publisher.go, package client) write to a ledger, from which result.go and page.go make the verdict.
// coverage.go says what an ok leaves open.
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

// The limits of the length of a drill.
const (
	Shortest = 5 * time.Second
	Longest  = time.Hour
)

// Config describes a drill. Errors name the flags of the command.
type Config struct {
	Broker   *Description
	Length   time.Duration // without the time that the broker needs to start and to recover
	Faults   []string      // nil: all that the broker and the system allow
	Seed     uint64
	Schedule sim.Schedule // replaces Length and Faults, unless it is nil
	Out      string       // folder for the page, the history, the schedule and the logs
	KeepData bool
	Progress io.Writer
}

// probe is replaced by tests.
var probe = machine.Probe

// drill is a running drill.
type drill struct {
	Config
	steps    []step
	cluster  cluster
	work     *workload
	result   Result
	stopLive func() // stops the consumer of the live queue
	drained  bool
	checked  int      // how often the queue rules were checked
	broken   []string // sentences about queue rules and offsets
	losses   []loss
}

// Run runs a drill. The program has to call [machine.Keep] if its argument is [machine.Command].
// An error means bad input. If the broker or the system fails, the verdict is unknown.
func Run(ctx context.Context, c Config) (*Result, error) {
	d := &drill{Config: c, result: Result{Broker: c.Broker.name, Seed: c.Seed, Faults: []Fault{}, Files: []string{}}}
	can := probe()
	unsupported, err := d.plan(map[*kind]error{pause: can.Pause, partition: can.Partition, power: can.Power})
	if err != nil {
		return nil, err
	}
	temporary, _ := filepath.Abs(os.TempDir()) // The servers run in other folders.
	if len(temporary) > 69 && can.Isolation != machine.Shared {
		return nil, errors.New("TMPDIR is too long for the sockets of a drill; want at most 69 bytes, such as /tmp")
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

// plan chooses the steps. It refuses faults that were asked for and that the system doesn't allow.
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
				d.result.Skipped = append(d.result.Skipped, fmt.Sprintf("The fault %s was left out: %v.", k.name, missing[k]))
			}
			return skip
		})
		schedule = generateSchedule(chosen, d.Broker.Servers, d.Length, random)
	}
	if d.steps, err = stepsOf(schedule, d.Broker.Servers, random); err != nil {
		return nil, fmt.Errorf("--schedule: %w", err)
	}
	if d.Schedule != nil && d.steps[len(d.steps)-1].end > Longest {
		return nil, fmt.Errorf("--schedule: want faults that end within %v", Longest)
	}
	for _, k := range kinds {
		if d.has(k) && missing[k] != nil {
			return fmt.Errorf("this system doesn't allow the fault %s: %w", k.name, missing[k]), nil
		}
	}
	return nil, nil
}

func (d *drill) has(k *kind) bool {
	return slices.ContainsFunc(d.steps, func(s step) bool { return s.kind == k })
}

// run returns why the drill could not be completed.
func (d *drill) run(ctx context.Context) error {
	w := d.work
	fmt.Fprintf(d.Progress, "Starting %s of %s. The clients use %s, and the schedule has %s.\n", names.Count(w.Servers, "server"), d.Broker.name, w.protocol.Name, names.Count(len(d.steps), "fault"))
	err := d.cluster.start(w.layout)
	if err == nil {
		err = d.await(ctx, d.cluster.notReady)
	}
	if err != nil {
		return fmt.Errorf("the cluster never came up: %w", err)
	}
	w.began = time.Now()
	defer background(ctx, w.publish)()
	d.stopLive = w.consume(ctx, liveQueue, 0)
	defer func() { d.stopLive() }()
	if _, err := d.catchUp(ctx); err != nil {
		return fmt.Errorf("the cluster never came up: %w", err)
	}
	if d.has(power) { // The files of the first start are old on a real machine.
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
		return fmt.Errorf("the queues could not be emptied: %w", err)
	}
	d.drained = true
	return nil
}

// inject runs a fault after a delay, and waits until the broker works again.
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
			d.result.Reason = fmt.Sprintf("%v had no effect, because messages were still confirmed there; command must start the broker itself", f)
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

// hadNoEffect reports whether a server that should be stopped has confirmed a new message.
func (d *drill) hadNoEffect(s step, began time.Duration) bool {
	if s.kind == pause {
		began += 5 * time.Second // Nothing waits until SIGSTOP has stopped all threads.
	}
	direct := !d.work.protocol.IsLog || len(s.servers) == d.Broker.Servers // Kafka's clients choose their server.
	return s.kind != partition && direct && d.work.confirmedSince(began, func(m *message) bool { return slices.Contains(s.servers, m.server()) })
}

func (d *drill) hasRules() bool { return d.Broker.Client.QueueRules && d.work.protocolName == "amqp" }

// await waits until nothing is pending.
func (d *drill) await(ctx context.Context, pending func() string) error {
	const poll = 50 * time.Millisecond
	for left := d.Broker.Timeout; ; left -= poll { // A clock would go on while the drill itself is stopped.
		if _, err := order(d.cluster.all, machine.Report); err != nil {
			return err
		}
		if reason := pending(); reason == "" {
			return nil
		} else if left <= 0 {
			return fmt.Errorf("after the timeout of %v, %s", d.Broker.Timeout, reason)
		}
		if err := sleep(ctx, poll); err != nil {
			return err
		}
	}
}

// awaitPassage waits until a new message of every publisher has arrived.
func (d *drill) awaitPassage(ctx context.Context) error {
	since := d.work.now()
	return d.await(ctx, func() string { return d.work.stalled(since) })
}

// catchUp waits until all servers work, and consumes the backlog. What was sent before the returned
// time has then arrived or was overtaken, so a later fault is not to blame if it is missing.
func (d *drill) catchUp(ctx context.Context) (time.Duration, error) {
	d.work.focus.Store(catchingUp)
	defer d.work.focus.Store(noFocus)
	if err := d.await(ctx, d.cluster.notReady); err != nil {
		return never, err
	}
	if d.work.protocol.IsLog { // The fault may have removed records that were already read.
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
