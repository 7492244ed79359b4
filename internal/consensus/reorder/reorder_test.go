package reorder

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

const (
	ms        = time.Millisecond
	heartbeat = 50 * ms
)

func TestGapIsReportedOnlyAfterRecentLoss(t *testing.T) {
	var d Detector
	assert.False(t, d.Report(0, heartbeat), "no message has been lost")
	d.RecordLoss(100 * ms)
	assert.True(t, d.Report(100*ms, heartbeat))
	assert.False(t, d.Report(105*ms, heartbeat), "the previous report is too recent")
	assert.True(t, d.Report(106*ms, heartbeat))
	assert.False(t, d.Report(1101*ms, heartbeat), "the loss is forgotten")

	d.RecordLoss(10 * ms)
	assert.True(t, d.Report(10*ms, heartbeat), "a clock that jumps back must not silence the follower")
}

func TestIsOverdue(t *testing.T) {
	assert.False(t, IsOverdue(10*ms, 35*ms, Window(heartbeat)))
	assert.True(t, IsOverdue(10*ms, 36*ms, Window(heartbeat)))
	assert.True(t, IsOverdue(10*ms, 9*ms, Window(heartbeat)), "the clock jumped back")
}
