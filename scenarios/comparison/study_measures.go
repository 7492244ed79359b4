package comparison

import (
	"time"

	"quorumlab/internal/study"
	"quorumlab/lab"
)

// Measure is a number that a study reports.
type Measure = study.Measure

// The measures of every scenario. Times are in milliseconds. With a queue, latency is the time from publish
// to acknowledgement, and a command is an acknowledged message.
var (
	// P50, P95 and P99 are percentiles of latency, see [Percentile].
	P50 = Percentile(50)
	P95 = Percentile(95)
	P99 = Percentile(99)
	// Mean is the mean latency.
	Mean = study.Mean
	// Throughput is the number of commands that are answered per second.
	Throughput = study.Throughput
	// Availability is the share of the time without an outage, in percent. In an outage, clients wait and
	// none gets an answer, for at least 100 ms and three times the latency of the fastest tenth of the answers.
	Availability = study.Availability
	// Answered is the share of the requests that get an answer, in percent. A refusal is none.
	Answered = study.Answered
	// LongestGap is the longest time in which clients wait and none gets an answer. It includes the time
	// that they need to find a new leader.
	LongestGap = study.LongestGap
	// Leaderless is the total time in which no leader is connected to a majority, after the first election.
	Leaderless = study.Leaderless
	// FirstLeader is the time from the start of a run until its first leader.
	FirstLeader = study.FirstLeader
	// Elections is the number of leaders that are elected after the first.
	Elections = study.Elections
	// FailedElections is the number of elections without a winner, including those before the first leader.
	// Rival candidates share one election, and a pre-vote is none.
	FailedElections = study.FailedElections
	// Messages is the number of messages between servers per command. It leaves out heartbeats and their
	// answers, because an idle cluster sends them too.
	Messages = study.Messages
	// Bytes is the size of those messages per command, as node.Sizer estimates it.
	Bytes = study.Bytes
	// FollowerLag is the number of committed entries that the slowest member has not yet applied, as a mean over
	// time. A server that is down counts too. It needs Applied in node.Status.
	FollowerLag = study.FollowerLag
)

// The measures of a scenario with a queue.
var (
	// Backlog is the mean number of messages that are published and not yet acknowledged.
	Backlog = study.Backlog
	// Redeliveries is the number of repeated deliveries per 100 messages.
	Redeliveries = study.Redeliveries
	// Losses is the number of confirmed messages that are never delivered, per 100 messages. It includes those that a
	// queue discards without an acknowledgement, and the records that a log lacks at the end.
	Losses = study.Losses
	// Duplicates is how often consumers process a message again, per 100 messages. If they have handlers with
	// effects, Duplicates and Losses count the effects that are repeated and those that are missing.
	Duplicates = study.Duplicates
	// OutOfOrder is the number of messages that are processed after a later one of their publisher, per 100 messages.
	OutOfOrder = study.OutOfOrder
	// Lag is the mean number of confirmed messages that a log's group has not yet committed, or that a queue's
	// consumers have not yet acknowledged.
	Lag = study.Lag
	// ConfirmTime is the mean time from a publish until the publisher has its confirmation.
	ConfirmTime = study.ConfirmTime
)

// Percentile is a percentile of the latencies of all seeds together, such as 99.9. An operation without
// an answer counts as slower than all others. A percentile needs five operations beyond it.
func Percentile(percent float64) Measure { return study.Percentile(percent) }

// AvailabilityWith is [Availability] with another length of the shortest outage than 100 ms.
func AvailabilityWith(shortestOutage time.Duration) Measure {
	return study.AvailabilityWith(shortestOutage)
}

// MeasureFunc measures anything else. The study reports the mean of what the function returns for each run.
// The function gets whole runs, including their first election, and is called from several goroutines.
// For a share of the runs, return 0 or 1, or with the unit "%", 0 or 100. A run with NaN is left out. One with an
// infinite number makes the mean infinite, so that it exceeds every limit.
func MeasureFunc(label, unit string, of func(r *lab.Result) float64) Measure {
	return study.MeasureFunc(label, unit, of)
}
