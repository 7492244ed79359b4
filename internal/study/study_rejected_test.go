package study

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/system/shard"
	"quorumlab/lab"
)

func TestStudyOfSynodIsRejected(t *testing.T) {
	renamed := lab.Synod
	renamed.Name, renamed.Family = "mine", "Mine"
	for name, s := range map[string]Study{
		"default protocol": {Scenario: scenario(t, "duels")},
		"no scenario name": {Protocols: []lab.Protocol{lab.Synod}},
		"borrowed name":    {Protocols: []lab.Protocol{lab.Synod}, Scenario: lab.Scenario{Name: "duels", Servers: 6}},
		"second protocol":  {Protocols: []lab.Protocol{lab.Raft, lab.Synod}},
		"renamed protocol": {Protocols: []lab.Protocol{renamed}, Scenario: lab.Scenario{Name: "duels", Servers: 6}},
	} {
		_, err := New(s)
		assert.ErrorContains(t, err, "quorumlab experiment dueling-proposers", name)
	}
}

func TestScenarioNamedLikeSynodsIsMeasuredWithRaftAndPaxos(t *testing.T) {
	plan, err := New(Study{Scenario: lab.Scenario{Name: "duels"}})
	require.NoError(t, err)
	assert.Equal(t, []string{"Raft", "Paxos"}, plan.names)
}

func TestSavedStudyOfSynodOpens(t *testing.T) {
	request := Request{Scenario: "duels", Seeds: FewestSeeds}
	part := Part{Request: request, Shard: shard.Shard{Number: 1, Count: 1}, Program: "test", Path: filepath.Join(t.TempDir(), "duels.jsonl")}
	s, err := request.Study()
	require.NoError(t, err)
	s.isSaved = true // lets us write the file as an earlier release did
	plan, err := New(s)
	require.NoError(t, err)
	file, _, err := openShard(part, plan.Seeds())
	require.NoError(t, err)
	require.NoError(t, plan.runAndSave(t.Context(), 1, plan.runsOf(part.Shard), file, func(int, int) {}))
	require.NoError(t, file.Close())

	table, _, err := Merge([]string{part.Path}, part.Program)
	require.NoError(t, err)
	assert.Equal(t, []string{"Synod"}, table.Protocols)
}

func TestStudyWithoutSuitableProtocolIsRejected(t *testing.T) {
	s := Study{Scenario: scenario(t, "insync-simple"), Measure: []Measure{Mean}, Margin: DefaultMargin}
	assert.ErrorContains(t, s.validate(), "runs only on insync, not on raft")
}

func TestGroupingGeneratedScenarioWithoutRegionsIsRejected(t *testing.T) {
	generated := lab.Scenario{Vary: func(uint64) lab.Scenario {
		return lab.Scenario{Duration: time.Second, Clients: []lab.Load{{Rate: 20}}}
	}}
	_, err := Run(t.Context(), Study{Scenario: generated, GroupBy: ClientRegion, Seeds: FewestSeeds}, 1, nil)
	assert.ErrorContains(t, err, "the scenario's runs have no regions")
}
