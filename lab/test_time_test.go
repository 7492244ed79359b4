package lab

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
	"quorumlab/mq"
)

// With -for, Test runs seeds until the time is over or enough have failed.
func TestFor(t *testing.T) {
	testflags.OnlySlow(t)
	s, err := ByName("steady")
	require.NoError(t, err)
	s.Duration = 100 * time.Millisecond

	s.Bites = func(r *Result) error {
		if r.Seed%2 == 1 {
			return errors.New("odd")
		}
		return nil
	}
	var found findings
	failed := s.search(t, Raft, 1, time.Hour, &found)
	assert.GreaterOrEqual(t, len(failed), enoughFailures)
	assert.Equal(t, []uint64{1, 3, 5}, failed[:3])
	assert.GreaterOrEqual(t, found.runs, enoughFailures-2)

	assert.Empty(t, s.search(t, Raft, 1, time.Nanosecond, &found))
}

func TestForKeepsTheLaterSeeds(t *testing.T) {
	without := Scenario{}.wantsMoreSeeds()
	defer func(before time.Duration) { testflags.For = before }(testflags.For)
	testflags.For = time.Second
	assert.Equal(t, without, Scenario{}.wantsMoreSeeds())
}

// A seed that fails with -seed must not count as passed.
func TestForCrashesHandlers(t *testing.T) {
	s := handledBy(chargeThenAcknowledge, mq.QueueOptions{})
	const first = math.MaxUint64 - 1 // the search ends after it
	assert.Equal(t, []uint64{first}, s.search(t, Raft, first, time.Hour, &findings{}))
}
