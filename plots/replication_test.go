package plots

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// No sample shows the second server between its restart and the end of its catch-up.
func TestLagGrowsWhileServerIsDown(t *testing.T) {
	logOf := func(lasts ...uint64) (l Log) {
		for i, last := range lasts {
			l.Samples = append(l.Samples, LogSample{At: time.Duration(i) * time.Second, First: min(last, 1), Last: last})
		}
		return l
	}
	chart := lagChart(Run{}, []Log{logOf(5, 10, 20, 30, 40), logOf(0, 9, 0, 0, 40)})
	var lags []float64
	for _, p := range chart.Curves[1].Points {
		lags = append(lags, p.Y)
	}
	assert.True(t, math.IsNaN(lags[0]), "the server has not started")
	assert.Equal(t, []float64{1, 11, 21, 0}, lags[1:])
}
