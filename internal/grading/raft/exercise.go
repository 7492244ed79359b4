package raft

import (
	"fmt"

	"quorumlab/docs/exercises/raft/paper"
	"quorumlab/internal/grading/cluster"
	"quorumlab/node"
)

// Exercise defines the Raft exercise in docs/exercises/raft. Grading each stage takes a few seconds
// of CPU time.
var Exercise = &cluster.Exercise{
	Name: "raft", Protocol: "Raft", Wrote: "writes entry %d (%s, term %d)", Committed: "sets commitIndex to %d",
	Rules: allRules(), Promises: promises,
	Stages: []*cluster.Stage{
		{
			Name: "election", Points: 20, Seeds: 3000, Steered: 30, Leader: true,
			Faults: cluster.NetFaults, Simple: cluster.LeaderCutOff,
			Judge: newJudge(checks{}), Steps: watch(checks{}),
			Asks: "Elect a leader, at most one per term, and keep it as long as it is healthy.",
		},
		{
			Name: "replication", Points: 30, Seeds: 1500, Steered: 700, Leader: true, Clients: cluster.Answered,
			Judge: newJudge(checks{log: true}), Steps: watch(checks{log: true}),
			Asks:   "Serve reads and writes, and keep the logs consistent despite network faults.",
			Faults: cluster.NetFaults, Plots: []cluster.Plot{cluster.Figure8}, Simple: cluster.LeaderCutOff,
		},
		{
			Name: "persistence", Points: 20, Seeds: 1500, Steered: 400, Restarts: true, Leader: true, Clients: cluster.Answered,
			Judge: newJudge(checks{log: true, disk: true}), Steps: watch(checks{log: true, disk: true}),
			Asks:   "Remain correct when servers crash and restart.",
			Faults: allFaults, Plots: []cluster.Plot{messages.VotesForgotten}, Simple: cluster.AllRestart,
		},
		{
			Name: "snapshots", Points: 15, Seeds: 1500, Steered: 450, Restarts: true, Leader: true, Clients: cluster.Answered, Snapshots: snapshotEvery,
			Judge: newJudge(checks{log: true, disk: true}), Steps: watch(checks{log: true, disk: true}),
			Asks:   "Remain correct when logs are compacted into snapshots.",
			Faults: allFaults, Plots: []cluster.Plot{messages.VotesForgotten, messages.SnapshotsForgotten}, Simple: cluster.AllRestart,
			Outage: messages.SnapshotIsNeeded,
		},
		{
			Name: "reads", Points: 15, Seeds: 1500, Steered: 450, Restarts: true, Leader: true, Clients: cluster.Roaming, Snapshots: snapshotEvery,
			Judge: newJudge(checks{log: true, disk: true, reads: true}), Steps: watch(checks{log: true, disk: true, reads: true}),
			Asks:   "Serve reads without appending to the log, and never return stale data.",
			Faults: allFaults, Plots: []cluster.Plot{cluster.LeadersDeposed}, Simple: cluster.LeaderCutOff,
		},
	},
}

const snapshotEvery = 8 // log entries between snapshots

var (
	messages  = cluster.Messages{AskVote: "RequestVote", Vote: "RequestVoteReply", Stored: "AppendEntriesReply"}
	allFaults = append(messages.Crashes(), cluster.NetFaults...)
)

// promises returns a function that describes votes, rejections and acknowledgements of new entries
// for the timeline.
func promises() func(from, to string, m node.Message) string {
	acknowledged := make(map[string]uint64) // highest acknowledged index, keyed by follower and leader
	return func(from, to string, m node.Message) string {
		switch m := m.(type) {
		case paper.RequestVoteReply:
			if m.VoteGranted {
				return fmt.Sprintf("%s votes for %s in term %d", from, to, m.Term)
			}
			return fmt.Sprintf("%s rejects %s's vote request (currentTerm=%d)", from, to, m.Term)
		case paper.AppendEntriesReply:
			if !m.Success {
				return fmt.Sprintf("%s rejects AppendEntries from %s (currentTerm=%d)", from, to, m.Term)
			}
			if m.MatchIndex > acknowledged[from+to] {
				acknowledged[from+to] = m.MatchIndex
				return fmt.Sprintf("%s tells %s that its log matches up to entry %d", from, to, m.MatchIndex)
			}
		}
		return ""
	}
}
