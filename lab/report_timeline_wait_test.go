package lab

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/rsm"
	"quorumlab/sim"
)

// In each case, C1's request times out while the leader has another client's uncommitted entry.
func TestReportMentionsUncommittedEntryOnlyIfItBlocksRequest(t *testing.T) {
	const timeout = 90 * time.Millisecond
	lostReplies := sim.Filter{From: "S1", To: "C1", Drop: 1}
	noQuorum := sim.Partition{Side: "S1"}
	for _, p := range []Protocol{Raft, Paxos} {
		for _, fault := range []sim.Fault{lostReplies, noQuorum} {
			for name, request := range map[string]func(*ScriptClient){
				"write": func(c *ScriptClient) { c.Put("x", "2") },
				"read":  func(c *ScriptClient) { c.Get("x") },
			} {
				settings := map[string]string{"leader": "S1", "reads": "quorum"} // quorum reads create no log entry
				scenario := Scenario{Protocols: []Protocol{p}, Timeout: timeout, Set: settings}
				_, report := playScript(scenario, func(s *Script) {
					s.WaitForLeader()
					client, other := s.Client(1), s.Client(1)
					client.Put("x", "1")
					s.Begin(fault)
					s.Begin(sim.Filter{From: "C2", Delay: sim.Constant(timeout - 2*time.Millisecond)})
					other.Start(rsm.Put("y", "1"))
					request(client)
					assert.Greater(t, s.Status(1).Last, s.Status(1).Committed)
				})
				assert.Contains(t, report, "S1, the leader, receives the request")
				if fault == noQuorum {
					assert.Contains(t, report, "still waiting for", "%s, %s", p.Name, name)
				} else {
					assert.NotContains(t, report, "still waiting for", "%s, %s", p.Name, name)
				}
			}
		}
	}
}
