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
	failed, runs := searchFor(t, s, 1, time.Hour)
	assert.Len(t, failed, enoughFailures)
	assert.Equal(t, []uint64{1, 3, 5}, failed[:3])
	assert.Equal(t, 2*enoughFailures-1, runs)

	_, runs = searchFor(t, s, 1, time.Nanosecond)
	assert.Equal(t, 1, runs)
}

func searchFor(t *testing.T, s Scenario, first uint64, length time.Duration) (failed []uint64, runs int) {
	test := &protocolTest{scenario: s, protocol: Raft}
	search := timedSearch{began: time.Now(), length: length}
	failed = test.failedAmong(t, search.series(first))
	return failed, test.runs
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
	failed, _ := searchFor(t, s, first, time.Hour)
	assert.Equal(t, []uint64{first}, failed)
}
