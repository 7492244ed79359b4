package lab

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMultiProtocolScriptsDefaultToMatchedConfiguration(t *testing.T) {
	for name, test := range map[string]struct {
		scenario Scenario
		matched  bool
	}{
		"default": {Scenario{}, true},
		"both":    {Scenario{Protocols: []Protocol{Paxos, Raft}}, true},
		"edited":  {Scenario{Set: map[string]string{"latency": "2ms"}}, true},
		"own":     {Scenario{Set: map[string]string{"terms": "own"}}, false},
		"single":  {Scenario{Protocols: []Protocol{Paxos}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			test.scenario.RunScript(t, func(t *testing.T, cluster *Script) {
				cluster.Put("x", "1")
				assert.Equal(t, test.matched, cluster.plan.Settings.EqualTerms)
			})
		})
	}
}
