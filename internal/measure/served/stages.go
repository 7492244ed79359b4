package served

import (
	"cmp"
	"slices"
	"time"

	"quorumlab/internal/checkers/effects"
	"quorumlab/mq"
	"quorumlab/plots/data"
	"quorumlab/scenarios/mqjudge"
)

// pipeline links each producer's message to the follow-up messages that handlers published for it,
// either to pass it to the next queue or to retry it. Each of these messages, including the
// producer's, is one stage.
type pipeline struct {
	*mqjudge.Record
	stages    map[int]Job               // keyed by index into Messages
	followUps map[string][]Job          // keyed by the body of the producer's message, in order of publication
	work      map[string][]mqjudge.Work // keyed by message body
}

// newPipeline groups the stages by producer's message. It returns nil if the run has no handlers.
func newPipeline(record *mqjudge.Record, stages []Job) *pipeline {
	if record.Journal == nil {
		return nil
	}
	p := &pipeline{Record: record, stages: make(map[int]Job), followUps: make(map[string][]Job), work: make(map[string][]mqjudge.Work)}
	for _, w := range record.Worked {
		p.work[w.Value] = append(p.work[w.Value], w)
	}
	origins := make(map[string]string)
	for origin, life := range record.Journal {
		for _, a := range life.Actions {
			if a.Kind == effects.Published {
				origins[a.Name] = origin
			}
		}
	}
	hasConsumer := make(map[string]bool) // keyed by queue
	for _, m := range record.Messages {
		hasConsumer[m.Queue] = hasConsumer[m.Queue] || m.Times.Received > 0
	}
	for _, j := range sortedByStart(slices.Clone(stages)) {
		m := &record.Messages[j.index]
		if m.ByHandler {
			if !hasConsumer[m.Queue] {
				j = withoutConsumer(j, m)
			}
			p.followUps[origins[m.Value]] = append(p.followUps[origins[m.Value]], j)
		}
		p.stages[j.index] = j
	}
	return p
}

// withoutConsumer corrects the stage of a follow-up message in a queue that nobody reads, where
// expiry is intended. A delay queue dead-letters the message in order to retry it, so the stage
// lasts until the dead letter is acknowledged. Any other such queue is the end of the pipeline.
func withoutConsumer(stage Job, m *mqjudge.Trace) Job {
	switch {
	case m.Reason == mq.ReasonTTL && m.Settled > 0:
		stage.End, stage.Outcome = m.Settled, data.OK
	case !m.Dead && m.Confirmed > 0:
		stage.End, stage.Outcome = m.Confirmed, data.OK
	}
	return stage
}

// endToEnd returns one job for each producer's message among the stages. The job ends with the
// message's last stage, and succeeds only if every stage succeeds or is retried.
func (p *pipeline) endToEnd(stages []Job) (jobs []Job) {
	if p == nil {
		return stages
	}
	for _, j := range stages {
		if p.Messages[j.index].ByHandler {
			continue
		}
		all := p.stagesOf(j)
		j.Outcome, j.Lost = data.OK, false
		for _, stage := range all {
			j.End = max(j.End, stage.End)
			if stage.Outcome != data.OK && j.Outcome != data.Failed && !p.isRetried(stage, all) {
				j.Outcome, j.Lost = stage.Outcome, stage.Lost
			}
		}
		j.End = max(j.End, p.lastDeferredEffect(all))
		jobs = append(jobs, j)
	}
	return jobs
}

// stagesOf returns the stages of a producer's message, in order of publication.
func (p *pipeline) stagesOf(j Job) []Job {
	return append([]Job{p.stages[j.index]}, p.followUps[p.Messages[j.index].Value]...)
}

// isRetried reports whether a queue gave up on a stage, and a handler later published the message
// to that queue again, as the consumer of a dead-letter queue may do.
func (p *pipeline) isRetried(stage Job, all []Job) bool {
	m := &p.Messages[stage.index]
	return m.Dead && slices.ContainsFunc(all, func(later Job) bool {
		return p.Messages[later.index].Queue == m.Queue && later.Start >= cmp.Or(m.Removed, m.Delivered)
	})
}

// lastDeferredEffect returns the latest time at which the handler of another message performed one
// of this message's effects for the first time, as an outbox relay or a reordering buffer does. It
// returns zero if there is no such effect.
func (p *pipeline) lastDeferredEffect(stages []Job) (last time.Duration) {
	performed := make(map[string]bool)
	for _, a := range p.Journal.Of(p.Messages[stages[0].index].Value).Actions {
		if a.Kind != effects.Performed || performed[a.Name] {
			continue
		}
		performed[a.Name] = true
		if !slices.ContainsFunc(stages, func(stage Job) bool { return p.wasHandling(a.Client, stage, a.At) }) {
			last = a.At
		}
	}
	return last
}

// wasHandling reports whether the consumer was running its handler for the stage at the given time.
func (p *pipeline) wasHandling(consumer int, stage Job, at time.Duration) bool {
	return slices.ContainsFunc(p.work[p.Messages[stage.index].Value], func(w mqjudge.Work) bool {
		return w.Machine == consumer && w.Began <= at && at <= w.Ended
	})
}

// IsBeingHandled reports whether a consumer was running its handler for the stage at the given time.
func (r *Run) IsBeingHandled(stage Job, at time.Duration) bool {
	return r.pipeline != nil && r.pipeline.wasHandling(r.Messages.Messages[stage.index].Times.Consumer, stage, at)
}

// StagesOf returns all stages of a producer's message, in order of publication.
func (r *Run) StagesOf(j Job) []Job {
	if r.pipeline == nil {
		return []Job{j}
	}
	return r.pipeline.stagesOf(j)
}

// CriticalStages returns the stages that determine the latency of a producer's message, starting
// with that message. Each stage led to the publication of the next one, and the last stage is the
// one that ended last.
func (r *Run) CriticalStages(j Job) []Job {
	all := r.StagesOf(j)
	last := 0
	for i, stage := range all {
		if stage.End > all[last].End {
			last = i
		}
	}
	path := []Job{all[last]}
	for last > 0 {
		last = r.pipeline.parentOf(all[last], all[:last])
		path = append(path, all[last])
	}
	slices.Reverse(path)
	return path
}

// parentOf returns the index of the earlier stage whose handler published the given stage. If
// another message's handler published it, the result is the stage that was published last.
func (p *pipeline) parentOf(stage Job, earlier []Job) int {
	for i, parent := range slices.Backward(earlier) {
		if p.wasHandling(stage.client, parent, stage.Start) {
			return i
		}
	}
	return len(earlier) - 1
}

// HasStages reports whether any producer's message continued after its first acknowledgement or
// queue, because a handler published a follow-up message or performed a deferred effect.
func (r *Run) HasStages() bool {
	p := r.pipeline
	if p == nil {
		return false
	}
	return len(p.followUps) > 0 || slices.ContainsFunc(r.Jobs, func(j Job) bool { return j.End > max(j.Start, p.stages[j.index].End) })
}
