package experiment

import (
	"strings"
	"time"

	"quorumlab/internal/text/digits"
	"quorumlab/node"
	"quorumlab/paxos/synod"
	"quorumlab/sim"
)

// parseQuorum parses the K/N in "quorum=K/N", and returns a case that measures the time to receive
// K of N responses. If K is a minimal majority, the case measures phase 1 of a real Paxos proposer.
func parseQuorum(text string) (c Case, err error) {
	text, settings, err := cutSettings(text, []string{"rtt="}, map[string]string{"rtt": "exp"})
	if err != nil {
		return c, err
	}
	first, second, _ := strings.Cut(text, "/")
	n, err := parseCount("N", second, 1, 99)
	if err != nil {
		return c, err
	}
	k, err := parseCount("K", first, 1, n)
	if err != nil {
		return c, err
	}
	t, err := parseTrip(settings["rtt"], false)
	if err != nil {
		return c, err
	}
	c.rows = func(s Sample) []Row { return latencyRows(s, &orderStatistic{k, n, t.roundTrip}, 0.01, 0.02) }
	if k == n/2+1 && n <= 25 { // simulating Paxos is too slow for larger clusters
		c.measure = func(seed uint64, values []float64) error { return phase1(n, t, seed, values) }
		return c, nil
	}
	c.batch = 500
	c.measure = func(seed uint64, values []float64) error { return gather(k, n, t, seed, values) }
	return c, nil
}

// phase1 measures the duration of Paxos phase 1 with one proposer and n acceptors.
func phase1(n int, t trip, seed uint64, values []float64) error {
	w := sim.New(sim.Config{Seed: seed})
	acceptors := firstServers(n)
	proposer := node.ID(n + 1)
	config := synod.Config{Acceptors: acceptors, Proposers: []node.ID{proposer}, Patience: never}
	for range acceptors {
		w.AddServer(func(env node.Env) node.Handler { return synod.NewAcceptor(env, config) })
	}
	w.AddServer(func(env node.Env) node.Handler { return synod.NewProposer(env, config, "A") })
	w.Inject(sim.Schedule{sim.Filter{Types: "Prepare", Delay: t.distribution}})
	ended := time.Duration(-1)
	w.Observe(observer(func(e *sim.Event) {
		if _, ok := e.Message.(synod.Accept); ok && ended < 0 {
			ended = e.At
		}
	}), sim.Sent)
	for ended < 0 && w.Step() {
	}
	values[0] = digits.Milliseconds(ended)
	return nil
}

// gather measures the time to receive k responses to a request that is broadcast to n machines.
func gather(k, n int, t trip, seed uint64, values []float64) error {
	w := sim.New(sim.Config{Seed: seed})
	for range n {
		w.AddServer(func(env node.Env) node.Handler { return &responder{env: env} })
	}
	g := &gatherer{machines: firstServers(n), enough: k, values: values}
	w.AddClient(func(env node.Env) node.Handler { g.env = env; return g })
	w.Inject(sim.Schedule{sim.Filter{Types: "question", Delay: t.distribution}})
	for g.round <= len(values) && w.Step() {
	}
	return nil
}

type responder struct {
	silentMachine
	env node.Env
}

// Receive implements node.Handler.
func (r *responder) Receive(from node.ID, m node.Message) {
	if round, ok := m.(question); ok {
		r.env.Send(from, answer(round))
	}
}

// gatherer broadcasts a request in each round and measures the time until enough responses arrive.
// It waits for the remaining responses before it starts the next round.
type gatherer struct {
	silentMachine
	env      node.Env
	machines []node.ID
	enough   int
	values   []float64

	round     int
	sentAt    time.Duration
	responses int
}

// Start implements node.Handler.
func (g *gatherer) Start() { g.Timeout(0) }

// Timeout implements node.Handler by starting the next round.
func (g *gatherer) Timeout(node.Timer) {
	g.round++
	g.sentAt, g.responses = g.env.Now(), 0
	for _, id := range g.machines {
		g.env.Send(id, question(g.round))
	}
}

// Receive implements node.Handler.
func (g *gatherer) Receive(_ node.ID, m node.Message) {
	if round, ok := m.(answer); !ok || int(round) != g.round {
		return
	}
	g.responses++
	if g.responses == g.enough && g.round <= len(g.values) {
		g.values[g.round-1] = digits.Milliseconds(g.env.Now() - g.sentAt)
		g.env.SetTimer(0, settleTime)
	}
}

// observer adapts a function to the sim.Observer interface.
type observer func(e *sim.Event)

// Observe implements sim.Observer.
func (o observer) Observe(e *sim.Event) { o(e) }
