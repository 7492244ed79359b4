package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// copiesUnder returns the copies that S3 gets. S2 sends it a text, which is lost. Then S1 sends
// it the numbers up to 100, so that number n arrives at n+1 ms.
func copiesUnder(t *testing.T, faults ...Fault) []Event {
	w, trace := idleServers(3, append(faults, Filter{Types: "text", Drop: 1})...)
	sendOneAt(w, us, 2, 3, text("lost"))
	for n := 1; n <= 100; n++ {
		sendOneAt(w, time.Duration(n)*ms, 1, 3, n)
	}
	require.NoError(t, w.Run(time.Second))
	copies := slices.DeleteFunc(trace.of(Delivered), func(e Event) bool { return !e.Duplicate })
	assert.Len(t, trace.of(Delivered), 100+len(copies))
	return copies
}

func TestStragglersArriveNextToNewMessages(t *testing.T) {
	offsets, ages := make(map[time.Duration]bool), make(map[int]bool)
	copies := copiesUnder(t, Stragglers{Probability: 1, Among: 3})
	for _, e := range copies {
		next := e.At.Round(ms)
		offsets[e.At-next] = true
		ages[int(next/ms)-1-e.Message.(int)] = true
	}
	assert.Len(t, copies, 99)
	assert.Equal(t, map[time.Duration]bool{-us: true, us: true}, offsets)
	assert.Equal(t, map[int]bool{1: true, 2: true, 3: true}, ages)
}

func TestNumberOfStragglers(t *testing.T) {
	assert.Len(t, copiesUnder(t, Stragglers{Probability: 1, Limit: 7}), 7)
	assert.InDelta(t, 30, len(copiesUnder(t, Stragglers{Probability: 0.3})), 15)
}

func TestStragglersBringBackLostMessages(t *testing.T) {
	isLost := func(e Event) bool { return e.Peer == 2 && e.Message == text("lost") }
	f := Stragglers{Probability: 1, AnyType: true}
	assert.True(t, slices.ContainsFunc(copiesUnder(t, f), isLost))
	assert.False(t, slices.ContainsFunc(copiesUnder(t, f, Heal{Instant: At(2 * us), Target: "S2+S3"}), isLost))
}
