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

// A test has three parts, and a good order to read them is:
//
//   - The run: run.go makes the requests. broker.go is the program of the broker's machines, and amqp.go and
//     publishers.go make it fail as other brokers do. faults.go, program_faults.go and actions.go draw what
//     goes wrong. demand.go starts only the protocols that the programs use.
//   - The verdict: backlog.go watches the queues from inside the broker, loss.go notes the messages that it
//     drops, and check.go waits until all is well.
//   - The explanation: wire.go decodes what programs and broker send, and journal.go lists the steps of each
//     message. report.go turns those into text, and picture.go into the page's picture. advice.go says what to do.

// System is an application with producers and consumers. It needs Programs.
type System struct {
	// Programs run on machines with these host names, and start again when they crash or end.
	Programs programs.Named
	// Setup runs once, before the broker answers the programs. It can declare queues or create topics.
	Setup func() error
	// Request makes the application do something, such as taking order n. It gets 1, 2, 3 and so on, on a
	// machine that never fails. Calls may overlap. An error means that the request may or may not have had
	// an effect. Return one for any refusal, such as the HTTP status 503, which http.Post doesn't count as
	// an error. Without Request, the programs must publish by themselves, also after the faults.
	Request func(n int) error
	// Check examines the result, after the faults and when the queues are empty. It is repeated while it
	// returns an error, for up to Settle. Name the message in the error, as in "order 17 was charged twice":
	// the report follows the messages whose bodies contain its first number or ID.
	Check func(End) error

	// AllowLoss switches off the check No Message Lost, for programs that may miss confirmed messages.
	AllowLoss bool
	// RestartAfterPanic makes a panic end only its program, which starts again. Otherwise it fails the run.
	RestartAfterPanic bool

	// Faults are the kinds that may happen. The default is all.
	Faults Faults
	// Startup is the time that the programs get to subscribe, before the first request and the first fault.
	// The default is 6 seconds.
	Startup time.Duration
	// Settle is the time that they get to recover after the faults. The default is 90 seconds. A consumer
	// that works off a backlog gets up to ten times as long.
	Settle time.Duration
	// Seeds is the number of runs; zero means 20.
	Seeds int
}

// End is what Check knows of a run.
type End struct {
	// Accepted lists the requests that have returned nil, in ascending order.
	Accepted []int

	hosts  []string // from S1 on
	copies string   // the folder for the copies of their disks
}

// Path returns the path of a copy of a program's file or folder, as it is now. The host is the program's
// name, or one such as billing2. A relative name begins in the folder in which the program starts. The
// files beside it are copied too, so SQLite finds its log.
func (e End) Path(host, name string) string {
	i := slices.Index(e.hosts, host)
	if i < 0 {
		panic(fmt.Sprintf("mqsim: there is no host %q; use one of %v", host, e.hosts))
	}
	root := path.Join(e.copies, host)
	if err := copyDiskOnce(serverID(i), root); err != nil {
		panic(fmt.Sprintf("mqsim: the files of %s can't be copied: %v", host, err))
	}
	if path.IsAbs(name) {
		return path.Join(root, name)
	}
	return path.Join(root, "srv", host, name)
}

// copyDiskOnce copies the files of a machine to a folder, unless that exists. Check gets copies because the
// program still runs, and opening a database may change it.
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

// serverID returns the machine with an index in the list of hosts.
func serverID(index int) node.ID { return node.ID(index + 1) }

// Test runs the system with many seeds. It has the flags of [programs.Test].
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
		// Method generateScenario draws the faults instead.
		Faults: func(*rand.Rand, int) sim.Schedule { return nil },
		// The checks of this package decide whether the programs recover. They may exit until the broker is back.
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
		Aliases:     []string{"rabbitmq", "mosquitto", "kafka"}, // as Compose files call their brokers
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
		return errors.New("the field Programs is empty; " +
			"add your producers and consumers with programs.Func or programs.Command")
	case usesBrokerName:
		return errors.New("the field Programs has the name broker, which the test uses itself; choose another")
	case s.Faults&^allFaults != 0:
		return fmt.Errorf("the field Faults is %d; combine constants such as mqsim.Disconnects | mqsim.Kills", s.Faults)
	case s.Faults.has(Cancellations) && !s.Faults.has(BrokerCrashes):
		return errors.New("the field Faults has Cancellations, which happen only when a server crashes; " +
			"add mqsim.BrokerCrashes")
	case !validWait(s.Startup) || !validWait(s.Settle):
		return fmt.Errorf("the field Startup is %v, and Settle is %v; "+
			"want times from time.Second to time.Hour, or 0 for the defaults", s.Startup, s.Settle)
	case s.Seeds < 0:
		return fmt.Errorf("the field Seeds is %d; want a positive number, or 0 for the default", s.Seeds)
	}
	return nil
}

// validWait checks Startup or Settle. The lower limit catches a number without a unit, such as 30.
func validWait(d time.Duration) bool { return d == 0 || time.Second <= d && d <= time.Hour }
