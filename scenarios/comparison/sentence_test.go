package comparison

import (
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testing/testflags"
)

// checkSentences checks that each sentence about a table has at most 40 words, and that its numbers
// have at most three significant digits.
func checkSentences(t *testing.T, table *Table) {
	t.Helper()
	sentences := table.Sentences()
	assert.NotEmpty(t, sentences)
	assert.Equal(t, sentences[0], table.Headline())
	for _, s := range sentences {
		checkSentence(t, s)
	}
}

func checkSentence(t *testing.T, s string) {
	t.Helper()
	assert.LessOrEqual(t, len(strings.Fields(s)), 40, s)
	assert.Regexp(t, wellFormed, s)
	assert.LessOrEqual(t, strings.Count(s, "("), 1, s)
	assert.NotRegexp(t, `NaN|Inf|One reason|because`, s)
	for _, number := range measured(s) {
		digits := strings.Trim(strings.NewReplacer(",", "", ".", "").Replace(number), "0")
		assert.LessOrEqual(t, len(digits), 3, "%s in %q", number, s)
	}
}

var (
	wellFormed = regexp.MustCompile(`^[A-Z][^;{}]*[^ .]\.$`)
	caseNames  = regexp.MustCompile(`\d+ (clients?|servers?)|with \d+\.$|Mortier 2020`)
	numeral    = regexp.MustCompile(`\d[\d,.]*\d|\d`)
	anyNumber  = regexp.MustCompile(`[\d,.]+`)
)

// measured returns the numbers in a sentence, except those that are part of a case's name.
func measured(s string) []string {
	return numeral.FindAllString(caseNames.ReplaceAllString(s, ""), -1)
}

// TestSentences checks the sentences generated from random measurements of every built-in
// comparison, using many seeds.
func TestSentences(t *testing.T) {
	testflags.OnlySlow(t)
	seen := make(map[string]bool)
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		for _, a := range Aspects() {
			table := madeUp(a, r)
			checkSentences(t, table)
			var b strings.Builder
			assert.NoError(t, (&Report{Tables: []*Table{table}}).WriteSummary(&b))
			for line := range strings.Lines(b.String()) {
				assert.LessOrEqual(t, utf8.RuneCountInString(line), summaryColumns+1, line)
			}
			for _, s := range table.Sentences() {
				seen[a.Name+anyNumber.ReplaceAllString(s, "0")] = true
			}
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
	assert.Greater(t, len(seen), 100, "too few distinct kinds of sentence were generated")
}

// madeUp returns a table of random measurements, which may be of any magnitude, zero, missing, or
// equal for both protocols.
func madeUp(a Aspect, r *rand.Rand) *Table {
	table := &Table{Aspect: a, Protocols: []string{"Raft", "Paxos"}, values: make(map[cell][]float64)}
	for _, which := range a.Cases {
		var names []string
		for _, m := range a.Metrics {
			names = append(names, m.Name)
		}
		for _, name := range names {
			values := [2]float64{}
			for i := range values {
				values[i] = math.Exp(r.Float64()*15 - 4)
				if r.IntN(8) == 0 {
					values[i] = 0
				}
				if r.IntN(8) == 0 {
					values[i] = math.NaN()
				}
			}
			if r.IntN(4) == 0 {
				values[1] = values[0]
			}
			for i, v := range values {
				table.values[cell{which, name, i}] = []float64{v, v, v}
				for _, control := range table.controls(which, table.Protocols[i]) {
					table.values[cell{which + control.without, name, i}] = []float64{values[r.IntN(2)]}
				}
			}
		}
	}
	return table
}
