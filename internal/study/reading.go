package study

import (
	"math"
	"slices"
	"time"

	"quorumlab/internal/study/served"
	"quorumlab/internal/study/stats"
	"quorumlab/internal/study/watch"
	"quorumlab/plots/data"
)

// reading is a measure of one run.
type reading struct {
	value   float64 // NaN if the run has none
	atLeast bool    // the run has ended before the time that is measured
	// step is about how much one more event would change the value. It is zero unless the measure counts events.
	step float64
}

func noReading() reading { return reading{value: math.NaN()} }

// perHundred returns a count for each 100 of something.
func perHundred(count, of int) reading {
	if of == 0 {
		return noReading()
	}
	return reading{value: 100 * float64(count) / float64(of), step: 100 / float64(of)}
}

func (r *run) meanLatency() reading {
	l := r.latencies()
	return reading{value: stats.Mean(l.sorted), atLeast: l.unfinished > 0}
}

func (r *run) throughput() reading {
	flow := r.served.Flow()
	return reading{value: float64(r.served.Completed(flow)) / flow.Length().Seconds()}
}

func (r *run) answered() reading { return perHundred(r.served.Answered()) }

// availability has no value without requests, because nothing would show an outage.
func (r *run) availability(threshold time.Duration) reading {
	if len(r.served.Requests) == 0 {
		return noReading()
	}
	shortestOutage := min(1, threshold.Seconds()/r.served.Window.Length().Seconds())
	return reading{value: r.served.Availability(threshold), step: 100 * shortestOutage}
}

func (r *run) longestGap() reading {
	if len(r.served.Requests) == 0 {
		return noReading()
	}
	gap, atLeast := r.served.LongestGap()
	return reading{value: milliseconds(gap.Length()), atLeast: atLeast}
}

// needsLeader reports whether the protocol has leaders. Others have no measure that is about them.
func (r *run) needsLeader() bool {
	return len(r.Leaders) > 0 || r.leadership.CanLead && !r.Protocol.Promises().NoLeader
}

// leaderless counts from the first election on, not from the end of the warm-up, which may be waiting for
// a second leader. Like a gap, a time without a leader counts up to its end, also after the clients have stopped.
func (r *run) leaderless() reading {
	if !r.needsLeader() {
		return noReading()
	}
	counted := r.sinceFirstLeader()
	read := reading{step: milliseconds(counted.Start)} // another election takes about as long as the first
	for _, without := range r.leadership.Leaderless {
		if without.Start < r.served.Window.End {
			read.value += milliseconds(without.Within(counted))
			read.atLeast = without.End == served.Forever
		}
	}
	return read
}

// sinceFirstLeader returns the whole run if the clients have never had a leader.
func (r *run) sinceFirstLeader() served.Span {
	if r.served.FirstLeader >= r.served.Window.End {
		return served.Span{End: r.Length}
	}
	return served.Span{Start: r.served.FirstLeader, End: r.Length}
}

func (r *run) firstLeader() reading {
	switch {
	case !r.needsLeader():
		return noReading()
	case len(r.Leaders) == 0:
		return reading{value: milliseconds(r.Length), atLeast: true}
	}
	return reading{value: milliseconds(r.Leaders[0].At)}
}

func (r *run) newLeaders() reading {
	read := reading{step: 1}
	for i, l := range r.Leaders {
		if i > 0 && l.At <= r.served.Window.End {
			read.value++
		}
	}
	return read
}

func (r *run) failedElections() reading {
	if !r.needsLeader() || !r.elections.Reports {
		return noReading()
	}
	var termsWon []uint64
	for _, l := range r.Leaders {
		termsWon = append(termsWon, l.Term)
	}
	return reading{value: float64(r.elections.Failed(termsWon, r.served.Window.End)), step: 1}
}

// perJob returns the cost of the messages between servers, divided by the number of completed jobs.
func (r *run) perJob(cost func(watch.Sending) int) reading {
	flow := r.served.Flow()
	completed := r.served.Completed(flow)
	if completed == 0 {
		return noReading()
	}
	total := 0
	for _, s := range r.traffic.Sent {
		if flow.Contains(s.At) {
			total += cost(s)
		}
	}
	return reading{value: float64(total) / float64(completed)}
}

func (r *run) backlog() reading {
	return reading{value: served.Backlog(r.served.Waiting(), r.served.Window)}
}

// redeliveries counts only until the consumers hurry. After that, they work too fast for a lease to end.
func (r *run) redeliveries() reading {
	first, repeated := 0, r.repeatedRecords()
	for _, m := range r.Messages.Messages {
		if m.Deliveries > 0 && m.Delivered <= r.served.FollowedUntil {
			first++
		}
	}
	for _, at := range r.Messages.Redelivered {
		if at <= r.served.FollowedUntil {
			repeated++
		}
	}
	return r.boundedIfCutShort(perHundred(repeated, first))
}

func (r *run) losses() reading {
	if handled := r.messagesWithEffects(); len(handled) > 0 {
		return lostEffects(handled)
	}
	count := perHundred(r.Messages.Lost+r.Messages.Discarded, r.Messages.Confirmed)
	// A second delivery is how a queue avoids a loss. Only if repeating doesn't help may the consumers' hurry
	// have saved a message from the delivery limit.
	count.atLeast = slices.ContainsFunc(r.served.Jobs, func(j served.Job) bool {
		return r.isStillRepeated(j) && (r.Messages.Messages[j.Message()].Deliveries > 2 || r.Messages.Discarded > 0)
	})
	return count
}

// boundedIfCutShort makes a count of repetitions a lower bound if more of them may have followed.
func (r *run) boundedIfCutShort(count reading) reading {
	count.atLeast = slices.ContainsFunc(r.served.Jobs, r.isStillRepeated)
	return count
}

// isStillRepeated reports whether a message from the window was being repeated when the consumers began to hurry.
func (r *run) isStillRepeated(j served.Job) bool {
	times := r.Messages.Messages[j.Message()].Times
	return j.Outcome == data.Unknown && times.Redelivery > 0 && times.Received-times.Redelivery <= r.served.Window.End
}

// followerLag has no value if the servers don't report what they have applied.
func (r *run) followerLag() reading {
	lag, known := r.followers.MeanLag(r.served.Window)
	if !known || !r.followers.HasApplied() && r.served.Completed(r.served.Window) > 0 {
		return noReading()
	}
	return reading{value: lag}
}
