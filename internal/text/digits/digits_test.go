package digits

import (
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLowerBoundIsNeverRoundedUp(t *testing.T) {
	for value := 0.0013; value < 5000; value *= 1.07 {
		for _, count := range []Count{Two, Three} {
			shown, err := strconv.ParseFloat(count.Text(value, true), 64)
			require.NoError(t, err)
			assert.LessOrEqual(t, shown, value)
			assert.Greater(t, shown, 0.9*value)
		}
	}
	assert.Equal(t, "0.29", Two.Text(0.29, true))
	assert.Equal(t, "62", Two.Text(61.6, false))
}

func TestDigitsNeededToDistinguishValues(t *testing.T) {
	assert.Equal(t, Three, Needed(Number{Value: 24.49}, Number{Value: 165}, Number{Value: 24.51}))
	assert.Equal(t, Three, Needed(Number{62.03, true}, Number{61.64, true}))
	assert.Equal(t, Two, Needed(Number{Value: 24.1}, Number{Value: 24.4}, Number{Value: 25.2}, Number{Value: math.NaN()}))
}

func TestFormatDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0:                         "0 ms",
		2340 * time.Microsecond:   "2.3 ms",
		5 * time.Millisecond:      "5 ms",
		204600 * time.Microsecond: "205 ms",
		12340 * time.Millisecond:  "12.3 s",
	} {
		if got := Duration(d); got != want {
			t.Errorf("Duration(%v) = %q, want %q", d, got, want)
		}
	}
}
