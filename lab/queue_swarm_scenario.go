package lab

import "quorumlab/lab/internal/swarm"

func queueSwarm() Scenario {
	return named(Scenario{
		Name:  queueSwarmName,
		Title: "A message queue with random faults, queues and clients",
		Story: `The seed chooses the faults and how often they happen, as in swarm. It also chooses the queues with their delivery contracts, leases, limits and dead letters, the logs with their consumer groups, and the exchanges. Clients crash, are cut off or are paused for longer than their leases. They return, postpone, reject and forget messages, and extend leases. Queues are purged, deleted and declared again, and bindings are removed. Gateways take locks and messages, and expire. Then a quorum is healed, and clients must receive every confirmed message that is left.`,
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
