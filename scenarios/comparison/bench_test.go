package comparison

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/lab"
	"quorumlab/rsm"
)

// TestWriteSinkChangesNoRun checks that replacing the key-value store with writeSink does not
// change a run. The fingerprint covers the time and size of every message.
func TestWriteSinkChangesNoRun(t *testing.T) {
	for _, p := range lab.Protocols() {
		for _, reads := range []bool{false, true} {
			b := bench{servers: 3, world: dataCentre(), clients: closedLoops(4, 0), reads: reads, warm: time.Second, span: 50 * time.Millisecond}
			sink, err := b.run(p, trial{seed: 1})
			require.NoError(t, err)
			require.NotZero(t, sink.commands())

			b.machine = func() rsm.StateMachine { return rsm.NewKeyValue() }
			store, err := b.run(p, trial{seed: 1})
			require.NoError(t, err)
			assert.Equal(t, store.Result.Fingerprint, sink.Result.Fingerprint, "%s, reads: %v", p.Name, reads)
		}
	}
}
