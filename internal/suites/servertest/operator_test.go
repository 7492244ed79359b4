package servertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/internal/server"
	"quorumlab/internal/system/resources"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/mq/broker"
	"quorumlab/programs"
	"quorumlab/sim"
)

// operatorScenario is a scenario that describes the operator's actions during one run.
type operatorScenario struct {
	name   string
	work   func(*operator)
	faults sim.Schedule
	// servers is the cluster size. If zero, it defaults to three.
	servers int
	// exhaustive marks a scenario that takes too long for the slow tier.
	exhaustive bool
	// bothProtocols marks a scenario that runs with both protocols, even in the slow tier.
	bothProtocols bool
}

// TestOperator runs most scenarios with only one protocol, alternating between Raft and Paxos.
func TestOperator(t *testing.T) {
	testflags.OnlySlow(t)
	for i, s := range operatorScenarios() {
		for j, protocol := range broker.Protocols() {
			if !s.exhaustive && (s.bothProtocols || j == i%2) {
				testOperatorScenario(t, s, protocol, 1)
			}
		}
	}
}

// TestOperatorExhaustive runs each scenario with both protocols and more seeds.
func TestOperatorExhaustive(t *testing.T) {
	testflags.OnlyExhaustive(t)
	for _, s := range operatorScenarios() {
		for _, protocol := range broker.Protocols() {
			testOperatorScenario(t, s, protocol, 2)
		}
	}
}

func testOperatorScenario(t *testing.T, s operatorScenario, protocol string, seeds int) {
	if runtime.GOOS != "linux" {
		t.Skip("package programs needs Linux")
	}
	t.Run(s.name+"/"+protocol, func(t *testing.T) {
		o := &operator{protocol: protocol, peerPort: peerPort, device: session{id: "device", version: 5}} // each run's process has a separate copy
		servers := cmp.Or(s.servers, 3)
		for i := range servers + 1 {
			o.machines = append(o.machines, &machine{id: i + 1})
		}
		o.members = o.machines[:servers]
		programs.Test(t, programs.Cluster{
			Servers:  len(o.machines),
			Main:     func(m *programs.Machine) error { return o.machines[m.Number()-1].main(m) },
			Step:     func(m *programs.Machine, r *rand.Rand) error { return o.begin(m, r, s.work) },
			Check:    o.awaitEnd,
			Clients:  []lab.Load{{Sessions: 1, Think: time.Second}},
			Faults:   func(*rand.Rand, int) sim.Schedule { return s.faults },
			DiskSize: diskSize,
			Settle:   2 * time.Second,
			Seeds:    seeds,
			Date:     runStart,
		})
	})
}

const (
	peerPort = 7000
	diskSize = 64 << 20
)

// operator starts and stops the servers, makes mistakes, and checks what clients receive.
type operator struct {
	history
	protocol string
	peerPort int
	client   *programs.Machine
	r        *rand.Rand
	machines []*machine // the last machine is a spare
	members  []*machine
	device   session
	// pressure simulates memory pressure, so that the servers take snapshots even of small states.
	pressure bool
	// proxied puts a proxy in front of each server's peer port.
	proxied bool
	// managed opens each server's HTTP port.
	managed bool

	mistake string // description of the current mistake
	ended   bool
}

// begin starts the operator's work during the first step. The work runs in the background, because
// it takes longer than a step is allowed to.
func (o *operator) begin(m *programs.Machine, r *rand.Rand, work func(*operator)) error {
	if o.client == nil {
		o.client, o.r = m, rand.New(rand.NewPCG(r.Uint64(), 0))
		go func() {
			defer func() { o.ended = true }()
			work(o)
		}()
	}
	return nil
}

func (o *operator) awaitEnd(*programs.Machine) error {
	for !o.ended {
		time.Sleep(pollInterval)
	}
	if o.broken != nil {
		return o.broken
	}
	return nil
}

// fail records a violation and stops the operator's goroutine.
func (o *operator) fail(promise, format string, a ...any) {
	o.violate(promise, "after the mistake %q: %s", o.mistake, fmt.Sprintf(format, a...))
	runtime.Goexit()
}

func (o *operator) announce(mistake string) {
	o.mistake = mistake
	fmt.Println("mistake:", mistake)
}

// flags returns the correct configuration for a server.
func (o *operator) flags(m *machine) server.Config {
	c := server.Config{Dir: dataDir, Protocol: o.protocol, ID: m.id, Simulation: new(server.Simulation)}
	if o.pressure {
		c.Simulation.Watch = func(_ context.Context, changed func(resources.Shortage)) { changed(resources.Shortage{High: true}) }
	}
	if o.proxied {
		c.Simulation.WrapPeers = m.proxy.wrap
	}
	for _, member := range o.members {
		c.Peers = append(c.Peers, peerFlag(member.id, member.id, o.peerPort))
	}
	address := fmt.Sprint("s", m.id)
	c.Ports = []server.Port{server.AMQP.At(address), server.MQTT.At(address)}
	if o.managed {
		c.Ports = append(c.Ports, httpProtocol.At(address))
	}
	return c
}

func peerFlag(id, machine, port int) string { return fmt.Sprintf("%d=s%d:%d", id, machine, port) }

func (o *operator) start(machines ...*machine) {
	for _, m := range machines {
		m.start(o.flags(m))
	}
}

func (o *operator) stop(machines ...*machine) {
	for _, m := range machines {
		m.stop(false)
	}
}

func (o *operator) without(m *machine) []*machine {
	return slices.DeleteFunc(slices.Clone(o.members), func(member *machine) bool { return member == m })
}

// bootstrap starts a new cluster, and stores some messages and an MQTT session in it.
func (o *operator) bootstrap(messages, length int) {
	o.start(o.members...)
	o.device = session{id: "device", version: 5}
	o.publish(o.members[0], messages, length)
	o.checkSession(o.members[0])
	time.Sleep(time.Second) // lets the servers record each other's log lengths
}

// discardCluster stops and wipes a cluster, and returns its former data directories.
func (o *operator) discardCluster() (folders []files) {
	o.stop(o.members...)
	for _, m := range o.members {
		folders = append(folders, m.backup())
		m.restore(nil)
	}
	for _, sent := range o.messages {
		sent.forbidden = "it was sent to an earlier cluster"
	}
	return folders
}

// mistake is an operator error that is made on one server while the server is down.
type mistake struct {
	name string
	// folder returns a replacement for the correct data directory. If the server rejects it, the
	// operator restores the original.
	folder func(m *machine, right files) files
	flags  func(m *machine, c *server.Config)
	// lost indicates that the correct data directory is permanently lost, so only the flags can be fixed.
	lost bool
	// waits allows the server to wait and log advice, because it cannot distinguish an incorrect
	// address from a server that is down.
	waits bool
}

// try makes a mistake on a server. The other servers either keep running or restart along with it.
func (o *operator) try(wrong mistake, m *machine) {
	o.announce(fmt.Sprintf("%s, on S%d", wrong.name, m.id))
	others, together := o.without(m), o.r.IntN(2) == 0
	m.stop(o.r.IntN(3) == 0)
	o.publish(others[0], 2, 100)
	if together {
		o.stop(others...)
	}
	right, flags := m.backup(), o.flags(m)
	if wrong.folder != nil {
		m.restore(wrong.folder(m, right))
	}
	if wrong.lost {
		m.restore(nil)
	}
	if wrong.flags != nil {
		wrong.flags(m, &flags)
	}
	m.start(flags)
	if together {
		o.start(others...)
	}
	works := o.awaitOutcome(m, wrong.waits)
	for _, other := range others {
		o.publish(other, 1, 100)
	}
	if works {
		o.checkServer(m)
	}
	if works && wrong.flags == nil {
		return
	}
	o.stop(m)
	if wrong.folder != nil {
		m.restore(right)
	}
	o.start(m)
	o.checkServer(m)
}

// advice matches a message that tells the operator what to do.
var advice = regexp.MustCompile(`[;.] (add|check|choose|copy|correct|free|give|install|keep|move|remove|restore|specify|start|stop|use) `)

// awaitOutcome waits until a server is ready or has told the operator what to do.
func (o *operator) awaitOutcome(m *machine, mayWait bool) (ready bool) {
	o.retry("Server Explains", fmt.Sprintf("S%d neither became ready nor gave advice", m.id), func() error {
		switch {
		case m.exitErr != nil && !advice.MatchString(m.exitErr.Error()):
			o.fail("Server Explains", "S%d exited without advice: %v", m.id, m.exitErr)
		case m.ready, m.exitErr != nil, mayWait && advice.MatchString(m.log.String()):
			return nil
		}
		return fmt.Errorf("its log is %q", &m.log)
	})
	return m.ready
}

// awaitLog waits until text appears in any server's log or exit error.
func (o *operator) awaitLog(text string) {
	o.retry("Server Explains", fmt.Sprintf("no server reported %q", text), func() error {
		var all []string
		for _, m := range o.members {
			all = append(all, fmt.Sprint(&m.log, m.exitErr))
		}
		if said := strings.Join(all, "\n"); !strings.Contains(said, text) {
			return errors.New(said)
		}
		return nil
	})
}

// checkServer checks that a server can become leader, and that it then has all the data.
func (o *operator) checkServer(m *machine) {
	o.makeLeader(m)
	o.publish(m, 1, 100)
	o.checkMessages(m)
	o.checkSession(m)
}
