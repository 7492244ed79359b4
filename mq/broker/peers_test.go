package broker

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/server/upgrade"
	"quorumlab/node"
)

// Error messages may suggest a cluster's --peers value only if the cluster was created with that
// flag and the value includes this server.
func TestGreetingIdentifiesFoundingMembers(t *testing.T) {
	three := greeting{Cluster: "1=a:1,2=b:1,13=c:1", Release: upgrade.Current}
	single := greeting{Cluster: "LZFRM7URMEPZ", Release: upgrade.Current, Empty: true}
	assert.Equal(t, "its cluster was created by a single process, not with --peers 1=a:1,2=b:1,13=c:1", three.mismatch(single))
	assert.Equal(t, "its cluster was created by a different process", single.mismatch(greeting{Cluster: "QK3XW", Release: upgrade.Current}))
	for id, want := range map[node.ID]bool{1: true, 2: true, 3: false, 13: true} {
		assert.Equal(t, want, three.hasFounder(id), id)
		assert.False(t, single.hasFounder(id), id)
	}
}

func TestWasRemoved(t *testing.T) {
	members := []node.ID{1, 2, 4}
	assert.True(t, wasRemoved(3, members))
	assert.False(t, wasRemoved(4, members))
	assert.False(t, wasRemoved(5, members), "a server that is joining has not been removed")
	assert.False(t, wasRemoved(3, nil), "no server counts as removed while the members are unknown")
}
