package study

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
)

// Each case exercises at most one known difference between Raft and Paxos. The caption must mention
// exactly that difference, whether or not Why is enabled.
func TestCaptionMentionsOnlyRelevantKnownDifferences(t *testing.T) {
	const margin = 0.02 // reordering costs Raft less than the default margin
	cases := []struct {
		named   string
		line    string
		measure Measure
		seeds   int
	}{
		{"message formats", "steady clients=1 loss=0.01 duration=1s", Bytes, 5},
		{"removed servers", "steady leader=S1 rate=10 duration=3s faults=membership,at=1s,members=S1+S2+S3", Messages, 5},
		{"", "steady clients=2 duration=3s faults=constrained-election,start=1s,end=2s,lag=200ms", LongestGap, 8},
		{"heartbeats", "steady clients=2 duration=1500ms faults=bare-quorums,start=500ms,types=replicate,probability=1", Mean, 8},
		{"different regions", "steady regions=JP+IR+CA+OR+VA/VA clients=1 duration=3s", Mean, 150},
		{"out-of-order entries", "steady latency=exponential(1ms) sync=0s clients=64 think=0s duration=400ms", p50, 6},
		{"each lost command", "steady servers=3 leader=S1 rate=100 duration=2s faults=disturbance,start=500ms,target=followers,loss=0.5", Messages, 20},
		{"Follower lag", "steady loss=0.2 rate=200", FollowerLag, 5},
	}
	for _, c := range cases[:testflags.Amount(2, len(cases))] {
		for _, why := range []bool{false, true}[:testflags.SlowAmount(1, 2)] {
			table := measured(t, Study{Scenario: mustShorten(t, c.line), Measure: []Measure{c.measure}, Seeds: c.seeds, Margin: margin, Why: why})
			assert.Equal(t, Different, table.Verdict(c.measure), c.line)
			var named []string
			for _, d := range knownDifferences {
				if strings.Contains(table.Caption(), d.text) {
					named = append(named, d.brief)
				}
			}
			if c.named == "" {
				assert.Empty(t, named, c.line)
			} else if assert.Len(t, named, 1, c.line) {
				assert.Contains(t, named[0], c.named)
			}
		}
	}
}

func TestKnownDifferenceAppearsInCaptionAndExplanation(t *testing.T) {
	table := measured(t, Study{Scenario: mustShorten(t, "steady clients=1 duration=1s"), Measure: []Measure{Bytes}, Seeds: 3, Why: true})
	assert.Contains(t, printedExplanations(t, table)[0], "With identical message formats")
	assert.Contains(t, table.Caption(), "depend on Quorumlab's message formats")
}
