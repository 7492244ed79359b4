package schedulesearch

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/rsm"
)

// clients checks the guarantees that depend on replies, which the protocols' invariants cannot see.
// Each write increments a counter.
type clients struct {
	last         rsm.ClientID
	acknowledged int64                  // highest value of the counter that a reply has revealed
	reads        map[rsm.ClientID]int64 // for each read, the value of acknowledged when it was issued
	writes       map[rsm.ClientID]int64 // the result of each acknowledged write

	lastRead, lastWrite rsm.ClientID // the latest requests that have succeeded

	changes    map[uint64][]node.ID // the members that each change has requested
	requested  uint64               // highest ID of any change
	lastChange uint64               // highest ID of an acknowledged change
	committed  uint64               // highest index that any server has committed
}

func newClients() clients {
	return clients{reads: make(map[rsm.ClientID]int64), writes: make(map[rsm.ClientID]int64), changes: make(map[uint64][]node.ID)}
}

func (c *clients) request(readOnly bool) rsm.Request {
	c.last++
	if readOnly {
		c.reads[c.last] = c.acknowledged
		return rsm.Request{Client: c.last, Sequence: 1, Command: rsm.ReadCounter(), ReadOnly: true}
	}
	return rsm.Request{Client: c.last, Sequence: 1, Command: rsm.Add(1)}
}

func (c *clients) receive(from node.ID, m node.Message) error {
	if reply, ok := m.(rsm.AdminReply); ok && reply.Status == rsm.OK {
		c.lastChange = max(c.lastChange, reply.ID)
	}
	reply, ok := m.(rsm.Reply)
	if !ok || reply.Status != rsm.OK {
		return nil
	}
	result, err := rsm.DecodeCounterResult(reply.Result)
	if err != nil {
		return err
	}
	atLeast, isRead := c.reads[reply.Client]
	if result.Value < atLeast {
		return fmt.Errorf("stale read: server %d returned %d after %d was acknowledged", from, result.Value, atLeast)
	}
	if isRead {
		c.lastRead = max(c.lastRead, reply.Client)
	} else {
		result.Value++ // a write returns the previous value
		if first, again := c.writes[reply.Client]; again && first != result.Value {
			return fmt.Errorf("repeated write: server %d returned %d for a write that had returned %d", from, result.Value, first)
		}
		c.writes[reply.Client], c.lastWrite = result.Value, max(c.lastWrite, reply.Client)
	}
	c.acknowledged = max(c.acknowledged, result.Value)
	return nil
}

// mayStop reports whether the administrator may stop a server, according to [rsm.ChangeMembership].
func (c *clients) mayStop(id node.ID) bool {
	for change, requested := range c.changes {
		if change >= c.lastChange && slices.Contains(requested, id) {
			return false
		}
	}
	return c.lastChange > 0
}

// checkMembers checks that no older change has undone an acknowledged membership change. A server's
// members are in force if its log consists of exactly the entries that have been committed so far.
func (c *clients) checkMembers(id node.ID, s node.Status) error {
	c.committed = max(c.committed, s.Committed)
	inForce := s.Committed == c.committed && s.Last == s.Committed && len(s.Members) > 0
	if c.lastChange == 0 || !inForce {
		return nil
	}
	members := slices.Sorted(slices.Values(s.Members))
	for change, requested := range c.changes {
		if change >= c.lastChange && slices.Equal(requested, members) {
			return nil
		}
	}
	return fmt.Errorf("undone change: change %d to %v was acknowledged, but server %d now has the members %v",
		c.lastChange, c.changes[c.lastChange], id, members)
}

func TestClientsDetectStaleRead(t *testing.T) {
	c, leader, deposed := newClients(), rsm.NewCounter(), rsm.NewCounter()
	respond := func(r rsm.Request, result []byte) error {
		return c.receive(1, rsm.Reply{Client: r.Client, Status: rsm.OK, Result: result})
	}
	concurrent, increment := c.request(true), c.request(false)
	require.NoError(t, respond(increment, leader.Apply(increment.Command)))
	require.NoError(t, respond(concurrent, deposed.Read(concurrent.Command)))
	later := c.request(true)
	require.NoError(t, respond(later, leader.Read(later.Command)))
	require.ErrorContains(t, respond(later, deposed.Read(later.Command)), "stale read")
}

func TestClientsDetectUndoneChange(t *testing.T) {
	c := newClients()
	c.changes[1], c.changes[2] = []node.ID{1, 2}, []node.ID{1, 3}
	require.NoError(t, c.receive(1, rsm.AdminReply{ID: 2, Status: rsm.OK}))
	require.NoError(t, c.checkMembers(1, node.Status{Committed: 5, Last: 5, Members: c.changes[2]}))
	require.NoError(t, c.checkMembers(2, node.Status{Committed: 4, Last: 4, Members: c.changes[1]}), "a server may lag")
	require.ErrorContains(t, c.checkMembers(1, node.Status{Committed: 6, Last: 6, Members: c.changes[1]}), "undone change")
}
