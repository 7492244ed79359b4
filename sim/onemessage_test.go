package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOneMessage(t *testing.T) {
	one := func(nth int, is Fate, after time.Duration) Fault {
		return OneMessage{Span: Between(15*ms, 35*ms), Types: "text", From: "S1", To: "S2", Nth: nth, Is: is, After: Duration(after)}
	}
	for _, c := range []struct {
		faults   Schedule
		arrivals []int64 // in milliseconds
	}{
		{Schedule{one(0, Lost, 0)}, []int64{11, 17, 18, 31, 41}},
		{Schedule{one(2, Lost, 0)}, []int64{11, 17, 18, 21, 41}},
		{Schedule{one(3, Lost, 0)}, []int64{11, 17, 18, 21, 31, 41}},
		{Schedule{one(1, Lost, 0), one(2, Lost, 0)}, []int64{11, 17, 18, 41}},
		{Schedule{one(1, Late, 50*ms)}, []int64{11, 17, 18, 31, 41, 70}},
		{Schedule{one(1, Late, 50*ms), one(1, Late, 50*ms)}, []int64{11, 17, 18, 31, 41, 70}},
		{Schedule{one(1, Repeated, 50*ms)}, []int64{11, 17, 18, 21, 31, 41, 70}},
		{Schedule{one(1, Repeated, 50*ms), one(1, Lost, 0)}, []int64{11, 17, 18, 31, 41, 70}},
	} {
		w, trace := idleServers(3, c.faults...)
		for at := 10 * ms; at <= 40*ms; at += 10 * ms {
			sendOneAt(w, at, 1, 2, text("x"))
		}
		sendOneAt(w, 16*ms, 1, 3, text("to another server"))
		sendOneAt(w, 17*ms, 1, 2, "of another type")
		require.NoError(t, w.Run(time.Second))
		var arrivals []int64
		for _, at := range trace.times(Delivered) {
			arrivals = append(arrivals, at.Milliseconds())
		}
		assert.Equal(t, c.arrivals, arrivals, "%v", c.faults)
		assert.Zero(t, w.Pending())
	}
}
