// Package cluster defines staged exercises in which students implement the servers of a cluster.
//
// Each stage runs small clusters in two ways, and checks the protocol's guarantees after every
// event. Simulated runs have random delays and faults, and also check liveness. In steered runs,
// the grader chooses each message delivery and timeout in order to reach rare safety violations.
// The grader shrinks a failing run and reports the first step that departs from the paper.
//
// This package forwards to [quorumlab/internal/grading/cluster], which contains the implementation
// and documents the individual fields and methods.
package cluster

import (
	"math/rand/v2"

	"quorumlab/internal/grading/cluster"
	"quorumlab/node"
	"quorumlab/sim"
)

// Exercise describes an exercise: its stages, the rules that they check, and the wording of its
// failure reports. Its Parts method takes a [Maker] and returns the stages as parts for
// [quorumlab/docs/exercises/grading.Test]. The First, FirstWrongStep and FirstLoss methods search
// for a failure without writing a report, which is useful for testing the grader itself.
type Exercise = cluster.Exercise

// Stage specifies one scored stage of an [Exercise]: its points, the number of runs, the client
// workload, the faults to inject and the checks to perform.
type Stage = cluster.Stage

// Maker is a function that creates a student's server from its environment, the IDs of all servers,
// a state machine, and the number of log entries between snapshots (zero disables snapshots).
type Maker = cluster.Maker

// Server is the state of one server as a [Judge] sees it, including the server's status before and
// after the latest call to its handler.
type Server = cluster.Server

// Judge is the interface that checks a protocol's invariants during one run. The grader calls Check
// after each call to a server's handler, and CheckEnd at the end of the run, long after the last fault.
type Judge = cluster.Judge

// Watcher is the interface that compares each step of each server with the paper, so that a failure
// report can identify the first incorrect step.
type Watcher = cluster.Watcher

// Rule explains a protocol rule in a failure report. Text states the rule, and Hint identifies the
// code that most often violates it.
type Rule = cluster.Rule

// Clients specifies the client workload of a [Stage].
type Clients = cluster.Clients

// These constants are the client workloads that a [Stage] can use.
const (
	NoClients  Clients = cluster.NoClients  // there are no clients
	Unanswered Clients = cluster.Unanswered // clients send commands but do not require responses
	Answered   Clients = cluster.Answered   // clients require correct responses
	Roaming    Clients = cluster.Roaming    // like Answered, but clients often switch servers
)

// These constants name the rules that every exercise checks. To explain a rule in the terms of a
// particular paper, add its name to the Rules field of the [Exercise].
const (
	StateMachineSafety = cluster.StateMachineSafety
	AppliedOnce        = cluster.AppliedOnce
	LeaderLasts        = cluster.LeaderLasts
	LeaderIsElected    = cluster.LeaderIsElected
	LogIsCompacted     = cluster.LogIsCompacted
	Linearizability    = cluster.Linearizability
	ServiceResumes     = cluster.ServiceResumes
	LeftBehind         = cluster.LeftBehind
)

// Broken returns an error that reports a violation of the named rule, for a [Judge] to return. It
// formats the details as fmt.Sprintf does.
func Broken(rule, format string, details ...any) error {
	return cluster.Broken(rule, format, details...)
}

// TextOf returns the command in a log entry, formatted for a failure report.
func TextOf(e node.LogEntry) string { return cluster.TextOf(e) }

// FaultsEnd is the simulated time by which the faults in a run have ended.
const FaultsEnd = cluster.FaultsEnd

// Settle is the time allowed for electing a leader after the last fault, including a few split votes.
const Settle = cluster.Settle

// Fault is a function that generates one random fault for a given time span.
type Fault = cluster.Fault

// Plot is a function that generates a random schedule of related faults. Such schedules expose bugs
// that independent faults rarely trigger.
type Plot = cluster.Plot

// Messages names the message types after which a fault may crash a server: a vote request
// (AskVote), a vote (Vote) and an acknowledgement of stored entries (Stored). Its Crashes method
// returns crash faults, and its VotesForgotten, SnapshotsForgotten and SnapshotIsNeeded methods can
// each be used as a [Plot].
type Messages = cluster.Messages

// NetFaults lists faults that disrupt the network or pause servers. None of them loses server state.
var NetFaults []Fault = cluster.NetFaults

// SlowNetwork is a [Fault] that delays messages so much that servers often start competing elections.
func SlowNetwork(r *rand.Rand, s sim.Span) sim.Fault { return cluster.SlowNetwork(r, s) }

// LeaderCutOff is a [Plot] that temporarily isolates the leader.
func LeaderCutOff(r *rand.Rand) sim.Schedule { return cluster.LeaderCutOff(r) }

// AllRestart is a [Plot] that temporarily isolates the leader and later restarts every server.
func AllRestart(r *rand.Rand) sim.Schedule { return cluster.AllRestart(r) }

// Figure8 is a [Plot] that deposes successive leaders while clients can still reach them, so that
// their logs diverge as in Figure 8 of the Raft paper.
func Figure8(r *rand.Rand) sim.Schedule { return cluster.Figure8(r) }

// LateMessages is a [Plot] that reorders messages, and delays many of them until the sender has
// moved on to a new request.
func LateMessages(r *rand.Rand) sim.Schedule { return cluster.LateMessages(r) }

// LeadersDeposed is a [Plot] that isolates leaders from the other servers, but not from clients.
func LeadersDeposed(r *rand.Rand) sim.Schedule { return cluster.LeadersDeposed(r) }
