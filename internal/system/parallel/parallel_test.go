package parallel_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/system/parallel"
	"quorumlab/internal/system/watchdog"
)

func TestParallelMap(t *testing.T) {
	assert.Equal(t, []int{0, 1, 4, 9}, parallel.Map(4, func(i int) int { return i * i }))
	assert.Empty(t, parallel.Map(0, func(i int) int { return i }))
}

// First returns the lowest matching number, even if a higher number is found earlier.
func TestParallelFirst(t *testing.T) {
	higherFound := make(chan struct{})
	var calls atomic.Int64
	first, found := parallel.First(2, 1000, func(i int) (int, bool) {
		calls.Add(1)
		switch i {
		case 3:
			<-higherFound
		case 7:
			close(higherFound)
		}
		return i, i == 3 || i >= 7
	})
	assert.True(t, found)
	assert.Equal(t, 3, first)
	assert.EqualValues(t, 8, calls.Load())
}

func TestParallelFor(t *testing.T) {
	var reported []int
	assert.NoError(t, parallel.For(t.Context(), 3, 4, func(int) error { return nil }, func(done int) { reported = append(reported, done) }))
	assert.Equal(t, []int{1, 2, 3, 4}, reported)
	assert.EqualError(t, parallel.For(t.Context(), 3, 9, func(i int) error { return fmt.Errorf("job %d", i) }, nil), "job 0")

	ctx, cancel := context.WithCancel(t.Context())
	calls := 0
	assert.ErrorIs(t, parallel.For(ctx, 1, 9, func(int) error { calls++; cancel(); return nil }, nil), context.Canceled)
	assert.Equal(t, 1, calls)
}

func TestEachPropagatesPanicAndGoexit(t *testing.T) {
	for want, end := range map[any]func(){"wrong": func() { panic("wrong") }, nil: runtime.Goexit} {
		calls := 0
		ending := watchdog.Catch(func() {
			parallel.Each(1, slices.Values([]int{1, 2, 3}), func(int) {
				calls++
				end()
			})
		})
		assert.False(t, ending.Returned)
		assert.Equal(t, want, ending.Panic)
		assert.Equal(t, 1, calls)
	}
}
