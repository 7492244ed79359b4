package slide

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"quorumlab/examples/abd"
	"quorumlab/examples/naive"
	"quorumlab/examples/textbookpaxos"
	"quorumlab/examples/textbookraft"
	"quorumlab/examples/vr"
	"quorumlab/lab"
	"quorumlab/linearizability"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

const ms = time.Millisecond

var outage = sim.Between(700*ms, 1500*ms)

func swarmScenario(t *testing.T, seed uint64) lab.Scenario {
	s, err := lab.SwarmScenario(map[string]string{"duration": "3s"})
	if err != nil {
		t.Fatal(err)
	}
	s.DiagramFrom = time.Duration(seed%4) * 500 * ms
	return s
}

// listedFaults contains one fault schedule for each kind of event that a diagram must be able to show.
var listedFaults = []struct {
	name   string
	faults sim.Schedule
}{
	{"crash", sim.Schedule{sim.Crash{Span: outage, Target: sim.Leader}}},
	{"pause", sim.Schedule{sim.Pause{Span: outage, Target: sim.Leader}}},
	{"partition", sim.Schedule{sim.Partition{Span: outage, Side: sim.Leader}}},
	{"restart", sim.Schedule{sim.Crash{Span: sim.Between(700*ms, 750*ms), Target: sim.Leader}}},
	{"one-way", sim.Schedule{sim.Partition{Span: outage, Side: sim.Leader, Direction: sim.Outward}}},
	{"loss", sim.Schedule{sim.Disturbance{Span: outage, Loss: 0.4, Duplication: 0.2}, sim.Crash{Span: outage, Target: sim.Leader}}},
	{"lost-votes", sim.Schedule{sim.Filter{Span: outage, Types: "vote", Drop: 1}, sim.Crash{Span: outage, Target: sim.Leader}}},
	{"transfer", sim.Schedule{sim.Transfer{Instant: sim.At(700 * ms), Target: sim.Follower}}},
	{"membership", sim.Schedule{sim.Membership{Instant: sim.At(700 * ms), Members: "S2+S3+S4"}}},
	{"snapshot", sim.Schedule{
		sim.Crash{Span: sim.Between(100*ms, 900*ms), Target: "S3"},
		sim.Crash{Span: sim.Between(890*ms, 1600*ms), Target: sim.Leader},
	}},
	{"all-down", sim.Schedule{sim.Crash{Span: sim.Between(700*ms, 900*ms), Target: sim.All}}},
	{"fault-free", sim.Schedule{}},
}

// listedScenario cycles through listedFaults, and varies the cluster after the first cycle.
func listedScenario(seed uint64) lab.Scenario {
	listed := listedFaults[int(seed-1)%len(listedFaults)]
	cycle := int(seed-1) / len(listedFaults)
	s := lab.Scenario{
		Name:        listed.name,
		Servers:     []int{3, 5, 3, 4, 7}[cycle%5],
		Clients:     []lab.Load{{Rate: []float64{20, 200, 60}[cycle%3]}},
		Duration:    2 * time.Second,
		SafetyOnly:  true,
		Schedule:    listed.faults,
		DiagramFrom: []time.Duration{0, 0, 650 * ms, 1200 * ms}[cycle%4],
	}
	if cycle%2 == 1 {
		s.Set = map[string]string{"additions": "off"}
	}
	switch listed.name {
	case "snapshot":
		s.Servers = 3
		s.Settings.SnapshotEvery = 4
	case "membership":
		s.Servers, s.Spares = 3, 1
	}
	return s
}

func crashScenario(servers int) lab.Scenario {
	s := listedScenario(1)
	s.Servers = servers
	return s
}

func tourScenario(servers int) lab.Scenario {
	return lab.Scenario{
		Servers:     servers,
		Clients:     []lab.Load{{Rate: 100}},
		Duration:    5 * time.Second,
		DiagramFrom: 2900 * ms,
		Schedule: sim.Schedule{
			sim.Crash{Span: sim.Between(time.Second, 2*time.Second), Target: sim.Leader},
			sim.Partition{Span: sim.Between(3*time.Second, 4*time.Second), Side: sim.Leader},
		},
	}
}

func protocolOf(name string, g lab.Guarantees, create func(node.Env, []node.ID, rsm.StateMachine) node.Handler) lab.Protocol {
	server := func(servers []node.ID, machine func() rsm.StateMachine, _ lab.Settings) node.Factory {
		if machine == nil { // the workload has no state machine
			machine = func() rsm.StateMachine { return nil }
		}
		return func(env node.Env) node.Handler { return create(env, servers, machine()) }
	}
	return lab.Protocol{Name: name, Guarantees: g, Server: server}
}

var viewstamped = protocolOf("VR", lab.Guarantees{NoDisk: true}, func(env node.Env, ids []node.ID, m rsm.StateMachine) node.Handler {
	return vr.New(env, ids, m)
})

var naiveProtocol = protocolOf("naive", lab.Guarantees{}, func(env node.Env, ids []node.ID, m rsm.StateMachine) node.Handler {
	return naive.New(env, ids, m)
})

// opaque hides all optional interfaces of a handler.
type opaque struct{ node.Handler }

func customProtocols() []lab.Protocol {
	leaderless := lab.Guarantees{NoLeader: true, NoDisk: true, SafetyOnly: true}
	return []lab.Protocol{
		viewstamped,
		textbookraft.Protocol,
		textbookpaxos.Protocol,
		protocolOf("ABD", leaderless, func(env node.Env, ids []node.ID, _ rsm.StateMachine) node.Handler { return abd.New(env, ids) }),
		protocolOf("opaque", leaderless, func(env node.Env, ids []node.ID, m rsm.StateMachine) node.Handler {
			return opaque{vr.New(env, ids, m)}
		}),
	}
}

// panicking is a server that panics when it receives its twentieth message.
type panicking struct {
	node.Handler
	received int
}

func (p *panicking) Receive(from node.ID, m node.Message) {
	if p.received++; p.received == 20 {
		panic("index out of range")
	}
	p.Handler.Receive(from, m)
}

// replica is the part of a Raft or Paxos server that diagrams use.
type replica interface {
	node.Handler
	node.Leader
	node.StatusReporter
	node.LogReporter
	node.PurposeLister
	node.TimerNamer
	node.LegendReporter
}

// localReader serves reads without confirming that it is still the leader.
type localReader struct {
	replica
	env     node.Env
	machine rsm.StateMachine
}

func (r localReader) Receive(from node.ID, m node.Message) {
	request, ok := m.(rsm.Request)
	if _, leads := r.Leads(); !ok || !leads || !slices.Equal(request.Command, rsm.Get("k0")) {
		r.replica.Receive(from, m)
		return
	}
	r.env.Send(from, rsm.Reply{Client: request.Client, Sequence: request.Sequence, Status: rsm.OK, Result: r.machine.Apply(request.Command)})
}

func withLocalReads(p lab.Protocol) lab.Protocol {
	server := func(servers []node.ID, _ func() rsm.StateMachine, settings lab.Settings) node.Factory {
		return func(env node.Env) node.Handler {
			machine := rsm.NewKeyValue()
			inner := p.Server(servers, func() rsm.StateMachine { return machine }, settings)(env)
			return localReader{inner.(replica), env, machine}
		}
	}
	return lab.Protocol{Name: p.Name + "-local-reads", Server: server}
}

type failingCase struct {
	scenario lab.Scenario
	protocol lab.Protocol
}

func failingCases() []failingCase {
	scenario := func(name string, edit func(*lab.Scenario)) lab.Scenario {
		s := crashScenario(3)
		s.Name = name
		edit(&s)
		return s
	}
	slow := func(s *lab.Scenario) { s.Expect = []lab.Expectation{lab.AnswersWithin(outage, 50*ms)} }
	isolateLeader := func(s *lab.Scenario) {
		s.Schedule = sim.Schedule{sim.Partition{Span: outage, Side: sim.Leader}}
		s.Clients = slices.Repeat([]lab.Load{{Rate: 20}}, 3)
		s.Workload = lab.KeyValueWorkload(1, false)
		s.Roam = true
	}
	noMajority := func(s *lab.Scenario) {
		s.Schedule = sim.Schedule{sim.Crash{Span: sim.Between(700*ms, time.Minute), Target: "S1+S2"}}
		s.SafetyOnly, s.Due, s.Duration = false, time.Second, 4*time.Second
	}
	panics := protocolOf("panicking", lab.Guarantees{NoLeader: true}, func(env node.Env, ids []node.ID, m rsm.StateMachine) node.Handler {
		return &panicking{Handler: vr.New(env, ids, m)}
	})
	naiveSwarm, _ := lab.SwarmScenario(map[string]string{"duration": "3s", "servers": "3"})
	return []failingCase{
		{scenario("slow-raft", slow), lab.Raft},
		{scenario("slow-paxos", slow), lab.Paxos},
		{scenario("stale-raft", isolateLeader), withLocalReads(lab.Raft)},
		{scenario("stale-paxos", isolateLeader), withLocalReads(lab.Paxos)},
		{scenario("unavailable-raft", noMajority), lab.Raft},
		{scenario("unavailable-paxos", noMajority), lab.Paxos},
		{scenario("leader-stays", func(s *lab.Scenario) { s.Expect = []lab.Expectation{lab.LeaderStays(outage)} }), lab.Raft},
		{scenario("panic", func(s *lab.Scenario) { s.Schedule = sim.Schedule{} }), panics},
		{naiveSwarm, naiveProtocol},
	}
}

var hostileTexts = []string{
	strings.Repeat("W", 3000),
	strings.Repeat("long words ", 40),
	"a\x00b\x1b[31m\nc\td\r\xff\u2028",
	`</text><script>alert("&amp;")</script>]]> %s \( $x$`,
	"日本語 🙂 \u202eright to left",
}

// hostileScenario returns a scenario and two protocols whose user-supplied strings all contain the given text.
func hostileScenario(text string) (lab.Scenario, []lab.Protocol) {
	s := crashScenario(3)
	s.Title = text
	s.Workload = lab.KeyValueWorkload(1, false)
	text = strings.ToValidUTF8(text, "") // a history rejects keys that are not valid UTF-8
	s.Workload.Client = func() lab.Operations {
		return func(_ *rand.Rand, number int) lab.Invocation {
			value := fmt.Sprint(text, number)
			return lab.Invocation{
				Key:     text,
				Input:   linearizability.Write{Value: value},
				Command: rsm.Put(text, value),
				Output:  func([]byte) (any, error) { return nil, nil },
			}
		}
	}
	protocols := []lab.Protocol{lab.Raft, lab.Paxos}
	for i := range protocols {
		protocols[i].Family = fmt.Sprint(i, text)
	}
	return s, protocols
}

// registerWorkload is a write-only workload that uses package abd's command encoding.
var registerWorkload = lab.Workload{
	Name:  "register",
	Model: linearizability.KeyValue(),
	Client: func() lab.Operations {
		return func(_ *rand.Rand, number int) lab.Invocation {
			value := fmt.Sprint(number)
			return lab.Invocation{
				Key:     "x",
				Input:   linearizability.Write{Value: value},
				Command: abd.Write(value),
				Output:  func([]byte) (any, error) { return nil, nil },
			}
		}
	},
}
