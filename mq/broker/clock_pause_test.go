package broker

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/server/local"
	"quorumlab/mq"
	"quorumlab/node"
)

// threeClocks holds the state machine of the leader, server 1, and the clocks of all three servers.
type threeClocks struct {
	node.Env
	machine *timedMachine
	uptimes map[node.ID]time.Duration
	log     strings.Builder
}

func newThreeClocks() *threeClocks {
	c := &threeClocks{uptimes: map[node.ID]time.Duration{}}
	c.machine = &timedMachine{Machine: mq.New(), env: c, peers: map[node.ID]*peerClock{}}
	c.machine.log = slog.New(slog.NewTextHandler(&c.log, nil))
	c.machine.members = func() []node.ID { return []node.ID{1, 2, 3} }
	c.run(alarmInterval)
	return c
}

func (c *threeClocks) ID() node.ID        { return 1 }
func (c *threeClocks) Now() time.Duration { return c.uptimes[1] }

func (c *threeClocks) advance(d time.Duration, servers ...node.ID) {
	for _, id := range servers {
		c.uptimes[id] += d
	}
}

// step performs one action for each of the given servers, in order. Server 1 applies a command,
// and any other server sends its clock reading to server 1.
func (c *threeClocks) step(servers ...node.ID) {
	for _, id := range servers {
		if id == 1 {
			c.machine.Machine.Apply(c.machine.Stamp(mq.Encode(local.TimePasses), 1, c.Now()))
		} else {
			c.machine.receive(id, &reading{Uptime: c.uptimes[id]})
		}
	}
}

func (c *threeClocks) run(d time.Duration) {
	for range d / alarmInterval {
		c.advance(alarmInterval, 1, 2, 3)
		c.step(2, 3, 1)
	}
}

func TestClockJumpAdvancesQueueTimeOnlyIfSeenByMajority(t *testing.T) {
	const pause, after = time.Hour, 2 * maxLead
	for _, before := range []time.Duration{0, time.Minute} {
		for _, paused := range [][]node.ID{{1, 2, 3}, {1, 2}, {1}, {2}} {
			for _, order := range [][]node.ID{{1, 2, 3}, {1, 3, 1, 2}, {2, 1, 3}, {3, 1, 2}, {2, 3, 1}} {
				c, what := newThreeClocks(), fmt.Sprint(before, paused, order)
				c.run(before)
				c.advance(pause, paused...)
				c.step(order...)
				c.run(after)
				if counted := c.machine.Now() - before - after; len(paused) > 1 {
					require.Equal(t, pause, counted, what)
				} else {
					require.LessOrEqual(t, counted, maxLead, what)
				}
				require.Equal(t, len(paused) == 1 && paused[0] == 1, strings.Contains(c.log.String(), "is running ahead"), what)
			}
		}
	}
}

func TestSeparateClockJumpsDoNotAdvanceTime(t *testing.T) {
	c := newThreeClocks()
	for _, id := range []node.ID{1, 2} {
		c.advance(time.Hour, id)
		c.run(time.Minute)
	}
	require.Less(t, c.machine.Now(), 3*time.Minute)
}

func TestTimeEstimateSentToNextLeaderIncludesPause(t *testing.T) {
	c := newThreeClocks()
	c.machine.known, c.machine.current = true, true
	c.advance(time.Hour, 1, 2, 3)
	c.step(1)
	c.machine.follow()
	require.Greater(t, c.machine.read().Estimate, time.Hour)
}
