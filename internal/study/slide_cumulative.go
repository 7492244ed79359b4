package study

import (
	"math"
	"slices"

	"quorumlab/internal/study/stats"
)

// Cumulative converts a panel of per-run distributions to cumulative distribution functions, as in
// Figure 16 of the Raft paper. The metric is on the x axis, and the percentage of runs is on the y
// axis. Each curve stops at its first lower bound, beyond which the distribution is unknown.
func Cumulative(p Panel) Panel {
	p.X, p.Y = p.Y, Axis{Label: "cumulative fraction of runs (%)", Max: 100, Ticks: p.X.Ticks}
	p.Curves = slices.Clone(p.Curves)
	for i, c := range p.Curves {
		points := slices.DeleteFunc(slices.Clone(c.Points), func(p Point) bool { return !stats.IsFinite(float64(p.Y)) })
		if bound := slices.IndexFunc(points, func(p Point) bool { return p.AtLeast }); bound >= 0 {
			points = points[:bound+1]
		}
		p.Curves[i].Points = transposed(points)
		p.Curves[i].Labelled = transposed(c.Labelled)
	}
	return p
}

func transposed(points []Point) (all []Point) {
	none := Number(math.NaN())
	for _, p := range points {
		all = append(all, Point{X: float64(p.Y), Y: Number(p.X), Low: none, High: none, Text: p.Text})
	}
	return all
}
