package lab

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/paxos"
	"quorumlab/raft"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// TestFaultTargets checks that faults single out messages and files that the protocols have.
func TestFaultTargets(t *testing.T) {
	s, err := ByName("steady")
	require.NoError(t, err)
	s.Settings.SnapshotEvery = 20
	for _, c := range []struct {
		protocol Protocol
		targets  node.FaultTargets
	}{{Raft, raft.FaultTargets()}, {Paxos, paxos.FaultTargets()}} {
		var world *sim.World
		var disk node.Disk
		p := c.protocol
		p.Server = func(servers []node.ID, machine func() rsm.StateMachine, settings Settings) node.Factory {
			factory := c.protocol.Server(servers, machine, settings)
			return func(env node.Env) node.Handler {
				if env.ID() == 1 {
					disk = env.Disk()
				}
				return factory(env)
			}
		}
		_, err := Measure(s, p, 1, func(w *sim.World) { world = w })
		require.NoError(t, err)
		types := world.Handler(1).(node.MessageLister).MessageTypes()
		for purpose, names := range c.targets.Messages {
			if c.protocol.Name == "raft" && node.Purpose(purpose) == node.Alive {
				assert.Empty(t, names, "Raft's followers answer all leaders in the same way")
				continue
			}
			for _, name := range strings.Split(names, "+") {
				assert.True(t, slices.Contains(types, name), fmt.Sprintf("%s, purpose %d: %q", c.protocol.Name, purpose, name))
			}
		}
		for _, file := range c.targets.Files {
			_, err := disk.Read(file)
			assert.NoError(t, err, "%s: %s", c.protocol.Name, file)
		}
	}
}

// A name changes nothing: the types of a user's messages are looked for, and those of ours are not.
func TestBuiltInProtocolIsKnownByItsServer(t *testing.T) {
	renamed, replaced := Raft, Raft
	renamed.Name = "mine"
	replaced.Server = Paxos.Server
	assert.True(t, renamed.is(Raft))
	assert.False(t, renamed.is(Paxos))
	assert.False(t, replaced.isBuiltIn())

	fingerprints := func(name string) (all []uint64) {
		own := Protocol{Name: name, Server: viewstamped.Server, Guarantees: viewstamped.Guarantees}
		var lock sync.Mutex
		Test(t, Scenario{Protocols: []Protocol{own}, Servers: 3, Seeds: 4, Set: map[string]string{"byType": "500ms/300ms"}, Bites: func(r *Result) error {
			lock.Lock()
			defer lock.Unlock()
			all = append(all, r.Fingerprint)
			return nil
		}})
		return all
	}
	assert.ElementsMatch(t, fingerprints("mine"), fingerprints("raft"))
}
