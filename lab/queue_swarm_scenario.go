package lab

import (
	"math/rand/v2"
	"strconv"
	"time"

	"quorumlab/lab/queue"
	"quorumlab/sim"
)

func queueSwarm() Scenario {
	return named(Scenario{
		Name:  queueSwarmName,
		Title: "A message queue with random faults, queues and clients",
		Story: `The seed chooses the faults and how often they happen, as in swarm. It also chooses the queues with their delivery contracts, leases, limits and dead letters, the logs with their consumer groups, and the exchanges. Clients crash, are cut off or are paused for longer than their leases. They return, postpone, reject and forget messages, and extend leases. Queues are purged, deleted and declared again, and bindings are removed. Gateways take locks and messages, and expire. Then a quorum is healed, and clients must receive every confirmed message that is left.`,
	}.withKind(swarmKind{draw: drawQueueRun}))
}

// QueueSwarmScenario is the scenario queue-swarm: random faults for a message queue and its
// clients. The typed fields and settings replace drawn values.
func QueueSwarmScenario(typed map[string]string) (Scenario, error) {
	return queueSwarm().With(settingsOf(typed)...)
}

func drawQueueRun(seed uint64, typed fieldValues, version1 bool) (Scenario, error) {
	set, err := fieldsFor(&QueueSwarm{}, typed, queueAliases)
	if err != nil {
		return Scenario{}, err
	}
	c := drawQueueFields(seed)
	for _, field := range sortedKeys(set) {
		if err := c.Set(field, set[field]); err != nil {
			return Scenario{}, err
		}
	}
	c.off = keepOff(&c, set)
	c.Swarm.resolveConflicts(set)
	c.resolveConflicts(seed, set)
	if err := c.Validate(); err != nil {
		return Scenario{}, err
	}
	if !version1 {
		c.drawOptions(seed, set)
	}
	return c.scenario(seed), nil
}

// drawOptions is that of Swarm, with the options of the clients.
func (c *QueueSwarm) drawOptions(seed uint64, set fieldValues) {
	c.Swarm.drawOptions(seed, set)
	if _, fixed := set["push"]; !fixed {
		c.Push = pick(stream(seed, "queue-swarm push"), false, false, true)
	}
}

// scenario returns the scenario of a configuration.
func (c QueueSwarm) scenario(seed uint64) Scenario {
	world := c.Swarm
	if c.HonestClocks {
		world.reliableClocks()
		world.Drift = false
	}
	s := world.scenario(seed)
	s.Name, s.Config = queueSwarmName, c
	s.Changes.Insist = false // it ends when the queues are empty
	s.Clients = c.loads()
	s.Workload = c.messaging().Workload()
	s.Duration = time.Duration(c.Duration) + time.Second
	faults := s.Faults
	s.Faults = func(r *rand.Rand, servers int) sim.Schedule {
		schedule := faults(r, servers)
		for _, n := range c.clientNemeses() {
			schedule = append(schedule, Repeat(n.name, *n.often, 0, n.fault)(seed, time.Duration(c.Duration))...)
		}
		return schedule
	}
	return s
}

// loads returns the load of each role.
func (c QueueSwarm) loads() (all []Load) {
	for range c.Publishers {
		all = append(all, Load{Rate: c.OpenRate})
	}
	for _, role := range c.messaging().Roles[c.Publishers:] {
		load := Load{Sessions: max(1, c.Holds), Think: time.Duration(c.Think)}
		switch role := role.(type) {
		case Receiver:
			if role.Queue == deadQueue {
				load.Sessions = 16 // a single receiver gets the dead letters of all queues
			}
		case Operator:
			load = Load{Rate: c.rate(role)}
		case Walker:
			load = Load{Rate: 200}
		case queue.Gateway:
			load = Load{Rate: 100}
		}
		all = append(all, load)
	}
	return all
}

// clientNemeses lists the faults of clients, except for partitions from servers.
func (c *QueueSwarm) clientNemeses() []nemesis {
	const s, ms = time.Second, time.Millisecond
	client := func(r *rand.Rand) sim.Target {
		return sim.Target("C" + strconv.Itoa(1+r.IntN(len(c.messaging().Roles))))
	}
	return []nemesis{
		{"clientCrash", &c.ClientCrash, Often{s, 300 * ms}, func(r *rand.Rand, span sim.Span) sim.Fault {
			return sim.Crash{Span: span, Target: client(r)}
		}},
		{"clientPause", &c.ClientPause, Often{s, 500 * ms}, func(r *rand.Rand, span sim.Span) sim.Fault {
			return sim.Pause{Span: span, Target: client(r)}
		}},
		{"clientCut", &c.ClientCut, Often{s, 300 * ms}, func(r *rand.Rand, span sim.Span) sim.Fault {
			return sim.Partition{Span: span, Side: client(r), Other: sim.All, Direction: pick(r, sim.BothWays, sim.Outward, sim.Inward)}
		}},
	}
}
