package lab

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// TestPlanHasSwitches: without them, a test of programs would miss the bugs that need a switch of goroutines.
func TestPlanHasSwitches(t *testing.T) {
	p := Protocol{Switches: func(seed uint64) Switches { return Switches{By: "pct", Every: int(seed)} }}
	assert.Equal(t, Switches{By: "pct", Every: 4}, newDraft(Scenario{}, p, 4).switches)
}
