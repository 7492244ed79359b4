package comparison

import (
	"time"

	"quorumlab/internal/study"
	"quorumlab/lab"
)

// Measure is a metric that a study reports, such as [P99] or [Throughput]. Use [MeasureFunc] to
// define a custom metric.
type Measure = study.Measure

// Metrics that are available in every scenario. Durations are in milliseconds. In a queue scenario,
// latency is the time from publishing a message to its acknowledgement, and each acknowledged
// message counts as one command.
var (
	// P50, P95 and P99 are latency percentiles. See [Percentile].
	P50 = Percentile(50)
	P95 = Percentile(95)
	P99 = Percentile(99)
	// Mean is the mean latency.
	Mean = study.Mean
	// Throughput is the number of commands completed per second.
	Throughput = study.Throughput
	// Availability is the percentage of time that is not part of an outage. An outage is a period
	// of at least 100 ms in which no client can reach a working leader, the disks are stuck, or
	// clients wait without any response. The value is NaN if the requests are too sparse to measure
	// an outage.
	Availability = study.Availability
	// Answered is the percentage of requests that receive a response, not counting rejections.
	Answered = study.Answered
	// LongestGap is the longest period in which clients are waiting but receive no response. It
	// includes the time that clients need to find a new leader.
	LongestGap = study.LongestGap
	// Leaderless is the total time after the first election during which no leader is connected to
	// a quorum.
	Leaderless = study.Leaderless
	// FirstLeader is the time from the start of a run until the first leader is elected.
	FirstLeader = study.FirstLeader
	// Elections is the number of leaders elected, excluding the first.
	Elections = study.Elections
	// FailedElections is the number of elections without a winner, including any before the first
	// leader is elected. Concurrent candidates count as a single election, and pre-votes are not
	// counted.
	FailedElections = study.FailedElections
	// Messages is the number of messages between servers per command, over all seeds. It excludes
	// heartbeats and their responses, which an idle cluster also sends.
	Messages = study.Messages
	// Bytes is the number of bytes sent between servers per command, as estimated by node.Sizer.
	// Like Messages, it covers all seeds and excludes heartbeats.
	Bytes = study.Bytes
	// FollowerLag is the time-averaged number of committed entries that the slowest member has not
	// yet applied, even if that member is down. The protocol must report node.Status.Applied.
	FollowerLag = study.FollowerLag
	// CatchUp is the longest time from a server's return after a crash, pause or network partition
	// until it has applied every entry that was committed by then. The protocol must report
	// node.Status.Applied.
	CatchUp = study.CatchUp
)

// Metrics that are available only in queue and log scenarios.
var (
	// Backlog is the mean number of messages that have been published but not yet acknowledged.
	Backlog = study.Backlog
	// Redeliveries is the number of redeliveries per 100 messages.
	Redeliveries = study.Redeliveries
	// Losses is the number of confirmed messages that are never delivered, per 100 messages. It
	// also includes messages that a queue discards without an acknowledgement, and records that are
	// missing from a log at the end of the run.
	Losses = study.Losses
	// Duplicates is the number of times that consumers reprocess a message, per 100 messages. If
	// the consumers' handlers have side effects, Duplicates counts repeated effects instead, and
	// Losses counts messages with missing effects.
	Duplicates = study.Duplicates
	// OutOfOrder is the number of messages that are processed after a later message from the same
	// publisher, per 100 messages. If a handler retries a message, the job that counts is the one that
	// produced the first effect, or else the last job.
	OutOfOrder = study.OutOfOrder
	// Lag is the mean number of confirmed messages that have not yet been committed by a log's
	// consumer group or acknowledged by a queue's consumers.
	Lag = study.Lag
	// ConfirmTime is the mean time from publishing a message until the publisher receives the
	// publisher confirm.
	ConfirmTime = study.ConfirmTime
)

// Percentile returns the metric for a latency percentile, such as 99.9, computed over the
// operations of all seeds. Operations without a response are treated as slower than all others. The
// percentile is reported only if at least one operation lies beyond it. If percent is not strictly
// between 0 and 100, the study fails with an error.
func Percentile(percent float64) Measure { return study.Percentile(percent) }

// AvailabilityWith is like [Availability], but sets the minimum length of an outage to
// shortestOutage instead of 100 ms. With either metric, the minimum for a response gap rises on a
// slow network, so that ordinary responses are not mistaken for downtime.
func AvailabilityWith(shortestOutage time.Duration) Measure {
	return study.AvailabilityWith(shortestOutage)
}

// MeasureFunc returns a custom metric. The study calls the given function for each run, and reports
// the mean of the results. The function receives the whole run, including the first election, and
// must be safe for concurrent use.
//
// To measure the fraction of runs with some property, return 0 or 1, or return 0 or 100 if the unit
// is "%". Returning NaN excludes the run. Returning infinity makes the mean infinite, so that it
// exceeds any limit.
func MeasureFunc(label, unit string, of func(r *lab.Result) float64) Measure {
	return study.MeasureFunc(label, unit, of)
}
