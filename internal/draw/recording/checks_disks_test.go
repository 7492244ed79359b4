package recording

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// aboutDisks lists each protocol's invariants that depend on the contents of a disk.
var aboutDisks = map[string][]string{
	"raft":  {"Committed Entries Are on a Majority", "Match Index Is What the Peer Stores", "Match Index Never Goes Down"},
	"paxos": {"Acceptance Stands", "Promise Never Goes Down"},
}

// A checker learns what a disk has lost only if its server restarts, and even then excuses a
// corruption that the server repairs.
func TestDiskFaultEndsClaimsAboutStoredData(t *testing.T) {
	const start = time.Second
	for protocol, names := range aboutDisks {
		for fault, losesData := range map[string]bool{
			"wipe,start=1s,target=S1+S2+S3":              true,
			"wipe,start=1s,end=2s,target=S1+S2+S3":       true,
			"lying-disk,start=1s,end=2s,target=S1+S2+S3": true,
			"bit-rot,at=1s,target=S1+S2+S3":              true,
			"crash,start=1s,end=2s,target=S1+S2+S3":      false,
		} {
			t.Run(protocol+"/"+fault, func(t *testing.T) {
				const requests = "request,at=700ms,from=C1;request,at=1200ms,from=C1"
				link, err := ParseLink(fmt.Sprintf("sandbox/%s/1?v=8&faults=%s;%s", protocol, requests, fault))
				require.NoError(t, err)
				run, err := link.Record()
				require.NoError(t, err)
				require.Less(t, run.Result.Operations[0].Ended, start)
				for _, name := range names {
					assert.Contains(t, run.ticksAt(start-1), name)
					if losesData {
						assert.NotContains(t, run.ticksAt(start), name)
						assert.NotContains(t, run.Result.Evidence().Invariants, name)
					} else {
						assert.Contains(t, run.ticksAt(run.Length), name)
						assert.Contains(t, run.Result.Evidence().Invariants, name)
					}
				}
				assert.Contains(t, run.ticksAt(start), "One Leader per Term")
			})
		}
	}
}
