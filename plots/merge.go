package plots

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorumlab/internal/text/names"
)

// Merge returns one chart that contains the curves, layers, faults and notes of all the charts. It names
// each curve after its chart, as in "Raft, 5 servers", using the chart's Heading and the words that
// distinguish its y axis label. For example, "median latency (ms)" and "p99 latency (ms)" become the label
// "latency (ms)" and the curves "Raft, median" and "Raft, p99". If nothing distinguishes two charts, set
// their headings first. If the result compares the protocols in three or more configurations, each
// configuration has a colour, and each protocol has a dash pattern.
//
// The charts must have the same x axis label, and the same unit on their y axes. Otherwise, [Figure.Save]
// returns an error. An axis keeps its Min and Max only if all the charts agree on them.
func Merge(charts ...Chart) Chart {
	if len(charts) == 0 {
		return Chart{invalid: errors.New("there are no charts to merge; pass at least one chart to Merge")}
	}
	merged := Chart{X: charts[0].X.clone(), Y: charts[0].Y.clone(), Key: charts[0].Key, CutPeaks: true}
	var parts []string
	merged.Y.Label, parts = splitLabels(charts)
	hasOneHeading := allHave(charts, func(c Chart) string { return c.Heading })
	isOneCurve := len(charts) > 1 && len(charts[0].Curves) == 1 && allHave(charts, Chart.curveNames)
	if hasOneHeading {
		merged.Heading = charts[0].Heading
	}
	if isOneCurve { // the curves then differ in colour, instead of only in their dashes
		merged.Heading, merged.Key = joinNames(charts[0].Curves[0].Name, merged.Heading), ""
	}
	merged.X.Names = nil
	for i, c := range charts {
		merged.invalid = cmp.Or(merged.invalid, c.invalid, c.checkCategories(), checkMerge(charts[0], c))
		c = c.withSharedRows()
		if hasOneHeading {
			c.Heading = ""
		}
		if isOneCurve {
			c.Curves[0].Name = ""
		}
		merged.add(c, parts[i], charts)
	}
	merged.originalNames = slices.Clone(merged.X.Names)
	merged.colourByConfiguration()
	return merged
}

// colourByConfiguration gives the same colour to the lines whose names differ only in their protocol, if a
// protocol has too many lines for its dash patterns to tell apart.
func (c *Chart) colourByConfiguration() {
	const minConfigurations = 3
	configurationOf := func(curve Curve) string {
		_, configuration, _ := strings.Cut(curve.Name, ", ")
		return configuration
	}
	var configurations Chart
	var protocols []string
	for _, curve := range c.Curves {
		if curve.Style == Dotted || curve.Name == "" {
			continue
		}
		if protocolOf(curve.Name) < 0 || curve.Colour != nil || curve.Style.showsFailures() {
			return
		}
		configurations.Curves = append(configurations.Curves, Curve{Name: configurationOf(curve)})
		protocol, _, _ := strings.Cut(curve.Name, ", ")
		protocols = names.AppendNew(protocols, protocol)
	}
	looks := looksByName([]Chart{configurations})
	if len(looks) < minConfigurations || len(protocols) < 2 || c.hasBars() {
		return
	}
	for i, curve := range c.Curves {
		if curve.Style != Dotted && curve.Name != "" {
			protocol, _, _ := strings.Cut(curve.Name, ", ")
			c.Curves[i].Colour = looks[clean(configurationOf(curve))].colour
			c.Curves[i].pattern = new(slices.Index(protocols, protocol))
		}
	}
}

func allHave(charts []Chart, textOf func(Chart) string) bool {
	return !slices.ContainsFunc(charts, func(c Chart) bool { return textOf(c) != textOf(charts[0]) })
}

func (c Chart) curveNames() (all string) {
	for _, curve := range c.Curves {
		all += curve.Name + "\n"
	}
	return all
}

// splitLabels returns the words with which all the y axis labels end, and the other words of each label.
func splitLabels(charts []Chart) (shared string, own []string) {
	ending := strings.Fields(charts[0].Y.Label)
	for _, c := range charts {
		for len(ending) > 0 && !strings.HasSuffix(" "+c.Y.Label, " "+strings.Join(ending, " ")) {
			ending = ending[1:]
		}
	}
	shared = strings.Join(ending, " ")
	for _, c := range charts {
		own = append(own, strings.Trim(strings.TrimSuffix(c.Y.Label, shared), ", "))
	}
	return cmp.Or(shared, charts[0].Y.unit()), own
}

// unit returns the unit in the axis label, or "" if there is none.
func (a Axis) unit() string { return quantityAndUnit.FindStringSubmatch(a.Label)[2] }

func checkMerge(first, c Chart) error {
	isAlike := func(a, b Axis) bool {
		return a.factor() == b.factor() && a.Percentile == b.Percentile && slices.Equal(a.Labels, b.Labels)
	}
	hasNames := func(c Chart) bool { return len(c.X.Names) > 0 || c.hasCategories() }
	switch {
	case first.X.Label != c.X.Label || hasNames(first) != hasNames(c) || !isAlike(first.X, c.X):
		return fmt.Errorf("cannot merge the x axes %q and %q; pass charts whose x axes have the same Label, Factor and Percentile, and either all or none have Names", first.X.Label, c.X.Label)
	case first.Y.unit() != c.Y.unit() || !slices.Equal(first.Y.Names, c.Y.Names) || !isAlike(first.Y, c.Y):
		return fmt.Errorf("cannot merge the y axes %q and %q; pass charts whose y axes have the same unit, Factor, Percentile and Names", first.Y.Label, c.Y.Label)
	}
	return nil
}

// hasFormula reports whether the curve is theoretical, and the chart contains an equal curve.
func (c Chart) hasFormula(formula Curve) bool {
	return formula.Style == Dotted && slices.ContainsFunc(c.Curves, func(curve Curve) bool {
		return curve.Style == Dotted && curve.Name == formula.Name && slices.Equal(curve.Points, formula.Points)
	})
}

// add moves the content of other to c, which merges all the charts. The text metric distinguishes the
// y axis label of other.
func (c *Chart) add(other Chart, metric string, all []Chart) {
	c.X.merge(other.X)
	c.Y.merge(other.Y)
	c.CutPeaks = c.CutPeaks && other.CutPeaks
	c.Layers, c.Notes = append(c.Layers, other.Layers...), append(c.Notes, other.Notes...)
	c.X.Names = union(c.X.Names, other.X.Names)
	c.Faults, c.LeaderChanges = union(c.Faults, other.Faults), union(c.LeaderChanges, other.LeaderChanges)
	firstSeries := 0
	for _, curve := range c.Curves {
		firstSeries = max(firstSeries, curve.Series+1)
	}
	hasSeries := slices.ContainsFunc(other.Curves, func(curve Curve) bool { return curve.Series != 0 })
	for _, curve := range other.Curves {
		isAnnotation := curve.Name == "" && curve.isEmpty()
		isSharedFormula := !slices.ContainsFunc(all, func(chart Chart) bool { return !chart.hasFormula(curve) })
		switch {
		case c.hasFormula(curve):
			continue
		case isAnnotation, isSharedFormula:
		case other.isHeadedBy(curve):
			curve.Name = joinNames(curve.Name, metric)
		case protocolOf(other.Heading) >= 0: // the start of a name selects its colour
			curve.Name = joinNames(other.Heading, curve.Name, metric)
		default:
			curve.Name = joinNames(curve.Name, other.Heading, metric)
		}
		if hasSeries {
			curve.Series += firstSeries
		}
		curve.Categories = slices.Clone(other.X.Names)
		c.Curves = append(c.Curves, curve)
	}
}

// merge extends an axis so that it also suits the curves of another axis.
func (a *Axis) merge(other Axis) {
	if a.Min != other.Min || a.Max != other.Max {
		a.Min, a.Max = 0, 0
	}
	a.Log = a.Log || other.Log
	a.Cover, a.Ticks = union(a.Cover, other.Cover), union(a.Ticks, other.Ticks)
}

func union[T comparable](some, others []T) []T {
	for _, other := range others {
		some = names.AppendNew(some, other)
	}
	return some
}

// joinNames joins the names that are not empty.
func joinNames(all ...string) string {
	return strings.Join(slices.DeleteFunc(all, func(name string) bool { return name == "" }), ", ")
}
