package comparison

import (
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"quorumlab/internal/study"
)

func TestWideTablesAreSplitIntoBlocks(t *testing.T) {
	split := 0
	for _, a := range Aspects() {
		a.explain, a.experiments = nil, nil
		table := &Table{Aspect: a, Protocols: []string{"Raft", "Paxos"}, values: make(map[cell][]float64)}
		const firstValue = 10000 // each measurement has a distinct value
		want := make(map[string]string)
		for _, which := range a.Cases {
			for _, m := range a.Metrics {
				for i, protocol := range table.Protocols {
					value := firstValue + len(want)
					table.values[cell{which, m.Name, i}] = []float64{float64(value)}
					want[strconv.Itoa(value)] = which + " " + protocol
				}
			}
		}
		var b strings.Builder
		require.NoError(t, (&Report{Tables: []*Table{table}}).WriteText(&b))

		got, blocks := make(map[string]string), 0
		for line := range strings.Lines(b.String()) {
			assert.LessOrEqual(t, utf8.RuneCountInString(strings.TrimSuffix(line, "\n")), 120, line)
			var key []string
			for _, field := range strings.Fields(line) {
				if want[field] == "" {
					key = append(key, field)
					continue
				}
				assert.NotContains(t, got, field, "a measurement is printed twice")
				got[field] = strings.Join(key, " ")
			}
			if strings.HasPrefix(strings.Join(key, " "), "case protocol") {
				blocks++
			}
		}
		assert.Equal(t, want, got, a.Name)
		if blocks > 1 {
			split++
		}
	}
	assert.Positive(t, split)
}

func TestResultOmitsZeroCounts(t *testing.T) {
	const within = "Raft and Paxos are within 10 % of each other in "
	for want, counts := range map[string][3]int{ // equivalent, different and inconclusive
		within + "2 of 2 measurements.":                                                        {2, 0, 0},
		within + "2 of 3 measurements.":                                                        {2, 1, 0},
		within + "2 of 3 measurements. The result is inconclusive in 1.":                       {2, 0, 1},
		within + "2 of 6 measurements. They differ in 3, and the result is inconclusive in 1.": {2, 3, 1},
		"Raft and Paxos differ in 1 of 1 measurement.":                                         {0, 1, 0},
		"Raft and Paxos differ in 1 of 3 measurements. The result is inconclusive in 2.":       {0, 1, 2},
		"The comparison of Raft and Paxos is inconclusive in 2 of 2 measurements.":             {0, 0, 2},
	} {
		o := outcomes{counts: map[study.Verdict]int{study.Alike: counts[0], study.Different: counts[1], study.Undecided: counts[2]}}
		assert.Equal(t, want, o.result([]string{"Raft", "Paxos"}))
	}
}
