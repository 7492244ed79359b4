package served

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/lab/workload"
	"quorumlab/linearizability"
	"quorumlab/plots/data"
)

// This file removes the waits and responses that say nothing about an outage. Whether such a wait or response
// occurs at a given time depends on the load, so the availability would otherwise depend on the load too.

// withoutPromptReads returns a copy of r without those of r.IgnoredReads that succeeded promptly. At a high
// rate, their responses would hide an outage in which no write can complete. The other reads remain, because
// a closed-loop client that waits for a read issues no write.
func (r *Run) withoutPromptReads(threshold time.Duration) *Run {
	if len(r.IgnoredReads) == 0 {
		return r
	}
	rest := *r
	rest.Operations = slices.DeleteFunc(slices.Clone(r.Operations), func(o workload.Operation) bool {
		isPrompt := o.Outcome == linearizability.OutcomeOK && o.Ended-o.Called < max(threshold, r.ResponseTime)
		return isPrompt && r.IgnoredReads[RequestID{o.Machine, o.Called}]
	})
	rest.Requests = rest.requests()
	return &rest
}

// withoutPauses returns a copy of r in which a paused client is not waiting, as if it had crashed. A request
// that outlasts a pause is split into the waits before and after that pause.
func (r *Run) withoutPauses() *Run {
	if len(r.ClientPauses) == 0 {
		return r
	}
	awake := *r
	awake.ClientCrashes = slices.Clone(r.ClientCrashes)
	for _, pause := range r.ClientPauses {
		awake.ClientCrashes = append(awake.ClientCrashes, Crash{pause.Machine, pause.Start})
	}
	slices.SortStableFunc(awake.ClientCrashes, func(a, b Crash) int { return cmp.Compare(a.At, b.At) })
	awake.Requests = make([]Job, 0, len(r.Requests))
	for _, j := range r.Requests {
		for _, pause := range r.ClientPauses {
			if pause.Machine != workload.ClientID(j.client) || j.Within(pause.Span) == 0 {
				continue
			}
			if j.Start < pause.Start {
				before := j
				before.End, before.Outcome, before.crashed = pause.Start, data.Unknown, true
				awake.Requests = append(awake.Requests, before)
			}
			j.Start = min(pause.End, j.End)
		}
		if j.Length() > 0 {
			awake.Requests = append(awake.Requests, j)
		}
	}
	awake.Requests = sortedByStart(awake.Requests)
	return &awake
}

// withoutDetours returns a copy of r without the waits that a detour explains. At a low rate, a
// single client that tries a crashed server would otherwise look like an outage, which the other
// clients' responses hide at a high rate. A request keeps its whole wait if the service was down
// during it, or if the request still waited for minGap after its detour.
func (r *Run) withoutDetours(minGap time.Duration, downtime []Span) *Run {
	direct := *r
	direct.Requests = make([]Job, 0, len(r.Requests))
	for _, j := range r.Requests {
		called := r.Operations[j.index].Called // a pause may have moved j.Start
		arrived, hasDetour := r.Detours[RequestID{j.client, called}]
		switch {
		case !hasDetour, j.Overlaps(downtime), j.End-arrived >= minGap:
		case j.Outcome == data.OK:
			j.Start = max(j.Start, min(arrived, j.End))
		default:
			continue
		}
		direct.Requests = append(direct.Requests, j)
	}
	direct.Requests = sortedByStart(direct.Requests)
	return &direct
}
