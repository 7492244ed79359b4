package paxos

import (
	"fmt"
	"math/rand/v2"
	"time"

	"quorumlab/docs/exercises/paxos/paper"
	"quorumlab/internal/grading/cluster"
	"quorumlab/node"
	"quorumlab/sim"
)

// Exercise defines the Paxos exercise in docs/exercises/paxos. Grading each stage takes a few
// seconds of CPU time.
var Exercise = &cluster.Exercise{
	Name: "paxos", Protocol: "Paxos", Wrote: "accepts %[2]s in instance %[1]d (ballot %[3]d)", Committed: "has learned the chosen values up to instance %d",
	Rules: rules, Promises: promises,
	Stages: []*cluster.Stage{
		{
			Name: "one-value", Points: 25, Seeds: 800, Steered: 400, Clients: cluster.Unanswered,
			Judge: newChecker, Steps: watch(stepChecks{}),
			Asks:   "Choose exactly one of the values that clients propose.",
			Faults: cluster.NetFaults, Plots: []cluster.Plot{cluster.LateMessages, cluster.Figure8, latePromises}, Simple: cluster.LeaderCutOff,
		},
		{
			Name: "log", Points: 25, Seeds: 800, Steered: 500, Clients: cluster.Answered, MayLag: true,
			Judge: newChecker, Steps: watch(stepChecks{}),
			Asks:   "Choose a value for each instance, apply the values in order, and respond to clients.",
			Faults: cluster.NetFaults, Plots: []cluster.Plot{cluster.LateMessages, cluster.Figure8, latePromises}, Simple: cluster.LeaderCutOff,
		},
		{
			Name: "leader", Points: 20, Seeds: 800, Steered: 600, Clients: cluster.Answered, Leader: true,
			Judge: newChecker, Steps: watch(stepChecks{leader: true}),
			Asks:   "Keep a stable leader as long as it is healthy, and let lagging servers catch up.",
			Faults: cluster.NetFaults, Plots: []cluster.Plot{cluster.Figure8}, Simple: cluster.LeaderCutOff,
		},
		{
			Name: "persistence", Points: 15, Seeds: 800, Steered: 600, Restarts: true, Clients: cluster.Answered, Leader: true,
			Judge: newChecker, Steps: watch(stepChecks{leader: true, disk: true}),
			Asks:   "Remain correct when servers crash and restart.",
			Faults: allFaults, Plots: []cluster.Plot{messages.VotesForgotten, promisesForgotten}, Simple: cluster.AllRestart,
		},
		{
			Name: "snapshots", Points: 15, Seeds: 800, Steered: 1000, Restarts: true, Clients: cluster.Answered, Leader: true, Snapshots: snapshotEvery,
			Judge: newChecker, Steps: watch(stepChecks{leader: true, disk: true}),
			Asks:   "Remain correct when logs are compacted into snapshots.",
			Faults: allFaults, Plots: []cluster.Plot{messages.VotesForgotten, messages.SnapshotsForgotten}, Simple: cluster.AllRestart,
		},
	},
}

const snapshotEvery = 8 // instances between snapshots

var (
	messages  = cluster.Messages{AskVote: "Prepare", Vote: "Promise", Stored: "Accepted"}
	allFaults = append(messages.Crashes(), cluster.NetFaults...)
)

// latePromises is a cluster.Plot that partitions competing proposers from each other and delays
// promises. The proposers then often start a new ballot before the promises for the previous ballot
// arrive.
func latePromises(r *rand.Rand) sim.Schedule {
	span := sim.Between(time.Millisecond, cluster.FaultsEnd)
	return sim.Schedule{sim.Shape{Span: span, Name: sim.Bridge}, sim.Filter{Span: span, Types: messages.Vote, Delay: sim.Uniform(0, time.Duration(50+r.IntN(300))*time.Millisecond)}}
}

// promisesForgotten is a cluster.Plot that partitions competing proposers from each other, with one
// server that can reach both. Servers crash immediately after sending a promise.
func promisesForgotten(r *rand.Rand) sim.Schedule {
	span := sim.Between(time.Millisecond, cluster.FaultsEnd)
	return sim.Schedule{sim.Shape{Span: span, Name: sim.Bridge}, cluster.SlowNetwork(r, span), sim.Restart{
		Span: span, Target: sim.All, Types: messages.Vote, Probability: 0.5, Length: sim.Constant(time.Millisecond), Rest: sim.Duration(50 * time.Millisecond),
	}}
}

// promises returns a function that describes Promise and Nack messages for the timeline. Accepted
// messages are omitted, because the timeline already shows the log change.
func promises() func(from, to string, m node.Message) string {
	return func(from, to string, m node.Message) string {
		if nack, ok := m.(paper.Nack); ok {
			return fmt.Sprintf("%s sends a Nack to %s, because it has promised ballot %d", from, to, nack.Promised)
		}
		p, ok := m.(paper.Promise)
		if !ok {
			return ""
		}
		text := fmt.Sprintf("%s promises %s not to accept any ballot below %d", from, to, p.Ballot)
		for _, a := range p.Accepted {
			text += fmt.Sprintf(", and reports accepting %s with ballot %d in instance %d", cluster.TextOf(node.LogEntry{Text: string(a.Value.Command)}), a.Ballot, a.Instance)
		}
		return text
	}
}
