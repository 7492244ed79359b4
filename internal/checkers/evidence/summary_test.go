package evidence

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// The service may have resumed in the runs that ended before their recovery could be checked.
func TestSummaryCountsRunsInWhichRecoveryWasChecked(t *testing.T) {
	e := Evidence{Runs: 40, Resumed: 17}
	assert.Contains(t, e.summary("run"), ", availability at the end was checked in 17 runs")
	e.Hits = map[string]int{LeaderCrashed: 40}
	assert.Contains(t, e.summary("run"), ", recovery was checked in 17 runs")
	e.Resumed = e.Runs
	assert.Contains(t, e.summary("run"), ", service resumed each time")
}
