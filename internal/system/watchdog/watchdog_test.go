package watchdog_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/system/watchdog"
)

func TestWatchdog(t *testing.T) {
	never := make(chan int)
	defer close(never)
	progress := []int{1, 1, 1, 2, 2}
	var still []time.Duration
	enough := errors.New("enough")
	_, err := watchdog.Run(func() { <-never }, time.Millisecond, func() int { return progress[len(still)] }, func(_ int, same time.Duration) error {
		if still = append(still, same); len(still) == len(progress) {
			return enough
		}
		return nil
	})
	assert.Equal(t, enough, err)
	assert.Equal(t, []time.Duration{0, time.Millisecond, 2 * time.Millisecond, 0, time.Millisecond}, still)
}
