package critical

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Results files store these identifiers, so they must stay as they were in release 0.7.
func TestDetailsKeepTheirIdentifiers(t *testing.T) {
	for _, c := range []struct{ detail, saved, label string }{
		{Network.detail(), "messages in the network", "network delays"},
		{OtherWork.detail(), "waiting behind other work", "waiting behind other work"},
		{onFollower, "on a server that doesn't lead", "on a non-leader"},
		{withMark + quoted("split"), "with the mark “split”", "at coverage point “split”"},
	} {
		assert.Equal(t, c.saved, c.detail)
		assert.Equal(t, c.label, DetailLabel(c.saved))
	}
}
