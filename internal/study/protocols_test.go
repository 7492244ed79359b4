package study

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"quorumlab/examples/textbookpaxos"
	"quorumlab/examples/textbookraft"
	"quorumlab/lab"
)

func TestTextbookProtocolsHaveSeparateResults(t *testing.T) {
	pair := []lab.Protocol{textbookraft.Protocol, textbookpaxos.Protocol}
	s := Study{Scenario: lab.Scenario{Duration: time.Second}, Protocols: pair, Measure: []Measure{Mean}, Seeds: 3}
	together := measured(t, s)
	assert.Equal(t, []string{"Textbook Raft", "Textbook Paxos"}, together.Protocols)
	assert.NotEqual(t, together.At(pair[0], Mean).Value, together.At(pair[1], Mean).Value)
	for _, p := range pair {
		assert.Equal(t, "textbook", p.Name, "replays store this name")
		s.Protocols = []lab.Protocol{p}
		assert.Equal(t, measured(t, s).At(p, Mean).Value, together.At(p, Mean).Value)
	}
}

func TestAccessorsRejectAmbiguousProtocol(t *testing.T) {
	twin := lab.Raft
	twin.Name, twin.Family = lab.Paxos.Name, lab.Paxos.Family
	const want = `the study has multiple protocols with Name "paxos" and Family "Paxos"; set a different Name or Family in each`
	for _, settings := range [][]string{{"duration=1s"}, {"duration=1s", "write-quorum=2"}} { // the second excludes the twin
		table := measured(t, Study{
			Scenario: scenario(t, "steady", settings...), Protocols: []lab.Protocol{lab.Paxos, twin}, Measure: []Measure{p50}, Seeds: 3, Why: true,
		})
		assert.PanicsWithValue(t, want, func() { table.At(twin, p50) })
		assert.PanicsWithValue(t, want, func() { table.Percentile(twin, p50, 90) })
		assert.PanicsWithValue(t, want, func() { table.Samples(twin, p50) })
		assert.PanicsWithValue(t, want, func() { table.PartAt(twin, p50, "disk") })
	}
}

func TestVariantNeverTakesItsFamilyName(t *testing.T) {
	mine := lab.Raft
	mine.Name = "mine"
	assert.Equal(t, []string{"Raft", "Raft (mine)"}, namesOf([]lab.Protocol{lab.Raft, mine}))
	assert.Equal(t, []string{"Raft (mine)", "Raft"}, namesOf([]lab.Protocol{mine, lab.Raft}))
	assert.Equal(t, []string{"Raft", "Paxos"}, namesOf([]lab.Protocol{mine, lab.Paxos}))
	assert.Equal(t, []string{"Raft", "Raft (2)"}, namesOf([]lab.Protocol{mine, mine}))
}
