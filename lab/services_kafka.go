package lab

import (
	"fmt"
	"time"

	"quorumlab/lab/internal/kafkaload"
	"quorumlab/lab/workload"
	"quorumlab/sim"
)

// kafkaSwarm returns the scenario kafka-swarm: the faults of swarm, with Kafka's commands.
func kafkaSwarm() Scenario {
	return Scenario{
		Name:     "kafka-swarm",
		Title:    "Kafka's topics, groups and transactions with random faults",
		Story:    `The seed chooses the faults, as in swarm. Producers write records, with and without transactions. A consumer group copies them to another topic, in transactions. Clients crash, pause and repeat old requests. At the end, both topics must have every committed record once, and no other. Another client sends random commands, and a naive reference checks every answer. With an even seed, two more clients use and compact a compacted topic.`,
		Workload: kafkaload.Swarm(), // for replays, which have the rest in their configuration
	}.withKind(swarmKind{draw: drawKafkaRun})
}

func drawKafkaRun(seed uint64, typed fieldValues, version1 bool) (Scenario, error) {
	set, err := fieldsFor(&Swarm{}, typed, nil)
	if err != nil {
		return Scenario{}, err
	}
	for _, field := range []string{"clients", "openRate", "theme"} {
		if _, given := set[field]; given {
			return Scenario{}, fmt.Errorf("%s: kafka-swarm always has the same clients, and no profiles; leave it out", field)
		}
	}
	c := drawKafkaSwarm(seed)
	if len(set) > 0 {
		if err := c.override(set); err != nil {
			return Scenario{}, err
		}
	}
	if !version1 {
		c.drawOptions(seed, set)
	}
	s := c.scenario(seed)
	s.Workload = kafkaload.Swarm()
	return s, nil
}

func drawKafkaSwarm(seed uint64) Swarm {
	c := drawSwarm(seed) // without a profile: profiles test the protocol
	c.Servers = min(c.Servers, 5)
	c.Clients = kafkaload.Clients
	if seed%2 == 0 { // the other seeds keep the rules and the snapshots of a cluster that isn't upgraded yet
		c.Clients += kafkaload.TableUsers
	}
	c.OpenRate = 0
	c.Think = sim.Duration(pick(stream(seed, "kafka-swarm think"), 20*time.Millisecond, 50*time.Millisecond))
	c.Duration = sim.Duration(5 * time.Second)
	c.Counter = false
	c.CompareAndSet = false
	c.Pieces = false
	c.Wipe, c.LyingDisk = Often{}, Often{} // they only concern the protocol
	// The state grows beyond 100 KB. In the usual chunks of 256 bytes, a new member would get it too late.
	c.SnapshotFileBytes = pick(stream(seed, "kafka-swarm files"), 10_000, 100_000)
	if c.Reads == ReadLease {
		c.reliableClocks() // or a new member of the group may read an old offset
	}
	c.resolve(nil)
	return c
}

// lateCommit returns a story in which the network delays a commit until the next transaction.
func lateCommit(name, title, about string, fence bool) Scenario {
	delay := sim.Filter{Span: sim.Between(kafkaload.CommitAt-time.Millisecond, kafkaload.CommitAt+time.Millisecond), From: "C1", Delay: sim.Constant(400 * time.Millisecond)}
	s := story(name, title, about, 3, Settings{}, delay)
	s.Workload = kafkaload.LateCommit(fence)
	s.Clients = []Load{{Calls: []workload.Call{{At: kafkaload.CommitAt * 7 / 10, Number: 1}}}}
	s.Duration, s.Settle = 2*kafkaload.CommitAt, kafkaload.CommitAt/2
	return s
}
