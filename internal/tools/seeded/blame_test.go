package seeded

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestGoroutineSwitchIsBlamedOnlyIfConfirmedAsCause(t *testing.T) {
	o := options(t, "reports")
	o.Run = "TestOrder"
	all := results(t, o, VerdictViolation)
	explanation := func(test string) string {
		require.Len(t, all[test].Causes, 1, test)
		var p printer
		p.shrunk(all[test].Causes[0].Shrunk)
		return p.text.String()
	}
	const overtaken = "started at order_test.go:%d was passed over in favour of the goroutine started at order_test.go:%d, before it had started"
	assert.Contains(t, explanation("TestOrderOfStart"), fmt.Sprintf(overtaken, 13, 14))
	assert.Contains(t, explanation("TestOrderReversed"), fmt.Sprintf(overtaken, 14, 13))
	assert.Contains(t, explanation("TestOrderInTheMiddle"), fmt.Sprintf(overtaken, 13, 14))
	assert.Contains(t, explanation("TestOrderIsInnocent"), "None was confirmed as the cause")
	assert.NotContains(t, explanation("TestOrderIsInnocent"), "order_test.go")
}

// Replaying a run's list of goroutine switches must reproduce that run, because shrinking relies on it.
func TestRecordedSwitchesReproduceRun(t *testing.T) {
	o := options(t, "ordinary")
	o.Run = "ThousandGoroutines|YieldsInTurns|SharedFile|FillsPipe|BusyWithGob"
	tests, err := buildTests(t.Context(), o, t.TempDir())
	require.NoError(t, err)
	for _, test := range tests {
		for seed := range uint64(6) {
			s := shrinker{plan: planOf(seed)}
			traced := s.plan
			traced.trace = traceSwitches
			first, err := test.run(t.Context(), traced)
			require.NoError(t, err)
			require.NotEmpty(t, first.fingerprint, first.text)
			again, err := test.run(t.Context(), s.allowing(first.switches))
			require.NoError(t, err)
			assert.Equal(t, first.fingerprint, again.fingerprint, "%s, seed %d", test.name, seed)
			assert.Len(t, first.switches, again.switchCount)
		}
	}
}
