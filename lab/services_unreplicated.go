package lab

import (
	"time"

	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
)

// Alone is a baseline protocol without replication. The first server keeps all state in memory, and
// the other servers redirect clients to it.
var Alone = builtInProtocol(Protocol{
	Name:    "alone",
	Family:  "One server",
	Title:   "One server that keeps everything in memory, without consensus",
	Forgets: true,
	Server: func(servers []node.ID, machine func() rsm.StateMachine, _ Settings) node.Factory {
		return func(env node.Env) node.Handler {
			if env.ID() != servers[0] {
				return bystander{env, servers[0]}
			}
			return mq.NewAlone(env, machine())
		}
	},
})

// Backup is a baseline protocol that uses asynchronous primary-backup replication instead of
// consensus. The primary responds to the client before it updates the backup. The first two servers
// are the primary and the backup, and any others redirect clients to the first server.
var Backup = builtInProtocol(Protocol{
	Name:    "backup",
	Family:  "Primary with backup",
	Title:   "Primary with asynchronous backup, both in memory, without consensus",
	Forgets: true,
	Server: func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
		if len(servers) < 2 {
			return Alone.Server(servers, machine, settings)
		}
		config := mq.BackupConfig{
			Servers: [2]node.ID{servers[0], servers[1]}, HeartbeatInterval: 20 * time.Millisecond, Timeout: 100 * time.Millisecond,
		}
		return func(env node.Env) node.Handler {
			if env.ID() != servers[0] && env.ID() != servers[1] {
				return bystander{env, servers[0]}
			}
			return mq.NewBackup(env, config, machine())
		}
	},
})

// bystander is a server that does nothing except redirect clients to another server.
type bystander struct {
	env node.Env
	to  node.ID
}

// Start implements node.Handler.
func (bystander) Start() {}

// Receive implements node.Handler.
func (b bystander) Receive(from node.ID, m node.Message) {
	if r, ok := m.(rsm.Request); ok {
		b.env.Send(from, rsm.Reply{Client: r.Client, Sequence: r.Sequence, Status: rsm.NotLeader, Leader: b.to})
	}
}

// Timeout implements node.Handler.
func (bystander) Timeout(node.Timer) {}

// Synced implements node.Handler.
func (bystander) Synced(node.Sync, error) {}
