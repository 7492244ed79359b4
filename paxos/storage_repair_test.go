package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A server takes a snapshot while it is under repair, so the log that follows the snapshot records the
// end of that repair. If the snapshot is lost later, that record must not conceal the new loss.
func TestEarlierRepairDoesNotConcealLostSnapshot(t *testing.T) {
	for name, lose := range snapshotLosses {
		t.Run(name, func(t *testing.T) {
			l := newDamaged(t)
			l.receive(2, CatchUp{1, requests(6, 6, 6), 3})
			l.server.TakeSnapshot()
			l.sync()
			require.True(t, l.server.Damaged())
			for l.server.Damaged() {
				chosen := l.server.Chosen()
				l.receive(2, CatchUp{chosen + 1, noOps(100), chosen + 100})
				require.Greater(t, l.server.Chosen(), chosen)
			}
			require.EqualValues(t, 3, l.server.snapshotAt)

			l.restartAfter(lose)
			require.Zero(t, l.server.Chosen())
			require.True(t, l.server.Damaged())
		})
	}
}
