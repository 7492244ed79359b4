package play

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/text/links"
)

// fingerprintsVersion is the link version that the fingerprints below belong to.
const fingerprintsVersion = 8

// A link has no fingerprint, so only a new version can tell its users that the run has changed.
func TestChangedRunsNeedNewLinkVersion(t *testing.T) {
	require.Equal(t, fingerprintsVersion, links.Version, "record the fingerprints for the new link version")
	for link, want := range map[string]string{
		"leader-crash/raft/1?v=8&set=duration=3s":                  "3eadc29fa73d02a6",
		"leader-crash/paxos/1?v=8&set=duration=3s":                 "3024a15cf7738aea",
		"lossy/raft/2?v=8&set=duration=2s;snapshot-every=20":       "92e2d80b797268a9",
		"lossy/paxos/2?v=8&set=duration=2s;snapshot-every=20":      "2ffec3be8237c5a7",
		"swarm/raft/3?v=8&set=theme=short;changes=300ms;spares=2":  "6c70636ce903f8df",
		"swarm/paxos/3?v=8&set=theme=short;changes=300ms;spares=2": "963dfb1667cb99a7",
		"queue-simple/raft/4?v=8&set=duration=2s":                  "a0793531ef36a58d",
	} {
		got := fmt.Sprintf("%016x", runOfLink(t, link).Fingerprint)
		assert.Equal(t, want, got, "%s has a different run. If version %d is released, raise Version in internal/text/links. "+
			"In any case, record the new fingerprint.", link, links.Version)
	}
}
