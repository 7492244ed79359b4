package testport

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The two allocators stand for two test processes, and each allocates more than one block of ports.
func TestClosedPortsAreNotReused(t *testing.T) {
	allocators := []*allocator{{next: firstPort}, {next: firstPort}}
	used := make(map[string]bool)
	for range blockSize + 1 {
		for _, a := range allocators {
			l, err := a.listen()
			require.NoError(t, err)
			require.NoError(t, l.Close())
			address := l.Addr().String()
			require.False(t, used[address], "%s was assigned twice", address)
			used[address] = true
		}
	}
	for _, a := range allocators {
		for _, l := range a.reservations {
			require.NoError(t, l.Close())
		}
	}
}
