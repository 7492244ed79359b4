package server

import (
	"quorumlab/mq"
	"quorumlab/mq/broker"
	"quorumlab/node"
)

// soleBroker presents a process with multiple replicas to Kafka clients as a single broker. Clients
// and tools cache the broker ID, so the ID must not depend on which replica was the leader at
// startup.
type soleBroker struct {
	*broker.Server
	all replicas
}

// Leader always reports that this server is broker 1 and is the leader.
func (soleBroker) Leader() (self, leader node.ID) { return 1, 1 }

// ReadAtLeader sends a read to whichever local replica is currently the leader.
func (b soleBroker) ReadAtLeader(c mq.Command) []byte {
	for _, r := range b.all {
		if answer := r.ReadAtLeader(c); answer != nil {
			return answer
		}
	}
	return nil
}
