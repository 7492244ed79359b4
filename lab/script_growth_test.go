package lab_test

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/mq"
	"quorumlab/node"
	"quorumlab/rsm"
	"quorumlab/sim"
)

// scriptLoops contains a script for each kind of operation, which repeats that operation n times.
var scriptLoops = map[string]func(t lab.T, n int){
	"put":      storeLoop(func(c *lab.Script, i int) { c.Put("x", fmt.Sprint(i)) }),
	"new keys": storeLoop(func(c *lab.Script, i int) { c.Put(fmt.Sprint("k", i), "v") }),
	"get":      storeLoop(func(c *lab.Script, _ int) { c.Get("x") }),
	"start":    storeLoop(func(c *lab.Script, i int) { c.Start(rsm.Put("x", fmt.Sprint(i))).Wait() }),
	"inspect": storeLoop(func(c *lab.Script, i int) {
		write := c.Start(rsm.Put("x", fmt.Sprint(i)))
		c.WaitForMessage("replicate", sim.Follower)
		write.Wait()
		c.Status(c.WaitForLeader())
		c.WaitForSameState()
	}),
	"pause": faultLoop(func(c *lab.Script) func() {
		c.Pause(sim.Follower)
		return func() { c.Resume(sim.Follower) }
	}),
	"crash": func(t lab.T, n int) {
		// A server reads its log and its clients' sessions when it restarts, so both must stay small.
		c := lab.Scenario{Protocols: []lab.Protocol{lab.Raft}, Set: map[string]string{"snapshot-every": "20"}}.Script(t)
		client := c.Client()
		for i := range n {
			client.Put("x", fmt.Sprint(i))
			c.Crash(sim.Follower)
			c.Restart(sim.Follower)
			c.Wait(60 * time.Millisecond)
		}
	},
	"cut": faultLoop(func(c *lab.Script) func() {
		c.Cut(sim.Follower)
		return c.Heal
	}),
	"filter": faultLoop(func(c *lab.Script) func() {
		return c.Begin(sim.Filter{From: sim.Leader, Delay: sim.Constant(time.Millisecond)})
	}),
	"transfer":   storeLoop(func(c *lab.Script, _ int) { c.TransferLeadership(c.Leader()%3 + 1) }),
	"membership": storeLoop(func(c *lab.Script, i int) { c.ChangeMembership([]node.ID{1, 2, 3}[:2+i%2]...) }),
	"requests": storeLoop(func(c *lab.Script, i int) {
		c.Begin(sim.Membership{Members: []sim.Target{"S1+S2", "S1+S2+S3"}[i%2]})
		c.Wait(300 * time.Millisecond)
	}),
	"bandwidth": func(t lab.T, n int) {
		c := lab.NewScript(t, lab.Raft, 3)
		c.Begin(sim.Bandwidth{Target: sim.All, BytesPerSecond: 1e6})
		for i := range n {
			c.Put("x", fmt.Sprint(i))
		}
	},
	"queue": func(t lab.T, n int) {
		q := lab.NewQueueScript(t, lab.Raft, 3).Queue("orders")
		for i := range n {
			q.Publish(fmt.Sprint(i))
			q.Receive().Acknowledge()
		}
	},
	"backlog": func(t lab.T, n int) {
		c := lab.NewQueueScript(t, lab.Raft, 3)
		for i := range n {
			c.Queue("orders").Publish(fmt.Sprint(i))
		}
	},
	"exchange": func(t lab.T, n int) {
		c := lab.NewQueueScript(t, lab.Raft, 3)
		dead, in := c.Exchange("dead", mq.Fanout), c.Exchange("in", mq.Fanout)
		dead.Bind(c.Queue("rejected"), "")
		q := c.Queue("orders", mq.QueueOptions{DeadLetterExchange: "dead"})
		in.Bind(q, "")
		for i := range n {
			in.Publish("key", fmt.Sprint(i))
			q.Receive().Reject()
		}
	},
	"log": func(t lab.T, n int) {
		log := lab.NewQueueScript(t, lab.Raft, 3).Log("events")
		member := log.Join("readers")
		for i := range n {
			log.Append("key", fmt.Sprint(i))
			member.Poll()
			member.Commit()
		}
	},
	"violation": func(t lab.T, n int) {
		scenario := lab.Scenario{Protocols: []lab.Protocol{lab.Raft}, Set: map[string]string{"reads": "local"}}
		c := scenario.Script(ignoringErrors{t})
		c.Put("x", "old")
		c.WaitForSameState()
		stale := c.Followers()[0]
		c.Cut(sim.Machine(stale))
		for i := range n {
			c.Put("x", fmt.Sprint(i))
		}
		c.Client(stale).Get("x")
	},
}

// ignoringErrors lets a script build its failure report without failing the test.
type ignoringErrors struct{ lab.T }

func (ignoringErrors) Errorf(string, ...any) {}

func storeLoop(operation func(c *lab.Script, i int)) func(lab.T, int) {
	return func(t lab.T, n int) {
		c := lab.NewScript(t, lab.Raft, 3)
		c.Put("x", "first")
		for i := range n {
			operation(c, i)
		}
	}
}

// faultLoop performs each write during a separate fault.
func faultLoop(begin func(c *lab.Script) (end func())) func(lab.T, int) {
	return func(t lab.T, n int) {
		c := lab.Scenario{Protocols: []lab.Protocol{lab.Raft}, AllowNoEvidence: true}.Script(t)
		c.Put("x", "first")
		for i := range n {
			end := begin(c)
			c.Put("x", fmt.Sprint(i))
			end()
			c.Wait(60 * time.Millisecond)
		}
	}
}

// Allocated bytes do not depend on timing, and they reveal most loops over all earlier operations.
func TestScriptAllocationsGrowLinearly(t *testing.T) {
	testflags.OnlySlow(t)
	for name, loop := range scriptLoops {
		t.Run(name, func(t *testing.T) {
			allocated := func(n int) float64 {
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				t.Run(fmt.Sprint(n), func(t *testing.T) { loop(struct{ lab.T }{t}, n) })
				runtime.ReadMemStats(&after)
				return float64(after.TotalAlloc - before.TotalAlloc)
			}
			small, large := allocated(250), allocated(1000)
			assert.Less(t, large/small, 6.0, "four times as many operations allocated %.0f bytes instead of %.0f", large, small)
		})
	}
}
