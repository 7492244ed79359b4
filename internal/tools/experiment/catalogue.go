package experiment

// All returns the built-in experiments.
func All() []Experiment {
	return []Experiment{
		constantDelay, quorumLatency, queueing, splitVotes,
		raftFigure16, raftWAN, raftRefloated, paxosRaftLogs, partialConnectivity,
		duelingProposers, figure8, membership2015, readSafety, flexiblePaxos, storageFaults,
		queueDelivery, queueRules, kafkaLog, mqttQoS,
	}
}
