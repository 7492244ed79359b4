package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRounds(t *testing.T) {
	w := idleWorld(t)
	until := func(at time.Duration) { require.NoError(t, w.Run(at)) }
	end := w.Begin(SlowNetwork{Target: "S2", Latency: Constant(100 * ms)})
	w.known(1).Send(2, "slow")
	pair, others := w.Rounds(1, 2), w.Rounds(1, 3)
	until(50 * ms)
	assert.Equal(t, []int{0, 1}, []int{pair.Count(), others.Count()})
	end()

	resume := w.Begin(Pause{Target: "S2"})
	until(200 * ms)
	assert.Zero(t, pair.Count(), "a message that is still in the inbox must not complete a round")
	resume()
	assert.Equal(t, 1, pair.Count())
	assert.Zero(t, pair.Disturbed())

	w.Begin(Filter{To: "S1", Drop: 1})
	w.known(2).Send(1, "lost")
	until(300 * ms)
	assert.Equal(t, []time.Duration{200 * ms, 0}, []time.Duration{pair.Disturbed(), others.Disturbed()})

	w.Begin(ClockJump{Instant: At(ms), Target: "S3", By: Duration(-time.Second)})
	assert.Equal(t, 1300*ms, others.Disturbed(), "the timers of S3 are late until its clock catches up")
}
