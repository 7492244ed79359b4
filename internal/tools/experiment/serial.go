package experiment

import (
	"fmt"
	"strings"

	"quorumlab/node"
	"quorumlab/raft"
)

// serial wraps a server and holds back its replication requests until its disk sync completes, to
// model a leader that does not write in parallel with its followers.
type serial struct {
	node.Handler
	env serialEnv
}

type serialEnv struct {
	node.Env
	request string
	held    *[]heldMessage
}

// heldMessage is an outgoing message that is waiting for a sync to complete.
type heldMessage struct {
	to      node.ID
	message node.Message
}

func newSerial(env node.Env, e constantCluster) node.Handler {
	s := &serial{env: serialEnv{Env: env, request: e.protocol.request, held: new([]heldMessage)}}
	s.Handler = e.protocol.server(s.env, e.cluster)
	return s
}

// Send implements node.Env.
func (e serialEnv) Send(to node.ID, m node.Message) {
	_, name, _ := strings.Cut(fmt.Sprintf("%T", m), ".")
	if a, ok := m.(raft.AppendEntries); name != e.request || ok && len(a.Entries) == 0 {
		e.Env.Send(to, m)
		return
	}
	*e.held = append(*e.held, heldMessage{to, m})
}

// Synced implements node.Handler. It sends the held messages before it notifies the wrapped server.
func (s *serial) Synced(n node.Sync, err error) {
	for _, h := range *s.env.held {
		s.env.Env.Send(h.to, h.message)
	}
	*s.env.held = nil
	s.Handler.Synced(n, err)
}
