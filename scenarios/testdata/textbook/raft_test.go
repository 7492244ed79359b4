package textbook

import (
	"testing"

	"quorumlab/lab"
)

func TestTextbook(t *testing.T) {
	lab.Test(t, lab.Scenario{
		Protocols: []lab.Protocol{Protocol},
		Set:       map[string]string{"check-quorum": "off"}, // basic Raft cannot recover from a one-way partition
	})
}
