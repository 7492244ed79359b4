package plots

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

var readLatencies = map[string]float64{"log": 5, "quorum": 4, "lease": 2}

// barsOf returns a chart like a study's, in which each bar has its value from readLatencies.
func barsOf(protocol string, categories ...string) Chart {
	curve := Curve{Name: protocol, Style: Bars, Categories: slices.Clone(categories), Parts: []Curve{{Name: "network"}}}
	for x, category := range categories {
		p := Point{float64(x), readLatencies[category]}
		curve.Points, curve.Parts[0].Points = append(curve.Points, p), append(curve.Parts[0].Points, p)
		curve.Band = append(curve.Band, Range{p.X, p.Y - 1, p.Y + 1})
	}
	return Slide("", Chart{Heading: protocol, X: Axis{Names: categories}, Y: Axis{Label: "latency (ms)"}, Curves: []Curve{curve}}).Charts[0]
}

// rowsOf returns the names of a chart's rows, after checking that each bar belongs to its row.
func rowsOf(t *testing.T, c Chart) (rows []string) {
	f := Slide("", c)
	for _, row := range csvRows(t, f) {
		assert.Equal(t, fmt.Sprint(readLatencies[strings.ToLower(row["x"])]), row["y"], row)
	}
	for _, g := range panelOf(c).groups {
		rows = append(rows, g.name)
		for _, b := range g.bars {
			want := readLatencies[strings.ToLower(g.name)]
			assert.Equal(t, []float64{want, want - 1, want}, []float64{b.total, b.low, b.sum()}, g.name)
		}
	}
	return rows
}

func TestBarsKeepTheirCategories(t *testing.T) {
	orders := [][]string{{"log", "lease"}, {"lease", "log"}, {"quorum", "lease", "log"}, {"quorum"}}
	for _, own := range orders {
		for _, other := range orders {
			raft, paxos := barsOf("Raft", own...), barsOf("Paxos", other...)
			want := union(slices.Clone(own), other)
			assert.Equal(t, want, rowsOf(t, Merge(raft, paxos)))

			replaced := raft.clone()
			replaced.Curves = paxos.Curves
			assert.ElementsMatch(t, other, rowsOf(t, replaced))

			raft.Curves = append(raft.Curves, paxos.Curves...)
			assert.Equal(t, want, rowsOf(t, raft))

			slices.Sort(raft.X.Names)
			assert.Equal(t, union(slices.Sorted(slices.Values(own)), other), rowsOf(t, raft))
		}
	}
}

func TestCategoriesCanBeRenamed(t *testing.T) {
	c := barsOf("Raft", "log", "lease")
	c.X.Names[1] = "Lease"
	c.Curves = append(c.Curves, barsOf("Paxos", "lease", "log").Curves...)
	assert.Equal(t, []string{"log", "Lease"}, rowsOf(t, c))

	slices.Reverse(c.X.Names)
	_, err := Slide("", c).SVG()
	assert.ErrorContains(t, err, `the category "lease", which X.Names no longer contains`)
}

func TestRetypedCategoriesCannotSwapBars(t *testing.T) {
	for names, isValid := range map[[2]string]bool{
		{"log", "lease"}: true, {"Log Reads", "with a lease"}: true, {"A", "B"}: true, {"lease reads", "log reads"}: true,
		{"lease", "log"}: false, {"Lease reads", "Log reads"}: false, {"fast lease reads", "slow"}: false,
	} {
		c := barsOf("Raft", "log reads", "lease reads")
		c.X.Names = names[:]
		_, err := Slide("", c).SVG()
		assert.Equal(t, isValid, err == nil, "%q: %v", names, err)
	}
}

func TestAgainstPairsPointsByCategory(t *testing.T) {
	other := barsOf("Raft", "lease", "quorum", "log")
	other.Y.Label = "other latency (ms)"
	assert.Equal(t, []Point{{5, 5}, {2, 2}}, barsOf("Raft", "log", "lease").Against(other).Curves[0].Points)
}
