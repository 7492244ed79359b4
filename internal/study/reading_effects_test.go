package study

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
	"quorumlab/sim"
)

func TestLossesAndDuplicatesCountEffects(t *testing.T) {
	handle := func(job *lab.Job) {
		job.Effect("charge")
		job.Acknowledge()
		job.Effect("ship")
		if job.Text == "C1-3" {
			job.Effect("gift") // the other messages have not lost it
		}
	}
	for call, want := range map[int]struct{ lost, doubled float64 }{1: {0, 1}, 2: {1, 0}, 3: {0, 0}} {
		s := lab.Queues{"orders": {Lease: 100 * ms}}.Scenario(lab.Producer{Queue: "orders", Rate: 10}, lab.Consumer{Queue: "orders"}.Handle(handle))
		s.Duration = time.Second
		s.Schedule = sim.Schedule{sim.CrashPoint{Span: sim.Between(0, time.Second), Target: "C2", Call: call}}
		r := newRun(lab.Run(s, lab.Raft, 1), events{})
		one := 100 / float64(r.Messages.Confirmed)
		assert.InDelta(t, want.lost*one, r.losses().value, 1e-9, call)
		assert.InDelta(t, want.doubled*one, r.duplicates().value, 1e-9, call)
	}
}

func TestNotesWhenTheWorkOutlastsEachLease(t *testing.T) {
	handle := func(job *lab.Job) {
		job.Work(40 * ms)
		job.EffectOnce("charge", job.Text)
		job.Acknowledge()
	}
	queues := lab.Queues{"orders": {Lease: 20 * ms, DeliveryLimit: 2}}
	s := queues.Scenario(lab.Producer{Queue: "orders", Rate: 8}, lab.Consumer{Queue: "orders"}.Handle(handle))
	s.Duration = time.Second
	table := measured(t, Study{Scenario: s, Protocols: onlyRaft, Measure: []Measure{Mean, Percentile(99), Losses}, Seeds: 3})
	assert.Zero(t, table.At(lab.Raft, Losses).Value)
	notes := strings.Join(table.Notes(), " ")
	assert.Contains(t, notes, "only the messages whose handler effects are missing")
	assert.Contains(t, notes, "the lease is longer than their processing time")
	assert.NotRegexp(t, "counts them|more seeds|no leader or", notes)
}
