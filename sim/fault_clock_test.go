package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
)

func TestExpiryFaultFiresTimerEarly(t *testing.T) {
	var expired []time.Duration
	w := New(Config{Seed: 1})
	w.AddServer(probing(func(p *probe) {
		p.start = func() {
			p.env.SetTimer(0, time.Second)
			p.env.SetTimer(1, 10*ms)
		}
		p.timeout = func(timer node.Timer) { expired = append(expired, w.Now()+time.Duration(timer)) }
	}))
	w.Inject(Schedule{Expiry{Instant: At(2 * ms), Target: "S1"}, Expiry{Instant: At(3 * ms), Target: "S1", Timer: "0"}, Expiry{Instant: At(4 * ms), Target: "S1"}})
	require.NoError(t, w.Run(2*time.Second))
	assert.Equal(t, []time.Duration{2*ms + 1, 3 * ms}, expired)
}

// TestExpiryByNameOrNumber checks that a timer can be selected by either its name or its number,
// so that a schedule that uses numbers keeps working if the protocol later adds timer names.
func TestExpiryByNameOrNumber(t *testing.T) {
	for _, text := range []string{"second", "1"} {
		var expired []node.Timer
		w := New(Config{Seed: 1})
		w.AddServer(func(env node.Env) node.Handler {
			return namedTimers{&probe{env: env, timeout: func(timer node.Timer) { expired = append(expired, timer) }, start: func() {
				env.SetTimer(0, time.Second)
				env.SetTimer(1, time.Hour)
			}}}
		})
		w.Inject(Schedule{Expiry{Instant: At(ms), Target: "S1", Timer: text}})
		require.NoError(t, w.Run(10*ms))
		assert.Equal(t, []node.Timer{1}, expired, text)
	}
}
