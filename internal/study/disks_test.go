package study

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/measure/served"
	"quorumlab/plots/data"
)

func TestMostRequestsMustBypassDisks(t *testing.T) {
	slow := served.SlowDisks{Start: time.Second, End: 3 * time.Second, Sync: 200 * time.Millisecond}
	job := func(start, end time.Duration) served.Job {
		return served.Job{Start: start * time.Millisecond, End: end * time.Millisecond, Outcome: data.OK}
	}
	prompt, waiting, earlier, released := job(1500, 1510), job(1500, 1800), job(500, 510), job(2990, 3005)
	assert.True(t, bypassDisks([]served.Job{prompt, prompt, waiting}, slow))
	assert.False(t, bypassDisks([]served.Job{prompt, waiting, waiting}, slow))
	assert.False(t, bypassDisks([]served.Job{earlier}, slow))
	assert.False(t, bypassDisks([]served.Job{released}, slow), "the end of the fault released the request")
}
