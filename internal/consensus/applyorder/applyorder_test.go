package applyorder

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

type simulatedEnv struct {
	node.Env
	Slot
}

// cluster is an Order with nine registered writes. Write i has client i and call time i.
type cluster struct{ *Order }

func newCluster() cluster {
	c := cluster{New()}
	for client := range uint64(9) {
		c.Register(Request{client + 1, 1}, int64(client+1))
	}
	return c
}

// boot starts a replica, restores the snapshot if it is not nil, and applies one request from each client.
func (c cluster) boot(snapshot []uint64, clients ...uint64) *Cursor {
	env := new(simulatedEnv)
	c.Attach(env)
	cursor := NewCursor(env)
	if snapshot != nil {
		cursor.Restored(func(r Request) bool { return slices.Contains(snapshot, r.Client) })
	}
	for _, client := range clients {
		cursor.Applied(Request{client, 1})
	}
	return cursor
}

func TestOrder(t *testing.T) {
	for name, test := range map[string]struct {
		snapshot, applies []uint64
		want              []int64
	}{
		"lagging replica":                {nil, []uint64{1}, []int64{1, 2, 3}},
		"replayed log":                   {nil, []uint64{1, 2, 3, 4}, []int64{1, 2, 3, 4}},
		"unregistered request":           {nil, []uint64{1, 99}, []int64{1, 2, 3}},
		"lost writes":                    {nil, []uint64{1, 4, 2}, []int64{1, 4, 2}},
		"old snapshot":                   {[]uint64{1}, []uint64{2}, []int64{1, 2, 3}},
		"current snapshot":               {[]uint64{1, 2, 3}, []uint64{4}, []int64{1, 2, 3, 4}},
		"lost writes after the snapshot": {[]uint64{1}, []uint64{4}, []int64{1, 4}},
		"empty snapshot":                 {[]uint64{}, []uint64{4}, []int64{4}},
	} {
		c := newCluster()
		c.boot(nil, 1, 2, 3)
		c.boot(test.snapshot, test.applies...)
		require.Equal(t, test.want, c.Calls(), name)
	}
}

func TestReplicaAppendsToOrderTruncatedByAnotherReplica(t *testing.T) {
	c := newCluster()
	ahead := c.boot(nil, 1, 2, 3)
	c.boot(nil, 4)
	ahead.Applied(Request{5, 1})
	require.Equal(t, []int64{4, 5}, c.Calls())
}

func TestNewCursorReturnsNilWithoutAttachedOrder(t *testing.T) {
	require.Nil(t, NewCursor(nil))
	require.Nil(t, NewCursor(new(simulatedEnv)))
	wrapper := struct{ node.Env }{new(simulatedEnv)}
	New().Attach(wrapper)
	require.Nil(t, NewCursor(wrapper))
}
