package study

import (
	"slices"

	"quorumlab/internal/text/names"
)

// This file attaches warnings to the curves whose data they concern, so that a warning disappears from an
// edited figure together with those curves.

// dataPoint identifies the runs of one protocol at one position.
type dataPoint struct{ position, protocol int }

// inRuns returns the data points that have a matching run.
func (t *Table) inRuns(matches func(*outcome) bool) []dataPoint {
	return t.dataPoints(func(d dataPoint) bool {
		return slices.ContainsFunc(t.unpairedOutcomes(d.position, d.protocol), matches)
	})
}

// inPositions returns the data points of the matching positions.
func (t *Table) inPositions(matches func(position) bool) []dataPoint {
	return t.dataPoints(func(d dataPoint) bool { return matches(t.plan.positions[d.position]) })
}

// inProtocol returns the data points of one protocol.
func (t *Table) inProtocol(protocol int) []dataPoint {
	return t.dataPoints(func(d dataPoint) bool { return d.protocol == protocol })
}

// inEstimates returns the data points that have a matching estimate.
func (t *Table) inEstimates(matches func(Measure, Estimate) bool) (all []dataPoint) {
	for _, row := range t.Rows {
		for protocol, e := range row.Estimates {
			if matches(row.Measure, e) {
				all = append(all, dataPoint{t.positionOf(row), protocol})
			}
		}
	}
	return all
}

func (t *Table) dataPoints(matches func(dataPoint) bool) (all []dataPoint) {
	for position := range t.plan.positions {
		for protocol := range t.Protocols {
			if d := (dataPoint{position, protocol}); matches(d) {
				all = append(all, d)
			}
		}
	}
	return all
}

// curveIndex returns the index of a data point in the lists of a timeline.
func (t *Table) curveIndex(d dataPoint) int { return d.position*len(t.Protocols) + d.protocol }

// warn adds the brief form of each warning to the curves that it affects.
func (s *Slide) warn(warnings ...warning) {
	for _, w := range warnings {
		switch {
		case w.brief == "":
		case w.affects == nil:
			s.Warnings = append(s.Warnings, w.brief)
		default:
			s.warnAboutData(w.brief, w.affects)
		}
	}
}

// warnAboutData attaches a warning to each curve that shows any of the data points.
func (s *Slide) warnAboutData(text string, affected []dataPoint) {
	s.warnAboutCurves(text, func(c Curve) bool {
		return slices.ContainsFunc(c.sources, func(d dataPoint) bool { return slices.Contains(affected, d) })
	})
}

// warnAboutPoints attaches a warning to each curve that has a point to which it applies.
func (s *Slide) warnAboutPoints(text string, applies func(Point) bool) {
	s.warnAboutCurves(text, func(c Curve) bool { return slices.ContainsFunc(c.Points, applies) })
}

// warnAboutCurves attaches a warning to each curve to which it applies.
func (s *Slide) warnAboutCurves(text string, applies func(Curve) bool) {
	for _, p := range s.Panels {
		for i, c := range p.Curves {
			if applies(c) {
				p.Curves[i].Warnings = names.AppendNew(slices.Clip(c.Warnings), text)
			}
		}
	}
}
