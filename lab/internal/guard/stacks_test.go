package guard

import (
	"testing"

	"github.com/stretchr/testify/require"

	"quorumlab/internal/testing/testflags"
)

// whereIs must find a goroutine's stack even among 10,000 goroutines.
func TestWhereIsWithManyGoroutines(t *testing.T) {
	testflags.OnlySlow(t)
	release := make(chan struct{})
	defer close(release)
	names := make(chan string)
	for range 10_000 {
		go func() {
			names <- goroutineName()
			<-release
		}()
	}
	last := ""
	for range 10_000 {
		last = <-names
	}
	require.Contains(t, whereIs(last), "stacks_test.go")
}
