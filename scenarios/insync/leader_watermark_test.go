package insync

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/sim"
)

// A restarted leader's high watermark starts at zero, so a follower can reach the watermark although
// it is missing acknowledged records. It must not join the ISR until it has them (KAFKA-7128).
func TestFollowerAtStaleWatermarkDoesNotJoin(t *testing.T) {
	const ms = time.Millisecond
	p := newPartition(t, func(c *Config) { c.MinInSync, c.Flush = 2, true })
	p.Inject(sim.Schedule{
		sim.Crash{Span: sim.Between(100*ms, 1000*ms), Target: "S3"},
		sim.Crash{Span: sim.Between(400*ms, 0), Target: "S2"},
		sim.Crash{Span: sim.Between(600*ms, 700*ms), Target: "S1"},
		sim.Filter{Span: sim.Between(1000*ms, 1200*ms), Types: "Fetched", Drop: 1},
	})
	require.Equal(t, []node.Message{Produced{Attempt: 1}}, p.ask(300*ms, 1, p.produce(AcksAll, 1), 50*ms))

	p.until(1200 * ms)
	leader := p.broker(1)
	require.Zero(t, leader.high)
	require.Zero(t, leader.followers[1].end, "S3 must have fetched at the watermark")
	assert.Equal(t, []node.ID{1}, p.controller.Partition().InSync)

	p.until(1300 * ms)
	assert.Equal(t, []node.ID{1, 3}, p.controller.Partition().InSync)
}

// The next leader may not have the uncommitted records, so they do not count towards the number of
// records to retain.
func TestRetentionCountsOnlyCommittedRecords(t *testing.T) {
	const retain = 10
	p := newPartition(t, func(c *Config) { c.Retain = retain })
	for number := range uint64(retain) {
		require.Len(t, p.ask(p.Now(), 1, p.produce(AcksAll, number+1), 20*time.Millisecond), 1)
	}
	heal := p.Begin(sim.Filter{Types: "Fetched", Drop: 1})
	for number := range uint64(retain) {
		p.ask(p.Now(), 1, p.produce(AcksAll, retain+number+1), 5*time.Millisecond)
	}
	leader := p.broker(1)
	require.EqualValues(t, retain, leader.high)
	require.EqualValues(t, 2*retain, leader.log.end())
	assert.Zero(t, leader.log.start)

	heal()
	p.until(p.Now() + 50*time.Millisecond)
	assert.EqualValues(t, retain, leader.log.start)
}
