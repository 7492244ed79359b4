package mqsim

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/server"
	"quorumlab/node"
	"quorumlab/programs"
	"quorumlab/programs/internal/hook"
	"quorumlab/sim"
)

// The implementation has three parts, which are best read in this order:
//
//   - Running the system: run.go issues the requests. broker.go is the program on the broker's
//     machines, and amqp.go and publishers.go make it fail in the ways that other brokers do.
//     faults.go, program_faults.go and actions.go generate the faults. demand.go starts only the
//     protocols that the programs use.
//   - Reaching a verdict: backlog.go monitors the queues from inside the broker, loss.go records
//     dropped messages, and check.go waits for the system to recover.
//   - Explaining a failure: wire.go decodes the traffic between the programs and the broker, and
//     journal.go records the steps of each message. report.go turns these steps into text,
//     picture.go turns them into the diagram in the HTML report, and advice.go suggests fixes.

// System describes an application that consists of producers and consumers. Only Programs is
// required.
type System struct {
	// Programs specifies the application's programs, by host name. Each program is restarted if it
	// crashes or exits.
	Programs programs.Named
	// Setup runs once, before the broker starts to serve the programs. Use it to declare queues or
	// create topics.
	Setup func() error
	// Request makes the application perform one unit of work, such as placing order n. It is called
	// with n = 1, 2, 3 and so on, possibly concurrently, on a machine that never fails. An error
	// means that the request may or may not have taken effect. Return an error for every rejected
	// request, including HTTP status 503, which http.Post does not treat as an error. If Request is
	// nil, the programs must publish on their own, both during and after the faults.
	Request func(n int) error
	// Check verifies the final state, once the faults have ended and the queues have drained. If it
	// returns an error, it is retried for up to Settle. The error should identify the affected
	// message, as in "order 17 was charged twice", because the failure report traces the messages
	// whose bodies contain the first number or ID in the error.
	Check func(End) error

	// AllowLoss disables the No Message Lost check, for applications that can tolerate losing
	// confirmed messages.
	AllowLoss bool
	// RestartAfterPanic restarts a program that panics. By default, a panic fails the run.
	RestartAfterPanic bool

	// Faults specifies which kinds of faults may be injected. If zero, all kinds are enabled.
	Faults Faults
	// Startup is the time that the programs are given to subscribe, before the first request and
	// the first fault. If zero, it defaults to 6 seconds.
	Startup time.Duration
	// Settle is the time that the programs are given to recover after the faults. If zero, it
	// defaults to 90 seconds. A consumer that is steadily reducing a backlog is given up to ten
	// times as long.
	Settle time.Duration
	// Seeds is the number of runs, up to 100,000. If zero, it defaults to 20.
	Seeds int
}

// End describes the final state of a run, for use by [System.Check].
type End struct {
	// Accepted lists the request numbers for which Request returned nil, in ascending order.
	Accepted []int

	hosts  []string // host names, starting with S1
	copies string   // directory for the copies of the hosts' disks
}

// Path returns the path of a snapshot of one of a program's files or directories. The host is the
// program's name, or a machine name such as billing2. A relative name is resolved against the
// program's initial working directory. Neighbouring files are copied too, so that SQLite can find
// its journal. Path panics if the host does not exist.
func (e End) Path(host, name string) string {
	i := slices.Index(e.hosts, host)
	if i < 0 {
		panic(fmt.Sprintf("mqsim: unknown host %q; want one of %v", host, e.hosts))
	}
	root := path.Join(e.copies, host)
	if err := copyDiskOnce(serverID(i), root); err != nil {
		panic(fmt.Sprintf("mqsim: cannot copy the files of %s: %v", host, err))
	}
	if path.IsAbs(name) {
		return path.Join(root, name)
	}
	return path.Join(root, "srv", host, name)
}

// copyDiskOnce copies a machine's files to dir, unless dir already exists. Check works on copies
// because the program is still running, and opening a database may modify it.
func copyDiskOnce(machine node.ID, dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	files, err := hook.ReadDisk(machine)
	if err != nil {
		return err
	}
	return os.CopyFS(dir, files)
}

// serverID returns the machine ID for an index into the list of hosts.
func serverID(index int) node.ID { return node.ID(index + 1) }

// Test runs the system with many seeds. It supports the same flags as [programs.Test].
func Test(t *testing.T, s System) {
	t.Helper()
	if err := s.validate(); err != nil {
		t.Fatalf("mqsim.Test: %v", err)
	}
	r := newRun(s.withDefaults())
	cluster := programs.Cluster{
		Programs: maps.Clone(r.Programs),
		Localhost: map[int]string{
			server.AMQP.Port:  brokerName,
			server.MQTT.Port:  brokerName,
			server.Kafka.Port: brokerName,
		},
		Step: func(*programs.Machine, *rand.Rand) error {
			r.startRequest()
			return nil
		},
		Check: r.check,
		// The faults come from generateScenario instead.
		Faults: func(*rand.Rand, int) sim.Schedule { return nil },
		// This package has its own liveness checks, which allow programs to keep exiting until the
		// broker is available again.
		SafetyOnly: true,
		Settle:     time.Millisecond,
		Kills:      r.Faults.killFraction(),
		Seeds:      r.Seeds,
		Date:       runStart,

		RestartAfterPanic: r.RestartAfterPanic,
	}
	cluster.Programs[brokerName] = programs.Func(r.serveBroker).Times(brokerServers)
	hook.Extend(&cluster, hook.Extension{
		Scenario:    r.extendScenario,
		Program:     brokerName,
		Aliases:     []string{"rabbitmq", "mosquitto", "kafka"}, // typical service names in Docker Compose files
		Performs:    isAction,
		Rename:      func(text string) string { return withHostNames(text, r.hosts) },
		PanicAdvice: strings.TrimSpace(adviceSection(adviceForPanics)),
	})
	programs.Test(t, cluster)
}

func (s System) withDefaults() System {
	s.Faults = cmp.Or(s.Faults, allFaults)
	s.Startup = cmp.Or(s.Startup, 6*time.Second)
	s.Settle = cmp.Or(s.Settle, 90*time.Second)
	return s
}

func (s System) validate() error {
	_, usesBrokerName := s.Programs[brokerName]
	switch {
	case len(s.Programs) == 0:
		return errors.New("the Programs field is empty; " +
			"add your producers and consumers with programs.Func or programs.Command")
	case usesBrokerName:
		return errors.New(`the name "broker" in Programs is reserved for the simulated broker; choose another name`)
	case s.Faults&^allFaults != 0:
		return fmt.Errorf("invalid Faults value %d; want a combination of constants, such as mqsim.Disconnects | mqsim.Kills", s.Faults)
	case s.Faults.has(Cancellations) && !s.Faults.has(BrokerCrashes):
		return errors.New("the Faults field includes Cancellations, which occur only when a broker server crashes; " +
			"add mqsim.BrokerCrashes")
	case !validWait(s.Startup) || !validWait(s.Settle):
		return fmt.Errorf("invalid Startup %v or Settle %v; "+
			"want durations from time.Second to time.Hour, or 0 for the defaults", s.Startup, s.Settle)
	case s.Seeds < 0:
		return fmt.Errorf("invalid Seeds value %d; want a positive number, or 0 for the default", s.Seeds)
	}
	return nil
}

// validWait reports whether d is a valid value for Startup or Settle. The lower limit catches a
// number that lacks a unit, such as 30.
func validWait(d time.Duration) bool { return d == 0 || time.Second <= d && d <= time.Hour }
