package lookup

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/lab"
)

func TestReplayOfCustomScenarioSuggestsGoTest(t *testing.T) {
	for want, f := range map[string]lab.Replay{
		`scenario: "scenario" is not built in`: {Scenario: "scenario", Protocol: "raft"},
		`protocol: "zab" is not built in`:      {Scenario: "swarm", Protocol: "zab"},
	} {
		_, _, err := Replay(f)
		assert.ErrorContains(t, err, want)
		assert.ErrorContains(t, err, "go test -run TEST -schedule FILE")
	}
}
