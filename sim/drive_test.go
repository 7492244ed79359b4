package sim_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/node"
	"quorumlab/sim"
)

// ticker is a driver that schedules a tick every 30 ms.
type ticker struct {
	world  *sim.World
	next   time.Duration
	ticks  []time.Duration
	untils []time.Duration
}

func (d *ticker) Advance(_ uint64, until time.Duration) (node.ID, error) {
	d.untils = append(d.untils, until)
	if d.next > until {
		return 0, nil
	}
	at := d.next
	d.next += 30 * time.Millisecond
	d.world.At(at, func() { d.ticks = append(d.ticks, d.world.Now()) })
	return 0, nil
}

// TestDriver checks that a driver's events and the world's events are interleaved in time order.
func TestDriver(t *testing.T) {
	const ms = time.Millisecond
	w := sim.New(sim.Config{})
	d := &ticker{world: w, next: 10 * ms}
	w.Drive(d)
	var seen []int // number of ticks before each of the world's events
	for _, at := range []time.Duration{5 * ms, 50 * ms} {
		w.At(at, func() { seen = append(seen, len(d.ticks)) })
	}
	require.NoError(t, w.Run(100*ms))
	assert.Equal(t, []time.Duration{10 * ms, 40 * ms, 70 * ms, 100 * ms}, d.ticks)
	assert.Equal(t, []int{0, 2}, seen)
	assert.Equal(t, 5*ms, d.untils[0])
	assert.Equal(t, 100*ms, d.untils[len(d.untils)-1])
}

func TestDriverErrorEndsRun(t *testing.T) {
	w := sim.New(sim.Config{})
	w.AddServer(func(node.Env) node.Handler { return nil })
	w.Drive(failing{})
	var f *sim.Failure
	require.ErrorAs(t, w.Run(time.Second), &f)
	assert.Equal(t, node.ID(1), f.Machine)
	assert.ErrorIs(t, f, node.ErrIO)
}

type failing struct{}

func (failing) Advance(uint64, time.Duration) (node.ID, error) { return 1, node.ErrIO }
