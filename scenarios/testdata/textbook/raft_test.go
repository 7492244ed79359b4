package textbook

import (
	"testing"

	"quorumlab/lab"
)

func TestTextbook(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Protocols: []lab.Protocol{Protocol},
		Set:       map[string]string{"check-quorum": "off"}, // Figure 2 has no cure for a link that works in one direction
	})
}
