package sim

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/node"
)

func TestLockstep(t *testing.T) {
	for _, shuffle := range []bool{false, true} {
		a, b := newGossip(1, shuffle), newGossip(1, shuffle)
		require.NoError(t, Lockstep(a, b, time.Second))
		require.Equal(t, a.Stats(), b.Stats())
		require.Greater(t, a.Events(), uint64(1000))
		require.Zero(t, a.Pending(), "the run must have finished")
	}
}

func TestLockstepStopsAtTimeLimit(t *testing.T) {
	a, b := newGossip(1, false), newGossip(1, false)
	require.NoError(t, Lockstep(a, b, 100*ms))
	require.LessOrEqual(t, a.Now(), 100*ms)
	require.NotZero(t, a.Pending())
	require.NoError(t, Lockstep(a, b, 200*ms), "Lockstep must be able to resume")
}

func TestLockstepDetectsDifferentSeeds(t *testing.T) {
	var d *Divergence
	require.ErrorAs(t, Lockstep(newGossip(1, false), newGossip(2, false), time.Second), &d)
	require.NotEqual(t, d.First, d.Second)
}

// mapOrderWorld returns a world in which S1 iterates over a map of 100 keys every millisecond.
// Two runs are extremely unlikely to use the same order in twenty consecutive iterations.
func mapOrderWorld(do func(env node.Env, keys map[int]bool)) *World {
	keys := map[int]bool{}
	for key := range 100 {
		keys[key] = true
	}
	w := New(Config{Seed: 1, Network: Network{Latency: Constant(ms)}})
	w.AddServer(probing(func(p *probe) {
		p.start = func() { p.env.SetTimer(0, ms) }
		p.timeout = func(node.Timer) {
			do(p.env, keys)
			p.env.SetTimer(0, ms)
		}
	}))
	w.AddServer(idle)
	w.AddServer(idle)
	return w
}

// requireDivergence runs two instances of mapOrderWorld in lockstep, and checks that the reported
// divergence is the first difference between their traces.
func requireDivergence(t *testing.T, do func(env node.Env, keys map[int]bool)) (d *Divergence, a, b *World) {
	t.Helper()
	a, b = mapOrderWorld(do), mapOrderWorld(do)
	left, right := observed(a), observed(b)
	require.ErrorAs(t, Lockstep(a, b, 20*ms), &d)
	for i := range min(len(left.events), len(right.events)) {
		first, second := left.events[i].String(), right.events[i].String()
		if first != second {
			require.Equal(t, &Divergence{first, second, uint64(i + 1)}, d)
			require.EqualError(t, d, fmt.Sprintf("not deterministic: event %d differs:\n  %s\n  %s", i+1, first, second))
			return d, a, b
		}
	}
	require.Fail(t, "the traces do not differ", "%v", d)
	return nil, nil, nil
}

func TestLockstepDetectsMessagesSentInMapOrder(t *testing.T) {
	d, a, b := requireDivergence(t, func(env node.Env, keys map[int]bool) {
		for key := range keys {
			env.Send(node.ID(1+key%3), "x")
		}
	})
	require.Contains(t, d.First, "S1 → S")
	require.NotEqual(t, a.Fingerprint(), b.Fingerprint())
}

// TestLockstepComparesMessageContent covers a difference that the fingerprint doesn't capture.
func TestLockstepComparesMessageContent(t *testing.T) {
	d, a, b := requireDivergence(t, func(env node.Env, keys map[int]bool) {
		var list []int
		for key := range keys {
			list = append(list, key)
		}
		env.Send(2, list)
	})
	require.Contains(t, d.First, "S1 → S2  []int[")
	require.Equal(t, a.Fingerprint(), b.Fingerprint())
}

func TestLockstepComparesNotes(t *testing.T) {
	requireDivergence(t, func(env node.Env, keys map[int]bool) {
		for key := range keys {
			env.Note(key)
			return
		}
	})
}

// TestLockstepComparesFingerprints uses runs that differ only in the number of bytes lost in a
// crash, which affects the fingerprint but doesn't appear in any event.
func TestLockstepComparesFingerprints(t *testing.T) {
	divergences := 0
	for seed := range uint64(20) {
		crashing := func(size int) *World {
			w, d := diskWorld(t, seed)
			add("log", 'x', size).do(t, d)
			w.At(ms, func() { w.Crash(1) })
			return w
		}
		require.NoError(t, Lockstep(crashing(100), crashing(100), time.Second))
		if err := Lockstep(crashing(100), crashing(200), time.Second); err != nil {
			const crashed = "    0.001000s S1 crashed"
			require.Equal(t, &Divergence{crashed, crashed, 2}, err)
			divergences++
		}
	}
	require.NotZero(t, divergences)
}

// failing returns a world in which S1 fails with err at 3 ms, unless err is nil, and a timer on
// S2 expires every millisecond.
func failing(err error, panics bool) *World {
	w := New(Config{Seed: 1})
	w.AddServer(probing(func(p *probe) {
		p.start = func() { p.env.SetTimer(0, 3*ms) }
		p.timeout = func(node.Timer) {
			if err != nil && panics {
				panic(err)
			}
		}
	}))
	w.AddServer(probing(func(p *probe) {
		p.start = func() { p.env.SetTimer(0, ms) }
		p.timeout = func(node.Timer) { p.env.SetTimer(0, ms) }
	}))
	w.Watch(func(id node.ID, _ node.Handler) error {
		if id == 1 && w.Now() == 3*ms && !panics {
			return err
		}
		return nil
	})
	return w
}

func TestLockstepComparesFailures(t *testing.T) {
	one, other := errors.New("one"), errors.New("other")
	for _, panics := range []bool{false, true} {
		require.NoError(t, Lockstep(failing(one, panics), failing(one, panics), 10*ms), "identical failures must not count as a divergence")

		var d *Divergence
		require.ErrorAs(t, Lockstep(failing(one, panics), failing(other, panics), 10*ms), &d)
		require.Equal(t, &Divergence{First: "one (at 3ms on S1)", Second: "other (at 3ms on S1)", Number: d.Number}, d)

		require.ErrorAs(t, Lockstep(failing(nil, panics), failing(other, panics), 10*ms), &d)
		require.Contains(t, d.First, "S1 timer 0 expired")
		require.Equal(t, "other (at 3ms on S1)", d.Second)
	}
}

func TestLockstepDetectsShorterRun(t *testing.T) {
	testflags.OnlySlow(t)
	longer := newGossip(1, false)
	longer.At(900*ms, func() { call(longer, firstClient, func(env node.Env) { env.Note("still here") }) })
	var d *Divergence
	require.ErrorAs(t, Lockstep(newGossip(1, false), longer, time.Second), &d)
	require.Empty(t, d.First)
	require.Contains(t, d.Second, "C1 still here")
	require.ErrorContains(t, d, "\n  (no event)\n")

	longer = newGossip(1, false)
	longer.At(900*ms, func() {}) // an additional event that doesn't appear in the trace
	require.ErrorAs(t, Lockstep(newGossip(1, false), longer, time.Second), &d)
	require.Equal(t, &Divergence{Number: d.Number}, d)
}
