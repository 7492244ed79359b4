package known

import (
	"fmt"
	"testing"

	"quorumlab/lab"
	"quorumlab/scenarios/comparison"
)

// S3 rejoins as the leader crashes, and may campaign immediately. S2 rejects it until an election timeout
// has passed since the last heartbeat, and only then can the two round trips of an election succeed.
func TestVoterTimeoutIsFailureDetection(t *testing.T) {
	const heartbeat = 0.05
	faults := fault("partition,side=S3", 1, 1.5) + ";" + fault("crash,target=S1", 1.5, 0)
	for _, p := range lab.Protocols() {
		s := store(20).on(p).lasting(2.5).with("leader=S1 faults=%s", faults)
		r := study(t, s, comparison.Study{Seeds: 20, Why: true}, comparison.Leaderless)
		r.component(comparison.Leaderless, "successful election", 1000*roundTrips, 1000*(roundTrips+latency))
		r.component(comparison.Leaderless, "failure detection", 1000*(minElection-heartbeat), 1000*2*minElection)
	}
}

// If the vote requests are lost, the candidate waits for its own timer and not for the voter's, so the
// wait belongs to the election. The losses outlast the longest election timeout by 50 ms.
func TestLostVoteRequestIsNotFailureDetection(t *testing.T) {
	const lossy = 2*minElection + 0.05
	faults := fault("crash,target=S1", 1, 0) + ";" + fault("filter,from=all,to=all,types=Prepare,drop=1", 1, 1+lossy)
	s := store(20).on(lab.Paxos).lasting(2.5).with("leader=S1 faults=%s", faults)
	r := study(t, s, comparison.Study{Seeds: 10, Why: true}, comparison.Leaderless)
	r.component(comparison.Leaderless, "failure detection", 0, 1000*2*minElection)
	r.component(comparison.Leaderless, "successful election", 50, 1000*lossy)
}

// No server waits for a timeout in a transfer. The successor skips the pre-vote, so it needs one round trip.
func TestTransferHasNoFailureDetection(t *testing.T) {
	const delay = 0.02
	for _, p := range lab.Protocols() {
		for _, servers := range []int{3, 5} {
			t.Run(fmt.Sprint(p.Name, servers), func(t *testing.T) {
				s := store(200).on(p).lasting(2).with("servers=%d latency=%v leader=S1 faults=transfer,at=1.5s,target=S2", servers, duration(delay))
				metrics := []comparison.Measure{comparison.LongestGap, comparison.Leaderless, comparison.Availability}
				r := study(t, s, comparison.Study{Seeds: 3, Why: true}, metrics...)
				for _, m := range metrics {
					r.component(m, "failure detection", 0, 0)
					r.component(m, "unassigned", 0, 0)
				}
				r.component(comparison.Leaderless, "successful election", 1000*delay, 1000*delay) // the old leader steps down halfway
				if p.Name == lab.Raft.Name {
					r.component(comparison.LongestGap, "successful election", 1000*delay, 2000*delay)
				}
			})
		}
	}
}

// Clients in Virginia already wait while the leader's messages travel to its successor in Japan.
func TestTransferToDistantServerWaitsForNetwork(t *testing.T) {
	s := builtIn("steady").lasting(2.5).with("servers=5 regions=cloud leader=VA rate=50 faults=transfer,at=1.5s,target=S5")
	r := study(t, s, comparison.Study{Seeds: 3, Why: true}, comparison.LongestGap)
	r.component(comparison.LongestGap, "failure detection", 0, 0)
	r.component(comparison.LongestGap, "network", 1, 250) // at most one and a half round trips
}

// The successor receives no votes, so a timeout starts a second election. The outage still
// begins with a transfer, and not with a failure that the servers had to detect.
func TestFailedTransferIsFailedElection(t *testing.T) {
	faults := "transfer,at=1.5s,target=S2;" + fault("filter,from=all,to=S2,types=RequestVoteReply,drop=1", 1.5, 2)
	r := study(t, store(200).lasting(2.5).with("leader=S1 faults=%s", faults), comparison.Study{Seeds: 5, Why: true}, comparison.LongestGap)
	r.component(comparison.LongestGap, "failure detection", 0, 0)
	r.component(comparison.LongestGap, "failed elections", 1000*minElection, 500) // S2 may fail repeatedly while the filter lasts
}
