package plots

import (
	"bytes"
	"encoding/csv"
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// csvRows returns the rows of a figure's CSV file, with their cells keyed by column.
func csvRows(t *testing.T, f *Figure) (rows []map[string]string) {
	t.Helper()
	data, err := f.csv()
	require.NoError(t, err)
	lines, err := csv.NewReader(bytes.NewReader(data)).ReadAll()
	require.NoError(t, err)
	for _, line := range lines[1:] {
		row := make(map[string]string)
		for i, cell := range line {
			row[lines[0][i]] = cell
		}
		rows = append(rows, row)
	}
	return rows
}

func TestCSVExport(t *testing.T) {
	const header = "chart,curve,x axis,x,y axis,y,low,high,at least,overloaded,unstable,x low,x high,no upper bound\n"
	queue := Run{Messages: []Operation{{Call: time.Second, Latency: time.Second / 2, Outcome: OK}, {Call: time.Second, Outcome: OK}}}
	named := Chart{X: Axis{Label: "x", Names: []string{"a"}}, Y: Axis{Label: "y"}, Curves: []Curve{
		{Name: "=1+1", Points: []Point{{0, -2}}, Band: []Range{{0, -3, 0.1 + 0.2}}},
	}}
	marked := Chart{Heading: "@h", Curves: []Curve{{
		Style: Marked, Points: []Point{{1, 5}, {2, math.NaN()}, {3, 7}},
		AtLeast: []float64{1}, Overloaded: []float64{2}, Unstable: []float64{3}, XBand: []Range{{3, 2.5, 4}},
	}}}
	megabytes := Chart{X: Axis{Ticks: []float64{1e6, 4e6}, Labels: []string{"1", "4"}}, Curves: []Curve{{Points: []Point{{2e6, 1}}}}}
	open := Chart{Curves: []Curve{{Style: Marked, Points: []Point{{1, 2}}, Band: []Range{{1, 1, math.Inf(1)}}}}}
	steps := Chart{Curves: []Curve{{Points: []Point{{1, 2}, {1, 8}}, Band: []Range{{1, 1, 3}, {1, 7, 9}}}}}
	for want, f := range map[string]*Figure{
		",acknowledged: 2,time of acknowledgement (s),1,publish to acknowledgement (ms),0,,,false,false,false,,,false\n" +
			",acknowledged: 2,time of acknowledgement (s),1.5,publish to acknowledgement (ms),500,,,false,false,false,,,false\n": LatencyOverTime(queue),
		",'=1+1,x,a,y,-2,-3,0.3,false,false,false,,,false\n":                                                                       Charts("", named),
		"'@h,,,1,,5,,,true,false,false,,,false\n'@h,,,2,,,,,false,true,false,,,false\n'@h,,,3,,7,,,false,false,true,2.5,4,false\n": Charts("", marked),
		",,,2,,1,,,false,false,false,,,false\n":                                                                                    Charts("", megabytes),
		",,,1,,2,1,3,false,false,false,,,false\n,,,1,,8,7,9,false,false,false,,,false\n":                                           Charts("", steps),
		",,,1,,2,1,,false,false,false,,,true\n":                                                                                    Charts("", open),
		"":                                                                                                                         LatencyOverTime(Run{}),
	} {
		data, err := f.csv()
		require.NoError(t, err)
		assert.Equal(t, header+want, string(data))
	}
	for _, f := range []*Figure{Roles(Run{}, Lifeline{}), Matrices("", Matrix{})} {
		_, err := f.csv()
		assert.ErrorContains(t, err, "cannot be exported as CSV")
	}
}

// The latencies 1 to 1,000 ms have a known distribution: percentile p is 10p ms.
func TestCSVContainsPercentilesAsShown(t *testing.T) {
	var run Run
	for i := range 1000 {
		run.Operations = append(run.Operations, Operation{Latency: time.Duration(i+1) * time.Millisecond, Outcome: OK})
	}
	rows := csvRows(t, LatencyDistribution(run))
	assert.Equal(t, "99.5", rows[len(rows)-1]["x"])
	for _, row := range rows[1:] {
		percent, err := strconv.ParseFloat(row["x"], 64)
		require.NoError(t, err)
		assert.Equal(t, formatNumber(10*percent), row["y"])
	}
}
