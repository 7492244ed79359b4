package lab

import (
	"math/rand/v2"
	"time"

	"quorumlab/lab/internal/builtin"
	"quorumlab/lab/internal/swarm"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// scenarioOf returns the scenario of a replay's configuration.
func scenarioOf(c swarm.Configuration, seed uint64) Scenario {
	if queue, ok := c.(*QueueSwarm); ok {
		return queueSwarmScenario(*queue, seed)
	}
	return swarmScenario(*c.(*Swarm), seed)
}

// swarmScenario returns the scenario of a configuration.
func swarmScenario(c Swarm, seed uint64) Scenario {
	run := swarm.RunOf(c, seed)
	s := Scenario{
		Name: swarmName, Title: swarmTitle,
		Servers: c.Servers,
		World: sim.Config{
			Network: sim.Network{
				Latency: c.Latency, Loss: c.Loss, Duplication: c.Duplication, Reordering: c.Reordering,
				Corruption: c.Corruption, Bandwidth: c.Bandwidth,
			},
			Disk:        sim.DiskTiming{Sync: c.Sync},
			CPU:         sim.CPU{PerMessage: c.CPU},
			ShuffleTies: c.ShuffleTies,
		},
		Workload:   KeyValueWorkload(c.Keys, c.CompareAndSet),
		Roam:       c.Roam,
		provenance: provenance{isSwarm: true},
		extras: extras{
			slowWorkLasts: true, // its delays are short
			neverGivesUp:  c.Patient,
			maxPause:      time.Duration(c.MaxPause),
			calm:          calm{after: time.Duration(c.Duration), lasts: time.Duration(c.Calm)},
		},
		Spares:   c.Spares,
		Settings: run.Settings, Transfers: time.Duration(c.Transfers), TransfersUntil: run.TransfersUntil,
		Clients:  run.Clients,
		Faults:   run.Faults,
		Due:      run.Due,
		Changes:  Changes{Every: time.Duration(c.Changes), Frail: run.Frail, Insist: true, aggressive: run.Hasty, moves: run.Moves},
		Settle:   time.Duration(c.Recovery),
		Duration: run.Duration,
		Bites:    alwaysBites,
		Config:   c,
	}
	if c.Counter {
		s.Workload = CounterWorkload()
	}
	if machine := s.Workload.Machine; c.Pieces {
		s.Workload.Machine = func() rsm.StateMachine { return &inPieces{StateMachine: machine()} }
		s.Workload = markedAs(builtin.Of(&s.Workload).Kind, s.Workload)
	}
	if c.NoLearning {
		// New servers vote before they have caught up, so clients may have to wait for them.
		// Don't add any when clients must get answers.
		s.Changes.Until = time.Duration(c.Duration)
	}
	return s
}

// The names of the random scenarios.
const (
	swarmName      = "swarm"
	swarmTitle     = "Random faults, a different mix in each run"
	queueSwarmName = "queue-swarm"
)

// queueSwarmScenario returns the scenario of a configuration.
func queueSwarmScenario(c QueueSwarm, seed uint64) Scenario {
	s := swarmScenario(swarm.ForServers(c), seed)
	s.Name, s.Config = queueSwarmName, c
	s.Changes.Insist = false // it ends when the queues are empty
	s.Clients = swarm.Loads(c)
	s.Workload = swarm.Messaging(c).Workload()
	s.Duration = time.Duration(c.Duration) + time.Second
	faults := s.Faults
	s.Faults = func(r *rand.Rand, servers int) sim.Schedule {
		return swarm.WithClientFaults(c, faults(r, servers), seed)
	}
	return s
}

// Swarm is the configuration of a run of the scenario swarm: the faults and how often they
// happen, the size of the cluster, and the network. The seed chooses it, because some bugs only
// show when some of the faults are off (Groce et al., "Swarm Testing", ISSTA 2012). Together
// with the seed, it determines the run. Each field can be set by its name in JSON.
// docs/reference/swarm.md explains them, and so does go doc ./lab/internal/swarm Swarm.
type Swarm = swarm.Swarm

// QueueSwarm is the configuration of a run of queue-swarm: a Swarm whose clients use a message
// queue. Some fields of the Swarm have another meaning: clients is the number of receivers or
// followers, keys the number of routing keys or partitions, think the mean time to process a
// message, and openRate the number of messages per second and publisher. compareAndSet has no
// effect.
type QueueSwarm = swarm.QueueSwarm

// alwaysBites is the Bites of a named scenario that every run exercises.
func alwaysBites(*Result) error { return nil }
