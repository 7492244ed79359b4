package programs

// Test builds the test binary again, with a changed toolchain (package toolchain), and starts one
// process for each run (hub.go). Functions and clients live in that process, in a testing/synctest
// bubble on one processor. They are separated by what they see: each has its own address, folder, clock
// and output (kernel, in serve.go, files.go and socket.go). Each life of a Command is a child of that
// process, with its own bubble and kernel (child.go).

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/node"
	"quorumlab/programs/internal/hook"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// Cluster is a program under test: what runs on the servers, what clients do, and which faults
// happen. It needs Programs or Main, and Client or Step.
type Cluster struct {
	// Programs names what runs on the servers. It replaces Servers and Main.
	Programs Named
	// Localhost lets ports of each machine lead to a program, as a proxy would: with {5672: "broker"},
	// connections to localhost:5672 go to that port of the broker's machines, in turn. A machine that
	// listens on the port itself keeps it.
	Localhost map[int]string

	// Servers is the number of servers; zero means 3.
	Servers int
	// Main runs the program of a server, from each boot on. Its process ends when Main returns, and
	// starts again half a second later. All servers and their restarts share the variables of packages.
	Main func(m *Machine) error
	// Client runs on a client machine when it boots. It returns the function that performs the
	// client's operations. That function may be called concurrently. It returns the answer, see
	// [Operation]. After an error, the outcome is unknown, unless the error is from [NoEffect].
	// Package httpkv has a ready-made client for a key-value store over HTTP.
	Client func(m *Machine) func(Operation) (result any, err error)

	// Step replaces Client and Workload if linearizability is not what the service promises.
	// Each client calls Step again and again, and draws from r what to do. An error means that the step
	// has not worked, which faults may cause. Clients can note what they saw in package variables.
	Step func(m *Machine, r *rand.Rand) error
	// Check runs once on C1, after the last step or operation, and at least Settle after the last fault. An error
	// fails the run; a *node.Violation also names the broken promise. Check has two minutes.
	// See [Deliveries] and [Convergence] for ready-made checks. Like the other functions, it may also call
	// t.Error or t.Fatal.
	Check func(m *Machine) error
	// Invariant is called whenever a program has done something, and fails the run as Check does. It
	// sees what programs have published, and the package variables of functions and clients. It must
	// not wait, or use the network or files.
	Invariant func(State) error
	// MayMiss names assertions that this test needn't reach, see Sometimes in package expect.
	MayMiss []string

	// Workload makes the operations and checks their results. The default is a key-value store, see
	// [lab.KeyValueWorkload].
	Workload lab.Workload
	// Clients says how often clients call. The default is two clients that call every 100 ms.
	Clients []lab.Load
	// ValueSize makes values such as "v12" longer: they get between half as many bytes and this many.
	// Histories show the short ones. With the default Faults, each seed draws a size of up to 12 KB.
	ValueSize int
	// Faults draws the faults of a run. Without it, each seed draws [Faults], or lets a minority of the
	// servers never return. It then also draws the defaults of Clients, ValueSize and World, and the
	// number of keys.
	Faults func(r *rand.Rand, servers int) sim.Schedule
	// Duration is how long clients call. If it is too short for the service to recover from the
	// faults, it is extended. The default is 10 seconds.
	Duration time.Duration
	// Settle is how long the service may need after the last fault; zero means 15 seconds.
	Settle time.Duration
	// Timeout is how long a client waits for an operation; zero means 2 seconds. After that, the outcome is
	// unknown. Once the service has had time to settle, such an operation fails the run. Step has no timeout.
	Timeout time.Duration
	// SafetyOnly switches off the checks that the service recovers, and that no server keeps exiting.
	SafetyOnly bool
	// RestartAfterPanic makes a panic end only its server's program, which starts again as after os.Exit(2).
	// Otherwise a panic fails the run.
	RestartAfterPanic bool
	// KeepWrites makes a crash end only the program, as kill -9 does. Otherwise the power of the
	// machine fails, and an arbitrary part of the data that was not synced is lost.
	KeepWrites bool
	// Kills is the share of the crashes that end only the program, from 0 to 1. KeepWrites means 1.
	Kills float64
	// POSIX makes a disk keep only what POSIX promises: a new name needs a sync of its folder, and
	// appended data may have holes. Otherwise it behaves like ext4.
	POSIX bool
	// EveryCrashPoint replaces the faults and the seeds. It repeats one run with a crash after each call
	// of a server that changes a file, syncs, sends or receives, see [sim.CrashPoint]. Only the calls
	// within Duration count, whose default is then one second. The run is that of seed 1, or of -seed.
	EveryCrashPoint bool
	// NoSwitches lets each goroutine run until it waits. Otherwise, three seeds in eight also interrupt
	// goroutines at locks, channel operations, atomic values and go statements.
	NoSwitches bool
	// DiskSize is how many bytes the files of a machine may have. Zero means that they never fill it.
	DiskSize int64
	// Date is when each run begins. The default is 1 December 2026, 00:00 UTC.
	Date time.Time
	// Seeds is the number of runs; zero means 20.
	Seeds int
	// World describes the network and the disks. The default is a quiet data centre.
	World sim.Config

	randomized randomized
	layout     layout
	extension  hook.Extension
}

func init() {
	hook.Extend = func(cluster any, e hook.Extension) { cluster.(*Cluster).extension = e }
	hook.MachineAt = machineAt
	hook.Timeout = func(machine any) time.Duration { return machine.(*Machine).timeout }
}

// State is what the running programs have published with package expect, by machine name and key.
type State map[string]map[string]string

// calls counts the calls of Test by the name of the test.
var calls = struct {
	sync.Mutex
	of map[string]int
}{of: make(map[string]int)}

// Test runs the program of a cluster with many seeds. It works like [lab.Test]: the flags -seed,
// -seeds, -schedule and -artifacts, the checks and the report are the same.
//
// It begins with a run without faults, and stops if a kind of operation, such as a write, never succeeds.
//
// With -artifacts, it also writes a log file for each machine. -debug db2@3.5s, with -seed or -schedule,
// makes a machine wait for a debugger at that virtual time.
//
// Each run has its own process, in which functions and clients live. It is the test binary, built again
// with an overlay for the Go toolchain (see package toolchain).
func Test(t *testing.T, c Cluster) {
	t.Helper()
	calls.Lock()
	calls.of[t.Name()]++
	call := calls.of[t.Name()]
	calls.Unlock()
	switch {
	case (c.Main == nil) == (len(c.Programs) == 0) || (c.Client == nil) == (c.Step == nil):
		t.Fatal("programs.Test: the cluster needs either Programs or Main, and either Client or Step")
	case !c.Date.IsZero() && (c.Date.Year() < 2001 || c.Date.Year() > 2150):
		t.Fatalf("programs.Test: Date is %v; want a year from 2001 to 2150", c.Date)
	case !(c.Kills >= 0 && c.Kills <= 1):
		t.Fatalf("programs.Test: Kills is %v; want a share from 0 to 1", c.Kills)
	case c.ValueSize < 0 || c.ValueSize > 16<<20:
		t.Fatalf("programs.Test: ValueSize is %d; want a number of bytes up to %d", c.ValueSize, 16<<20)
	case c.EveryCrashPoint && c.Faults != nil:
		t.Fatal("programs.Test: EveryCrashPoint replaces the faults; leave out Faults")
	case c.Duration < 0 || c.Settle < 0:
		t.Fatalf("programs.Test: Duration is %v, and Settle is %v; want positive times, or 0 for the defaults", c.Duration, c.Settle)
	case c.Timeout != 0 && (c.Timeout < 10*time.Millisecond || c.Timeout > time.Hour):
		t.Fatalf("programs.Test: Timeout is %v; want a time from 10*time.Millisecond to time.Hour, or 0 for the default", c.Timeout)
	case c.DiskSize < 0:
		t.Fatalf("programs.Test: DiskSize is %d; want a number of bytes, or 0 for no limit", c.DiskSize)
	}
	if err := c.layOut(); err != nil {
		t.Fatalf("programs.Test: %v", err)
	}
	c = c.withDefaults()
	if os.Getenv(inProcess) != "" {
		serve(t, c, call)
		return
	}
	stop, err := c.parseBreakpoint(testflags.Debug)
	if err != nil {
		t.Fatal(err)
	}
	b, assertions, err := c.build(t)
	if err != nil {
		t.Fatal(err)
	}
	b.test = t.Name()
	b.call = call
	b.options.Debug = stop
	failedFirst := c.tryWithoutFaults(t, b)
	seen := reach{reached: make(map[string]bool), targetLines: make(map[string]bool)}
	s := c.scenario(func(w *sim.World, r lab.Replay) lab.Programs {
		run := newRun(w, b.start(r, false), r, c, false)
		run.reach = &seen
		return run
	})
	if c.EveryCrashPoint && testflags.Schedule == "" {
		s = c.tryEveryCrashPoint(t, s)
	}
	lab.Test(t, s)
	// A test with its own Faults may rely on them, and rightly fail without them.
	if failedFirst != nil && c.randomized.faults && !t.Failed() {
		t.Errorf("The seeds pass, but the first run, without faults, has failed: %s", firstReport(t, failedFirst))
	}
	if b.started.Load() > 0 { // otherwise -run has chosen other tests
		c.conclude(t, &seen, assertions)
		for _, pkg := range b.oldTimers {
			note(t, fmt.Sprintf("The go.mod of %s selects the timers of Go 1.22, but virtual time needs asynctimerchan=0. This test misses bugs in which a timer's channel has a stale value after Stop or Reset.", pkg))
		}
	}
}

// conclude reports what concerns all runs of a test.
func (c Cluster) conclude(t *testing.T, seen *reach, assertions []assertion) {
	t.Helper()
	missed := seen.missed(assertions, c.MayMiss)
	oneSeed := testflags.Schedule == "" && testflags.Given("seed") && testflags.Seeds == 0
	if missed != nil && !oneSeed && testflags.Schedule == "" && !t.Failed() {
		t.Errorf("No run has reached these assertions. Add seeds or faults, or list the names in MayMiss:\n  %s", strings.Join(missed, "\n  "))
	}
	for _, line := range slices.Sorted(maps.Keys(seen.targetLines)) {
		if !seen.targetLines[line] && !oneSeed && !t.Failed() {
			t.Errorf("No crash point has struck after %s, so it was not tested. If the source has changed, correct the line; it needs a call that changes a file, syncs, sends or receives.", line)
		}
	}
	// The users of mqsim write no schedules, so only its files need this.
	if c.layout != nil && t.Failed() && (c.extension.Program == "" || testflags.Artifacts()) {
		t.Logf("After -schedule and in replay files, the servers have numbers: %v", c.layout)
	}
	if seen.loop != "" && !t.Failed() {
		note(t, fmt.Sprintf("With seed %d, %s", seen.seed, seen.loop))
	}
	if c.hasFunctions() {
		note(t, "Servers that are functions share their package variables, also across crashes. If they keep state there, this test misses its loss; use programs.Command.")
	}
}

func (c Cluster) hasFunctions() bool {
	return c.Main != nil || slices.ContainsFunc(c.layout, func(s server) bool { return s.versions[0].main != nil && s.Program != c.extension.Program })
}

// note prints a text even if the test passes.
func note(t *testing.T, text string) {
	t.Helper()
	if testing.Verbose() || t.Failed() {
		t.Log("Note: " + text)
	} else { // go test shows no log of a test that passes
		fmt.Printf("%s: Note: %s\n", t.Name(), text)
	}
}

// layOut gives the named programs their machines.
func (c *Cluster) layOut() (err error) {
	if c.layout, err = c.Programs.layout(); err != nil {
		return err
	}
	for _, port := range slices.Sorted(maps.Keys(c.Localhost)) {
		if port < 1 || port > 65535 || c.layout.named(c.Localhost[port]) == nil {
			return fmt.Errorf("port %d of Localhost leads to %q; want a port from 1 to 65535, and a name from Programs", port, c.Localhost[port])
		}
	}
	if c.layout != nil && c.Servers != 0 {
		return errors.New("the named programs decide how many servers there are; leave out Servers, and use Times")
	}
	if c.EveryCrashPoint && slices.ContainsFunc(c.layout, func(s server) bool { return len(s.versions) > 1 }) {
		return errors.New("EveryCrashPoint replaces all faults, also upgrades; leave out UpgradeTo")
	}
	for _, id := range c.layout.named(c.extension.Program) {
		c.layout.at(id).Aliases = c.extension.Aliases
	}
	c.Servers += len(c.layout)
	return nil
}

// scenario returns the cluster as a scenario of package lab. Its only protocol is the program.
func (c Cluster) scenario(start func(w *sim.World, r lab.Replay) lab.Programs) lab.Scenario {
	work := adapted(c.Workload)
	if c.Step != nil {
		work = stepWorkload
	}
	title := "faults"
	if c.hasFunctions() { // for pages and plots
		title = "faults, but package variables are shared and survive crashes"
	}
	s := c.varied(lab.Scenario{
		Name:     "faults",
		Title:    title,
		Servers:  c.Servers,
		World:    c.World,
		Workload: work,
		Clients:  c.Clients,
		Faults:   c.layout.withUpgrades(c.Faults),
		Duration: c.Duration,
		Settle:   c.Settle,
		Timeout:  c.Timeout,
		Protocols: []lab.Protocol{{
			Name: "program", Family: "Program", Title: "the program under test",
			Server:     func([]node.ID, func() rsm.StateMachine, lab.Settings) node.Factory { return nil }, // not used
			Programs:   start,
			Hosts:      c.layout.hosts(),
			Switches:   c.switches,
			Performs:   c.extension.Performs,
			Guarantees: lab.Guarantees{SafetyOnly: c.SafetyOnly, RepairsDisks: true},
			Messages:   messageTypes,
		}},
	}.WithSeeds(c.Seeds))
	if c.extension.Scenario == nil {
		return s
	}
	return c.extension.Scenario(s, c.layout.hosts())
}

// withDefaults returns the cluster with its defaults.
func (c Cluster) withDefaults() Cluster {
	c.randomized = c.toRandomize()
	if c.Duration == 0 && c.EveryCrashPoint {
		c.Duration = time.Second
	}
	if c.Servers == 0 {
		c.Servers = 3
	}
	if c.Workload.Client == nil {
		c.Workload = lab.KeyValueWorkload(3, false)
	}
	if c.Clients == nil {
		c.Clients = []lab.Load{{Sessions: 1, Think: 100 * time.Millisecond}, {Sessions: 1, Think: 100 * time.Millisecond}}
	}
	if c.Faults == nil {
		c.Faults = Faults
	}
	if c.KeepWrites {
		c.Kills = 1
	}
	if c.Duration == 0 {
		c.Duration = 10 * time.Second
	}
	if c.Date.IsZero() {
		c.Date = time.Date(2026, time.December, 1, 0, 0, 0, 0, time.UTC)
	}
	if c.Settle == 0 {
		c.Settle = 15 * time.Second
	}
	if c.Timeout == 0 {
		c.Timeout = 2 * time.Second
	}
	if c.Seeds == 0 {
		c.Seeds = 20
	}
	if reflect.ValueOf(c.World).IsZero() {
		c.World = sim.Config{
			Network: sim.Network{Latency: sim.LogNormal(time.Millisecond, 0.3)},
			Disk:    sim.DiskTiming{Sync: sim.LogNormal(time.Millisecond, 0.5)},
		}
	}
	return c
}
