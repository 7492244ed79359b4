package expect

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/measure/served"
	"quorumlab/internal/text/blame"
	"quorumlab/lab/workload"
	"quorumlab/linearizability"
)

// A percentile or a rate depends on many jobs. This file selects one of them to represent a violation.

// jobAtLatency returns the fastest job that started in a span and took at least the given time. The
// slowest job would be a poor example, because an outlier often has a different cause.
func jobAtLatency(jobs []served.Job, began served.Span, latency time.Duration) served.Job {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j served.Job) bool { return !began.Contains(j.Start) })
	slices.SortStableFunc(jobs, func(a, b served.Job) int { return cmp.Compare(a.Length(), b.Length()) })
	for _, j := range jobs {
		if j.Length() >= latency {
			return j
		}
	}
	return jobs[len(jobs)-1]
}

// explainShortfall returns a job that shows why too few jobs completed during window. The missing
// argument is the number of additional jobs that had to complete.
func (r *Run) explainShortfall(service *served.Run, window served.Span, missing float64) blame.Subject {
	dropped := overlapping(service.GivenUp, window)
	if len(dropped) > 0 && float64(len(dropped)) >= missing {
		return subjectOf(service, dropped[len(dropped)/2])
	}
	// A queue has no job for a message that it never stored.
	unsuccessful := slices.DeleteFunc(slices.Clone(r.Requests), func(q Request) bool {
		return q.Outcome == linearizability.OutcomeOK || q.Called >= window.End || q.Ended <= window.Start
	})
	jobs := overlapping(service.Waiting(), window)
	explainsAll := len(jobs) == 0 || float64(len(unsuccessful)) >= missing
	switch {
	case len(unsuccessful) > 0 && explainsAll:
		q := unsuccessful[len(unsuccessful)/2]
		return blame.Subject{Requests: []blame.Request{{Client: q.Client, Called: q.Called, Ended: q.Ended}}}
	case len(jobs) == 0:
		return blame.Subject{}
	}
	return subjectOf(service, weightedMedian(jobs, window))
}

func overlapping(jobs []served.Job, window served.Span) []served.Job {
	return slices.DeleteFunc(slices.Clone(jobs), func(j served.Job) bool { return j.Start >= window.End || j.End <= window.Start })
}

// weightedMedian returns the job for which slower jobs account for half of all the waiting during
// window. It reorders jobs.
func weightedMedian(jobs []served.Job, window served.Span) served.Job {
	slices.SortStableFunc(jobs, func(a, b served.Job) int { return cmp.Compare(b.Within(window), a.Within(window)) })
	var remaining time.Duration
	for _, j := range jobs {
		remaining += j.Within(window)
	}
	median := 0
	for remaining /= 2; remaining > jobs[median].Within(window); median++ {
		remaining -= jobs[median].Within(window)
	}
	return jobs[median]
}

func subjectOf(service *served.Run, j served.Job) blame.Subject {
	if service.Messages == nil {
		return blame.Subject{Requests: []blame.Request{{Client: workload.ClientID(j.Machine()), Called: j.Start, Ended: j.End}}}
	}
	m := &service.Messages.Messages[j.Message()]
	return blame.Subject{Messages: []blame.Message{{Queue: m.Queue, Body: m.Value}}, At: j.End}
}
