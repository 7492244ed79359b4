package report

import (
	"math"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
	"quorumlab/plots"
)

// panel is a chart that belongs to one run's figure for a subject.
type panel struct {
	plots.Chart
	run string
}

// stackBySubject combines the figures of multiple runs into one figure for each subject. Both arguments are
// indexed by run.
func stackBySubject(runNames []string, figures [][]namedFigure) (all []namedFigure) {
	if len(figures) == 1 {
		return figures[0]
	}
	panels := make(map[string][]panel)
	for run, own := range figures {
		for _, p := range own {
			if !slices.ContainsFunc(all, func(other namedFigure) bool { return other.name == p.name }) {
				all = append(all, p)
			}
			charts := p.figure.Charts
			if p.name == "replication" { // only the lag, because a panel for every log would not fit
				charts = charts[len(charts)-1:]
			}
			for _, c := range charts {
				panels[p.name] = append(panels[p.name], panel{c, runNames[run]})
			}
		}
	}
	for i, p := range all {
		all[i].figure = plots.Charts(p.figure.Title, stack(panels[p.name])...)
	}
	return all
}

// stack returns the charts under the names of their runs. Charts with the same heading show the same
// quantity, so they become adjacent and have the same axis ranges.
func stack(panels []panel) (charts []plots.Chart) {
	var headings []string
	for _, p := range panels {
		headings = names.AppendNew(headings, p.Heading)
	}
	for _, heading := range headings {
		group := slices.DeleteFunc(slices.Clone(panels), func(p panel) bool { return p.Heading != heading })
		xs, ys := sharedRanges(group)
		for _, p := range group {
			p.Heading = strings.TrimSuffix(p.run+": "+heading, ": ")
			p.X.Cover, p.Y.Cover = xs, ys
			if len(p.X.Names) > 0 { // the protocols have different message types, so they must not share rows
				p.X.Label = "type in " + p.run
			}
			charts = append(charts, p.Chart)
		}
	}
	return charts
}

// sharedRanges returns the values that the axes must cover to suit all the panels.
func sharedRanges(panels []panel) (xs, ys []float64) {
	const margin = 1.05
	var low, high float64
	for _, p := range panels {
		xs = append(xs, p.X.Cover...)
		for _, curve := range p.Curves {
			for _, point := range curve.Points {
				if !math.IsNaN(point.Y) {
					low, high = min(low, point.Y), max(high, point.Y)
				}
			}
		}
	}
	return xs, []float64{margin * low, margin * high}
}
