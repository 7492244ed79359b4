package comparison_test

import (
	"encoding/csv"
	"errors"
	"image/color"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/plotutil"
	"gonum.org/v1/plot/vg"

	"quorumlab/internal/testing/legible"
	"quorumlab/internal/testing/testflags"
	"quorumlab/lab"
	"quorumlab/plots"
	"quorumlab/scenarios/comparison"
)

// The guide quotes byLoad and the functions that follow it.
var byLoad = comparison.Study{
	Scenario: lab.Scenario{Set: map[string]string{"cpu": "500us", "duration": "1s"}},
	Vary:     comparison.Vary("rate", 200, 800, 1400, 1700),
	Measure:  []comparison.Measure{comparison.P50, comparison.P99, comparison.Throughput},
	Seeds:    4,
}

func saveForColumn(figure *plots.Figure, path string) error {
	figure.Title, figure.Finding, figure.Caption = "", "", ""
	if err := figure.SetSize(85, 0); err != nil {
		return err
	}
	return figure.Save(path)
}

func mergeLatencies(figure *plots.Figure) {
	figure.Charts = []plots.Chart{plots.Merge(figure.Charts[0], figure.Charts[1])}
	figure.Charts[0].Y = plots.Axis{Label: "latency (s)", Factor: 0.001, Log: true}
	figure.Title = "Latency by request rate"
}

func addObjective(chart *plots.Chart) {
	objective := plotter.NewFunction(func(float64) float64 { return 20 })
	chart.Layers = append(chart.Layers, plots.Named("objective", objective))
	label := plots.Label{Point: plots.Point{X: 500, Y: 20}, Text: "20 ms"}
	chart.Curves = append(chart.Curves, plots.Curve{Labels: []plots.Label{label}, Colour: color.Black})
}

func latencyByThroughput(figure *plots.Figure) {
	p99, throughput := figure.Charts[1], figure.Charts[2]
	figure.Charts = []plots.Chart{p99.Against(throughput)}
	figure.Title = "p99 latency by throughput"
}

func saveCDF(results *comparison.Results, path string) error {
	samples, _ := results.Samples(lab.Raft, comparison.P50, 800)
	p := plot.New()
	p.X.Label.Text, p.Y.Label.Text = "latency (ms)", "fraction of operations"
	err := plotutil.AddLines(p, "Raft", plots.Curve{Points: plots.Distribution(samples)})
	return errors.Join(err, p.Save(120*vg.Millimeter, 80*vg.Millimeter, path))
}

func TestEditFigure(t *testing.T) {
	results := comparison.Test(t, byLoad)
	for name, c := range map[string]struct {
		edit func(*plots.Figure)
		want []string
	}{
		"column":     {func(*plots.Figure) {}, []string{"median latency", "p99 latency", "throughput"}},
		"merged":     {mergeLatencies, []string{"latency (s, log scale)", ">0.01<", "Raft, median", "Paxos, p99"}},
		"objective":  {func(f *plots.Figure) { addObjective(&f.Charts[1]) }, []string{">objective<", ">20 ms<"}},
		"throughput": {latencyByThroughput, []string{"p99 latency", "throughput (operations/s)"}},
	} {
		figure := results.Figure()
		warnings := figure.Charts[0].Curves[0].Notes
		require.NotEmpty(t, warnings)
		c.edit(figure)
		path := filepath.Join(t.ArtifactDir(), name+".svg")
		require.NoError(t, saveForColumn(figure, path))
		svg, err := os.ReadFile(path)
		require.NoError(t, err)
		legible.Check(t, name, svg)
		for _, want := range append(c.want, `width="240.9`, warnings[0][:20]) {
			assert.Contains(t, string(svg), want, name)
		}
	}
	require.NoError(t, saveCDF(results, filepath.Join(t.ArtifactDir(), "cdf.svg")))

	samples, exactBelow := results.Samples(lab.Raft, comparison.P50, 800)
	assert.True(t, slices.IsSorted(samples))
	assert.True(t, math.IsInf(exactBelow, 1))
	assert.InEpsilon(t, 4*800*0.8, len(samples), 0.15, "4 runs of 1 s, without the first election")
	for _, percent := range []int{50, 90, 99} {
		nearestRank := samples[(len(samples)*percent+99)/100-1]
		assert.Equal(t, results.Percentile(lab.Raft, comparison.P50, float64(percent), 800).Value, nearestRank)
	}
	clear(samples)
	again, _ := results.Samples(lab.Raft, comparison.P50, 800)
	assert.Positive(t, again[0])
}

// column returns the cells of one column in a CSV file, without duplicates.
func column(t *testing.T, path, heading string) []string {
	file, err := os.Open(path)
	require.NoError(t, err)
	defer file.Close()
	rows, err := csv.NewReader(file).ReadAll()
	require.NoError(t, err)
	var cells []string
	for _, row := range rows[1:] {
		cells = append(cells, row[slices.Index(rows[0], heading)])
	}
	slices.Sort(cells)
	return slices.Compact(cells)
}

func TestFigureAndResultsWriteTheSamePercentiles(t *testing.T) {
	results := comparison.Test(t, comparison.Study{
		Scenario:  lab.Scenario{Set: map[string]string{"duration": "2s"}},
		Protocols: []lab.Protocol{lab.Raft}, Distribution: true, Seeds: 3,
	})
	dir := t.TempDir()
	own := filepath.Join(dir, "own.csv")
	require.NoError(t, results.Views()[0].Figure.Save(own))
	assert.Subset(t, column(t, own, "x"), []string{"90", "99"})

	table := results.Views()[0].Name
	paths, err := results.Save(dir)
	require.NoError(t, err)
	saved := paths[slices.IndexFunc(paths, func(path string) bool { return strings.HasSuffix(path, table+".csv") })]
	for _, heading := range []string{"x", "y", "low", "at least"} {
		assert.Equal(t, column(t, saved, heading), column(t, own, heading), heading)
	}
}

// TestEveryStudyFigureFitsInColumnWithItsWarnings covers lines, bars, stacked bars, distributions and
// timelines, with lower bounds and cut peaks.
func TestEveryStudyFigureFitsInColumnWithItsWarnings(t *testing.T) {
	testflags.OnlySlow(t)
	outage := lab.Scenario{Set: map[string]string{"duration": "3s", "rate": "100", "faults": "crash,start=1s,end=2s,target=majority"}}
	metrics := []comparison.Measure{comparison.Throughput, comparison.P99, comparison.LongestGap, comparison.Availability}
	const limited = "bandwidth,start=0s,target=follower,bytesPerSecond="
	written := ""
	for _, study := range []comparison.Study{
		{Scenario: outage, Vary: comparison.Vary("servers", 3, 5, 7), Measure: metrics, Timeline: true, Distribution: true},
		{Scenario: outage, Vary: comparison.Vary("reads", "log", "local"), By: comparison.Vary("servers", 3, 5), Measure: metrics, Why: true},
		{Scenario: outage, Vary: comparison.Vary("faults", "none", "crash,start=1s,target=majority"), Measure: metrics[2:3], Why: true},
		{Scenario: byLoad.Scenario, Vary: comparison.Vary("rate", 200, 1900, 3000)},
		{Scenario: byLoad.Scenario, Vary: comparison.Vary("faults", limited+"2000000", limited+"5000000", limited+"9000000")},
	} {
		study.Seeds = 3
		results, err := study.Run(t.Context())
		require.NoError(t, err)
		for _, picture := range append(results.Views(), comparison.Picture{Figure: results.Figure()}) {
			for _, figure := range append(picture.Figure.Pages(), picture.Figure) {
				path := filepath.Join(t.TempDir(), "column.svg")
				require.NoError(t, saveForColumn(figure, path), picture.Name)
				svg, err := os.ReadFile(path)
				require.NoError(t, err)
				legible.Check(t, picture.Name, svg)
				assert.NotContains(t, string(svg), "outside the axis range", picture.Name)
				written += strings.Join(regexp.MustCompile(`>[^<>]+</text>`).FindAllString(string(svg), -1), "")
			}
		}
	}
	written = strings.ReplaceAll(written, "</text>>", " ")
	for _, want := range []string{"Throughput peaks above the plot, at", "Local reads may be stale", "lower bounds, because", "overloaded", "(MB/s)"} {
		assert.True(t, strings.Contains(written, want), want)
	}
}

func TestBarsOfAnotherStudyKeepTheirNames(t *testing.T) {
	chartOf := func(p lab.Protocol, reads ...string) plots.Chart {
		results, err := comparison.Study{
			Scenario: lab.Scenario{Set: map[string]string{"duration": "1s", "read-share": "0.9"}}, Protocols: []lab.Protocol{p},
			Vary: comparison.Vary("reads", reads...), Measure: []comparison.Measure{comparison.P50}, Seeds: 3,
		}.Run(t.Context())
		require.NoError(t, err)
		return results.Figure().Charts[0]
	}
	rowsOf := func(c plots.Chart) []string {
		path := filepath.Join(t.TempDir(), "bars.csv")
		require.NoError(t, plots.Slide("", c).Save(path))
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return slices.Collect(strings.Lines(string(text)))
	}
	raft, paxos := chartOf(lab.Raft, "log", "lease"), chartOf(lab.Paxos, "lease", "log")
	want := slices.Concat(rowsOf(raft), rowsOf(paxos)[1:])
	raft.Curves = append(raft.Curves, paxos.Curves...)
	assert.ElementsMatch(t, want, rowsOf(raft))
	slices.Sort(raft.X.Names)
	assert.ElementsMatch(t, want, rowsOf(raft))
}
