package lab

import "quorumlab/lab/internal/swarm"

func queueSwarm() Scenario {
	return named(Scenario{
		Name:  queueSwarmName,
		Title: "A message queue with random faults, queues and clients",
		Story: `As in the swarm scenario, the seed determines the kinds and frequency of faults. It also configures the queues (delivery guarantees, leases, limits and dead-lettering), the logs and their consumer groups, and the exchanges. Clients crash, are partitioned, or pause until their leases expire. They also return, postpone, reject and abandon messages, and extend leases. Queues are purged, deleted and redeclared, and bindings are removed. Gateways acquire locks and messages, and then expire. Finally, a quorum is healed, and the clients must receive every confirmed message that remains.`,
	}.withKind(swarmKind{draw: drawQueueRun}))
}

// QueueSwarmScenario returns the built-in queue-swarm scenario, which subjects a message queue and
// its clients to random faults. The specified argument maps the names of swarm fields or settings
// to fixed values, which override the random choices.
func QueueSwarmScenario(specified map[string]string) (Scenario, error) {
	return queueSwarm().With(settingsOf(specified)...)
}

func drawQueueRun(seed uint64, specified swarm.FieldValues, legacy legacyDefaults) (Scenario, error) {
	set, err := fieldsFor(&QueueSwarm{}, specified, queueAliases)
	if err != nil {
		return Scenario{}, err
	}
	c, err := swarm.DrawFixedQueue(seed, set, !legacy.defaultSwarmOptions)
	if err != nil {
		return Scenario{}, err
	}
	return queueSwarmScenario(c, seed), nil
}
