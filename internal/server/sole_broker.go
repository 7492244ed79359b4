package server

import (
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// soleBroker is what Kafka's clients see of a process with several replicas. Clients and tools remember the
// number of a broker, so it must not depend on which replica has led at the start.
type soleBroker struct {
	*broker.Server
	all replicas
}

// Leader says that broker 1 leads.
func (soleBroker) Leader() (self, leader node.ID) { return 1, 1 }

// ReadAtLeader asks the replica that leads now.
func (b soleBroker) ReadAtLeader(c mq.Command) []byte {
	for _, r := range b.all {
		if answer := r.ReadAtLeader(c); answer != nil {
			return answer
		}
	}
	return nil
}
