package plots

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func chartOfProtocols(heading, label string) Chart {
	return Chart{Heading: heading, X: Axis{Label: "rate"}, Y: Axis{Label: label}, Curves: []Curve{
		{Name: "Raft", Points: []Point{{1, 2}, {2, 3}}, Notes: []string{"About " + heading + "."}},
		{Name: "Paxos", Points: []Point{{1, 3}, {2, 4}}},
	}}
}

func namesOfCurves(c Chart) []string { return strings.Split(strings.TrimSpace(c.curveNames()), "\n") }

func TestMergeNamesCurvesAfterTheirCharts(t *testing.T) {
	const latency = "latency (ms)"
	only := func(c Chart, name string) Chart {
		c.Curves = []Curve{{Name: name, Points: c.Curves[0].Points}}
		return c
	}
	withFormula := func(c Chart) Chart {
		c.Curves = append(c.Curves[:1], Curve{Name: "theory", Style: Dotted, Points: []Point{{1, 1}, {2, 2}}})
		return c
	}
	small, large := chartOfProtocols("3 servers", latency), chartOfProtocols("5 servers", latency)
	for want, charts := range map[string][]Chart{
		"Raft, 3 servers|Paxos, 3 servers|Raft, 5 servers|Paxos, 5 servers": {small, large},
		"Raft, median|Paxos, median|Raft, p99|Paxos, p99":                   {chartOfProtocols("", "median "+latency), chartOfProtocols("", "p99 "+latency)},
		"3 servers|5 servers":                    {only(small, "Raft"), only(large, "Raft")},
		"Raft, a|Paxos, b":                       {only(chartOfProtocols("Raft", latency), "a"), only(chartOfProtocols("Paxos", latency), "b")},
		"Raft, 3 servers|theory|Raft, 5 servers": {withFormula(small.clone()), withFormula(large.clone())},
	} {
		merged := Merge(charts...)
		assert.Equal(t, strings.Split(want, "|"), namesOfCurves(merged))
		assert.Equal(t, latency, merged.Y.Label)
		written := texts(t, Slide("", merged))
		for _, name := range namesOfCurves(merged) {
			assert.Contains(t, written, name+"\n")
		}
	}
	assert.Contains(t, flowedText(t, Slide("", Merge(small, large))), "About 3 servers. About 5 servers.")
	assert.Equal(t, chartOfProtocols("3 servers", latency), small, "Merge must not modify its arguments")
}

func TestLegendListsEveryRunOfCombinedPanels(t *testing.T) {
	charts := LatencyOfRuns(leaderCrash("Raft", 50), leaderCrash("Paxos", 60)).Charts
	assert.Subset(t, strings.Split(texts(t, Slide("", Merge(charts...))), "\n"), []string{"Raft", "Paxos"})

	charts[0].Curves = []Curve{charts[0].Curves[0], charts[1].Curves[0]}
	assert.Len(t, panelOf(charts[0]).curveLegend(), 2)
}

func TestMisleadingCombinationsAreErrors(t *testing.T) {
	latency, throughput := chartOfProtocols("a", "latency (ms)"), chartOfProtocols("b", "throughput (operations/s)")
	byServers, appended := latency.clone(), latency.clone()
	byServers.X.Label = "servers"
	appended.Curves = append(appended.Curves, throughput.Curves...)
	relabelled := latency.Against(chartOfProtocols("b", "latency (ms)"))
	relabelled.X.Label = "throughput"
	for want, c := range map[string]Chart{
		"cannot merge the y axes":       Merge(latency, throughput),
		"cannot merge the x axes":       Merge(latency, byServers),
		`two curves are named "Raft"`:   appended,
		"give each curve a different":   Merge(latency, latency),
		`"latency (ms)" against itself`: relabelled,
	} {
		for _, format := range []string{".svg", ".csv"} {
			assert.ErrorContains(t, Slide("", c).Save(filepath.Join(t.TempDir(), "figure"+format)), want)
		}
	}
}

func TestMergeColoursManyConfigurations(t *testing.T) {
	var charts []Chart
	for _, heading := range []string{"3 servers", "5 servers", "7 servers"} {
		charts = append(charts, chartOfProtocols(heading, "latency (ms)"))
	}
	looks := curveLooks([]Chart{Merge(charts...)})
	for i, l := range looks {
		assert.Equal(t, look{valueColours[i/2], i % 2}, l, "curve %d", i)
	}
	assert.Len(t, looks, 6)
	for i, l := range curveLooks([]Chart{Merge(charts[:2]...)}) {
		assert.Equal(t, seriesColours[i%2], l.colour, "two configurations keep the protocols' colours")
	}
}

func TestMergeNeedsChart(t *testing.T) {
	_, err := Slide("", Merge()).SVG()
	assert.ErrorContains(t, err, "no charts to merge")
}
