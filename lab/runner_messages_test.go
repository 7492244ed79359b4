package lab

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/queue/mqtt"
	"quorumlab/internal/testing/subprocess"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab/internal/options"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/scenarios/insync"
	"quorumlab/sim"
)

type (
	hello          struct{}
	welcome[T any] [1]T
)

// greeter is a server with custom message types. On starting, it sends hello to its peers, which
// reply with welcome.
type greeter struct {
	env     node.Env
	servers []node.ID
}

func (g *greeter) Start() {
	for _, id := range g.servers {
		if id != g.env.ID() {
			g.env.Send(id, hello{})
		}
	}
}

func (g *greeter) Receive(from node.ID, m node.Message) {
	switch m.(type) {
	case hello:
		g.env.Send(from, &welcome[int]{})
	case rsm.Request:
		g.env.Send(from, hello{}) // sent to a client, not between servers
	}
}
func (g *greeter) Timeout(node.Timer)      {}
func (g *greeter) Synced(node.Sync, error) {}

var greeters = Protocol{Name: "greeters", Server: func(servers []node.ID, _ func() rsm.StateMachine, _ Settings) node.Factory {
	return func(env node.Env) node.Handler { return &greeter{env, servers} }
}}

func TestWithMessagesDiscoversMessageTypes(t *testing.T) {
	p := greeters.WithMessages(Scenario{Servers: 3})
	assert.Equal(t, []string{"hello", "welcome"}, p.Messages)
	p.Messages = []string{"mine"}
	assert.Equal(t, []string{"mine"}, p.WithMessages(Scenario{Servers: 3}).Messages, "an explicit list of message types must be kept")
}

// Faults that select messages by type must be translated to a custom protocol's message types.
func TestFaultsUseCustomMessageTypes(t *testing.T) {
	crash := sim.Crash{Span: sim.Between(0, time.Second), Target: "S1"}
	drawn := sim.Schedule{crash, sim.Filter{Types: "Request"}, sim.Filter{Types: "theirs"}}
	for _, types := range options.Filtered[:options.BetweenServers] {
		drawn = append(drawn, sim.Filter{Types: types, Drop: 0.5})
	}
	assert.Equal(t, drawn, Raft.withProtocolMessages(drawn, 1))
	for name, own := range map[string][]string{"one": {"a"}, "few": {"a", "b", "c"}, "many": {"a", "b", "c", "d", "e", "f", "g", "h", "i"}} {
		p := Protocol{Messages: own}
		spoken := p.withProtocolMessages(drawn, 1)
		assert.Equal(t, drawn[:3], spoken[:3], name)
		assert.Equal(t, spoken, p.withProtocolMessages(drawn, 1), name)
		assert.Equal(t, spoken, p.withProtocolMessages(spoken, 1), "translating a schedule again, as a replay does, must not change it")
		var meant []string
		for _, f := range spoken[3:] {
			filter := f.(sim.Filter)
			assert.NotContains(t, options.Filtered, filter.Types)
			assert.Equal(t, 0.5, filter.Drop)
			meant = append(meant, filter.Types)
		}
		for _, word := range own {
			assert.Contains(t, "+"+strings.Join(meant, "+")+"+", "+"+word+"+", name)
		}
	}
	many := Protocol{Messages: []string{"a", "b", "c", "d", "e", "f", "g"}}
	assert.NotEqual(t, many.withProtocolMessages(drawn, 1), many.withProtocolMessages(drawn, 2), "the grouping of message types must depend on the seed")
}

// purposeful is a greeter that declares the purpose of each of its message types.
type purposeful struct {
	*greeter
	purposes [node.Purposes]string
}

func (p purposeful) MessagePurposes() [node.Purposes]string { return p.purposes }

func protocolWithPurposes(purposes [node.Purposes]string) Protocol {
	return Protocol{Name: "purposeful", Server: func(servers []node.ID, _ func() rsm.StateMachine, _ Settings) node.Factory {
		return func(env node.Env) node.Handler { return purposeful{&greeter{env, servers}, purposes} }
	}}
}

// A fault that selects messages by purpose must affect the types that the protocol declares for
// that purpose.
func TestFaultsUseDeclaredMessagePurposes(t *testing.T) {
	purposes := [node.Purposes]string{node.AskVote: "hello", node.Vote: "welcome", node.Alive: "rare+welcome"}
	p, err := protocolWithPurposes(purposes).withMessages(Scenario{Servers: 3})
	require.NoError(t, err)
	assert.Equal(t, []string{"hello", "rare", "welcome"}, p.Messages)

	var drawn, want sim.Schedule
	for purpose := range node.Purposes {
		types := options.MessagesFor(purpose)
		drawn = append(drawn, sim.Filter{Types: types}, sim.Restart{Types: types})
		types = cmp.Or(purposes[purpose], types)
		want = append(want, sim.Filter{Types: types}, sim.Restart{Types: types})
	}
	drawn, want = append(drawn, sim.Filter{}, sim.Filter{Types: "Reply"}), append(want, sim.Filter{}, sim.Filter{Types: "Reply"})
	own := p.withProtocolMessages(drawn, 1)
	assert.Equal(t, want, own)
	assert.Equal(t, own, p.withProtocolMessages(own, 2), "translating a schedule again, as a replay does, must not change it")
	assert.Equal(t, sim.Schedule{sim.Filter{Types: options.MessagesFor(node.AskVote)}, sim.Filter{}}, p.translated(sim.Schedule{sim.Filter{Types: "hello"}, sim.Filter{}}))

	_, err = protocolWithPurposes([node.Purposes]string{node.Vote: "hello, welcome"}).withMessages(Scenario{Servers: 3})
	assert.ErrorContains(t, err, `MessagePurposes returned "hello, welcome"`)
}

// spinner is a server that keeps setting a zero-length timer, so virtual time never advances.
type spinner struct{ env node.Env }

func (s spinner) Start()                        { s.env.SetTimer(0, 0) }
func (s spinner) Receive(node.ID, node.Message) {}
func (s spinner) Timeout(node.Timer)            { s.env.SetTimer(0, 0) }
func (s spinner) Synced(node.Sync, error)       {}

// A run must end if virtual time stops advancing. This applies to runs with user-defined servers
// and faults, and to the probing run that only collects message types.
func TestRunEndsIfVirtualTimeStalls(t *testing.T) {
	testflags.OnlySlow(t)
	p := Protocol{Name: "spinner", Server: func([]node.ID, func() rsm.StateMachine, Settings) node.Factory {
		return func(env node.Env) node.Handler { return spinner{env} }
	}}
	s := Scenario{Servers: 1, Faults: func(*rand.Rand, int) sim.Schedule { return nil }}.WithDefaults()
	r := Run(s, p, 1)
	assert.Equal(t, Class{Judge: Live, Invariant: endless}, r.Failure)
	assert.Contains(t, r.Violation, "without virtual time advancing")
	assert.Empty(t, p.WithMessages(Scenario{Servers: 1}).Messages)
}

// Replay files for these swarms do not store a configuration, but regenerate it from the seed.
// Before changing the generators, make new replay files store their configuration.
func TestGeneratedSwarmConfigsAreKept(t *testing.T) {
	const s, ms = time.Second, time.Millisecond
	assert.Equal(t, insyncRun{
		replicas: 3, producers: 2, consumers: 2, config: insync.Config{MinInSync: 2, Unclean: true, Flush: true},
		acks: insync.AcksAll, numbered: true, every: 10 * ms,
		partition: Often{Every: 1800 * ms, For: 900 * ms}, disturbance: Often{Every: 300 * ms, For: 300 * ms}, pause: Often{Every: 2 * s, For: 60 * ms},
	}, drawInSync(4))
	assert.Equal(t, mqttRun{
		levels: []mqtt.QoS{1, 2}, subscribed: 2, subscribers: 3, every: 2 * ms, latency: 5 * ms, patience: 20 * ms,
		partition: Often{Every: 3 * s, For: 600 * ms}, filter: Often{Every: 150 * ms, For: 200 * ms},
	}, drawMQTT(1))
	duel := drawDuel(1)
	assert.Equal(t, 9, duel.Servers)
	assert.Equal(t, 4700*ms, duel.Duration)
	assert.Equal(t, []Load{{Sessions: 1, Think: 30 * ms}, {Sessions: 1, Think: 30 * ms}}, duel.Clients)
	assert.Equal(t, sim.Config{
		Network:     sim.Network{Latency: sim.Pareto(ms, 1.5), Duplication: 0.3, Reordering: 0.1},
		Disk:        sim.DiskTiming{Sync: sim.Exponential(2 * ms)},
		ShuffleTies: true,
	}, duel.World)
}

func TestReportOfFailedCheckSuggestsDisablingDefaultFaults(t *testing.T) {
	fails := []Expectation{Check("stable", func(t *CheckT, _ *Result) { t.Errorf("unstable") })}
	chosenSwarm, err := SwarmScenario(nil)
	require.NoError(t, err)
	chosenSwarm.Expect = fails
	scenarios := map[string]Scenario{
		"default":   {Expect: fails, Duration: time.Second},
		"no faults": {Expect: fails, Duration: time.Second, Schedule: sim.Schedule{}},
		"swarm":     chosenSwarm,
	}
	if subprocess.IsChild() {
		for name, s := range scenarios {
			s.Seeds = 1
			s.Protocols = []Protocol{Raft}
			fmt.Printf("<%s>\n", name)
			t.Run("case", func(t *testing.T) { Test(t, s) })
			fmt.Printf("</%s>\n", name)
		}
		return
	}
	for _, flag := range []string{"-shrink=false", "-shrink=true"} {
		all := runChild(t, flag)
		for name := range scenarios {
			_, out, _ := strings.Cut(all, "<"+name+">")
			out, _, _ = strings.Cut(out, "</"+name+">")
			require.Contains(t, out, "unstable", name)
			assert.Equal(t, name == "default", strings.Contains(out, "sim.Schedule{}"), "%s: %s", name, out)
		}
	}
}
