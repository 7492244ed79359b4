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
	Name: "paxos", Protocol: "Paxos", Wrote: "accepts %[2]s in instance %[1]d (ballot %[3]d)", Committed: "knows the chosen values up to instance %d",
	Rules: rules, Promises: promises,
	Stages: []*cluster.Stage{
		{
			Name: "one-value", Points: 25, Seeds: 800, Steered: 400, Clients: cluster.Unanswered,
			Judge: newChecker, Steps: watch(stepChecks{}),
			Asks:   "The servers choose one of the values that clients ask for, and never two.",
			Faults: cluster.NetFaults, Plots: []cluster.Plot{cluster.LateMessages, cluster.Figure8, latePromises}, Simple: cluster.LeaderCutOff,
		},
		{
			Name: "log", Points: 25, Seeds: 800, Steered: 500, Clients: cluster.Answered, MayLag: true,
			Judge: newChecker, Steps: watch(stepChecks{}),
			Asks:   "They choose a value for each instance, apply them in order, and answer the clients.",
			Faults: cluster.NetFaults, Plots: []cluster.Plot{cluster.LateMessages, cluster.Figure8, latePromises}, Simple: cluster.LeaderCutOff,
		},
		{
			Name: "leader", Points: 20, Seeds: 800, Steered: 600, Clients: cluster.Answered, Leader: true,
			Judge: newChecker, Steps: watch(stepChecks{leader: true}),
			Asks:   "One server leads as long as it works, and the others catch up with it.",
			Faults: cluster.NetFaults, Plots: []cluster.Plot{cluster.Figure8}, Simple: cluster.LeaderCutOff,
		},
		{
			Name: "persistence", Points: 15, Seeds: 800, Steered: 600, Restarts: true, Clients: cluster.Answered, Leader: true,
			Judge: newChecker, Steps: watch(stepChecks{leader: true, disk: true}),
			Asks:   "The same if servers crash and restart.",
			Faults: allFaults, Plots: []cluster.Plot{messages.VotesForgotten, promisesForgotten}, Simple: cluster.AllRestart,
		},
		{
			Name: "snapshots", Points: 15, Seeds: 800, Steered: 1000, Restarts: true, Clients: cluster.Answered, Leader: true, Snapshots: snapshotEvery,
			Judge: newChecker, Steps: watch(stepChecks{leader: true, disk: true}),
			Asks:   "The same with logs that are replaced by snapshots.",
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
			return fmt.Sprintf("%s refuses %s, because it has promised ballot %d", from, to, nack.Promised)
		}
		p, ok := m.(paper.Promise)
		if !ok {
			return ""
		}
		text := fmt.Sprintf("%s promises %s to accept nothing below ballot %d", from, to, p.Ballot)
		for _, a := range p.Accepted {
			text += fmt.Sprintf(", and reports %s of ballot %d in instance %d", cluster.TextOf(node.LogEntry{Text: string(a.Value.Command)}), a.Ballot, a.Instance)
		}
		return text
	}
}
