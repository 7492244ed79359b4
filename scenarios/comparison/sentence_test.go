package comparison

import (
	"maps"
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"quorumlab/internal/testflags"
)

// checkSentences holds the sentences about a table to the rules: one point each, at most 25
// words, at most three significant digits, and no news that something is the same.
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
	assert.LessOrEqual(t, len(strings.Fields(s)), 25, s)
	assert.Regexp(t, wellFormed, s)
	assert.LessOrEqual(t, strings.Count(s, "("), 1, s)
	assert.NotRegexp(t, noNews, s)
	for _, number := range measured(s) {
		digits := strings.Trim(strings.NewReplacer(",", "", ".", "").Replace(number), "0")
		assert.LessOrEqual(t, len(digits), 3, "%s in %q", number, s)
	}
}

var (
	wellFormed = regexp.MustCompile(`^[A-Z][^;{}]*[^ .]\.$`)
	noNews     = regexp.MustCompile(`(?i)\b(no difference|the same|alike|equal|equally|both|NaN|Inf)\b`)
	caseNames  = regexp.MustCompile(`\d+ (clients?|servers?)|with \d+\.$`)
	numeral    = regexp.MustCompile(`\d[\d,.]*\d|\d`)
	anyNumber  = regexp.MustCompile(`[\d,.]+`)
)

// measured returns the numbers in a sentence, without those that name a case.
func measured(s string) []string {
	return numeral.FindAllString(caseNames.ReplaceAllString(s, ""), -1)
}

// TestSentences makes up measurements of every aspect, from many seeds.
func TestSentences(t *testing.T) {
	testflags.Long(t)
	seen := make(map[string]bool)
	for seed := range testflags.Amount[uint64](30, 60, 300) {
		r := rand.New(rand.NewPCG(seed, 0))
		for _, a := range Aspects() {
			checkSentences(t, madeUp(a, r))
			for _, s := range madeUp(a, r).Sentences() {
				seen[a.Name+anyNumber.ReplaceAllString(s, "0")] = true
			}
		}
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
	assert.Greater(t, len(seen), 100, "kinds of sentences")
}

// madeUp returns a table with random measurements: of any size, zero, missing, or equal for
// both protocols.
func madeUp(a Aspect, r *rand.Rand) *Table {
	table := &Table{Aspect: a, Protocols: []string{"Raft", "Paxos"}, values: make(map[cell][]float64)}
	for _, which := range a.Cases {
		names := []string{kindPrefix + "AppendEntries", kindPrefix + "AppendEntriesReply", kindPrefix + "Heartbeat", kindPrefix + "HeartbeatReply", kindPrefix + "RequestVoteReply"}
		for _, m := range a.Metrics {
			names = append(names, m.Name)
		}
		for _, name := range names {
			values := [2]float64{}
			for i := range values {
				values[i] = math.Exp(r.Float64()*20 - 5)
				if r.IntN(8) == 0 {
					values[i] = 0
				}
				if r.IntN(8) == 0 && !strings.HasPrefix(name, kindPrefix) {
					values[i] = math.NaN()
				}
			}
			if r.IntN(4) == 0 {
				values[1] = values[0]
			}
			for i, v := range values {
				table.put(which, i, 0, 1, numbers{name: v})
			}
		}
	}
	return table
}

// tableOf returns a table with one case.
func tableOf(metrics []Metric, means map[string][2]float64) *Table {
	t := &Table{
		Aspect:    Aspect{Name: "doctored", Cases: []string{"case"}, Metrics: metrics, where: func(string) string { return "here, " }},
		Protocols: []string{"Raft", "Paxos"}, values: make(map[cell][]float64),
	}
	for name, pair := range means {
		for i, v := range pair {
			t.put("case", i, 0, 1, numbers{name: v})
		}
	}
	return t
}

func TestCompare(t *testing.T) {
	metrics := []Metric{{Name: "latency", Unit: "ms"}, {Name: "delays"}, {Name: "writes"}}
	latency := claim{metric: "latency", text: "{P}'s latency is {higher}"}
	delays := claim{metric: "delays", text: "{P} needs {more} network delays"}
	writes := claim{metric: "writes", text: "{P} needs {more} disk writes"}
	same := map[string][2]float64{"delays": {4, 4}, "writes": {1, 1}}
	for _, c := range []struct {
		name    string
		means   map[string][2]float64
		reasons []claim
		want    []string
	}{
		{
			"the first is slower", map[string][2]float64{"latency": {60, 40}, "delays": {6, 4}}, []claim{delays, writes},
			[]string{"Here, Raft's latency is 50 % higher (60 ms vs. 40 ms).", "One reason: Raft needs 50 % more network delays (6 vs. 4)."},
		},
		{
			"the second is slower", map[string][2]float64{"latency": {40, 60}, "delays": {4, 6}}, []claim{delays, writes},
			[]string{"Here, Paxos's latency is 50 % higher (60 ms vs. 40 ms).", "One reason: Paxos needs 50 % more network delays (6 vs. 4)."},
		},
		{"no difference in the effect", map[string][2]float64{"latency": {40, 40}, "writes": {1, 3}}, []claim{writes}, nil},
		{"less than 2 %", map[string][2]float64{"latency": {100, 101}}, nil, nil},
		{"no difference in the reasons", map[string][2]float64{"latency": {4000, 9200}}, []claim{delays, writes}, []string{"Here, Paxos's latency is 2.3 times as high (9.2 s vs. 4 s)."}},
		{"a reason for the opposite", map[string][2]float64{"latency": {40, 41.2}, "writes": {3, 1}}, []claim{writes}, []string{"Here, Paxos's latency is 3 % higher (41 ms vs. 40 ms)."}},
		{
			"a reason that makes it smaller", map[string][2]float64{"latency": {40, 40.9}, "delays": {9, 0}}, []claim{delays.inverted()},
			[]string{"Here, Paxos's latency is 2.2 % higher (41 ms vs. 40 ms).", "One reason: Raft needs more network delays (9 vs. 0)."},
		},
		{"three digits show the difference", map[string][2]float64{"latency": {40.4, 39.5}}, nil, []string{"Here, Raft's latency is 2.3 % higher (40.4 ms vs. 39.5 ms)."}},
		{"two digits would suggest another percentage", map[string][2]float64{"latency": {1734, 1580}}, nil, []string{"Here, Raft's latency is 9.7 % higher (1.73 s vs. 1.58 s)."}},
		{"one is missing", map[string][2]float64{"latency": {math.NaN(), 101}}, nil, nil},
	} {
		means := maps.Clone(same)
		maps.Copy(means, c.means)
		assert.Equal(t, c.want, tableOf(metrics, means).compare("case", latency, c.reasons...), c.name)
	}
}

// TestChance: a difference that random seeds can explain is not reported.
func TestChance(t *testing.T) {
	table := tableOf([]Metric{{Name: "latency", Unit: "ms"}, {Name: "middle", Unit: "ms", Median: true}}, nil)
	for trial, pair := range [][2]float64{{10, 12}, {14, 19}, {18, 21}} {
		for i, v := range pair {
			table.put("case", i, trial, 3, numbers{"latency": v, "middle": v + 1000*float64(trial/2)})
		}
	}
	assert.Empty(t, table.compare("case", claim{metric: "latency", text: "{P}"}))
	table.Aspect.explain = func(*Table) []string { return nil }
	assert.Equal(t, []string{"Here, the latency is 17 ms with Paxos and 14 ms with Raft."}, table.Sentences())
	assert.Equal(t, 19.0, table.Mean("case", "middle", 1), "an outlier doesn't move a median")
	assert.Empty(t, table.compare("case", claim{metric: "middle", text: "{P}"}))
}

// swapped returns the table with the measurements of the protocols exchanged.
func (t *Table) swapped() *Table {
	s := *t
	s.values = make(map[cell][]float64)
	for at, v := range t.values {
		at.protocol = 1 - at.protocol
		s.values[at] = v
	}
	return &s
}

var exchange = strings.NewReplacer("Raft", "Paxos", "Paxos", "Raft")
