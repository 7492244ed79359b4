package plots

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"quorumlab/internal/text/names"
)

// footnotes returns the notes below a figure's caption: those on data that the layout omits or moves,
// followed by the author's.
func footnotes(panels []*panel, ofFigure []string) (notes []string) {
	var all omissions
	var peaks, written []string
	for _, c := range panels {
		own := c.omissions()
		if peak := c.peakNote(panels); peak != "" {
			peaks = append(peaks, peak)
			if c.hidesOnlyPeaks() {
				own.outside, own.isAnyCut = 0, false
			}
		}
		all.add(own)
		for _, curve := range c.Curves {
			written = append(written, curve.Notes...)
		}
		written = append(written, c.Notes...)
	}
	for _, note := range slices.Concat(all.notes(), peaks, written, ofFigure) {
		notes = names.AppendNew(notes, note)
	}
	return notes
}

// omissions describes the data that a figure does not draw in its true position.
type omissions struct {
	outside           int  // points outside the axis ranges
	isAnyCut          bool // whether a line, band, bar or label is partly or completely outside them
	zeros             int  // points at the bottom edge of a logarithmic axis
	dots, sampledDots int  // markers of scatter plots within the ranges, and those among them that are drawn
}

func (o *omissions) add(other omissions) {
	o.outside += other.outside
	o.isAnyCut = o.isAnyCut || other.isAnyCut
	o.zeros += other.zeros
	o.dots += other.dots
	o.sampledDots += other.sampledDots
}

func (o omissions) notes() (notes []string) {
	switch {
	case o.outside > 0:
		notes = append(notes, fmt.Sprintf("%s outside the axis range %s not shown.", counted(o.outside, "point", "points"), isOrAre(o.outside)))
	case o.isAnyCut:
		notes = append(notes, "Data outside the axis range is not shown.")
	}
	if o.zeros > 0 {
		notes = append(notes, "Values of zero are drawn at the bottom edge.")
	}
	if o.sampledDots < o.dots {
		const format = "Showing %s of %s points: the lowest and highest in each short interval, plus a sample of the rest."
		notes = append(notes, fmt.Sprintf(format, thousands(o.sampledDots), thousands(o.dots)))
	}
	return notes
}

func (c *panel) omissions() (o omissions) {
	if c.hasBars() {
		return omissions{isAnyCut: c.cutsBars()}
	}
	for _, d := range c.drawings {
		o.add(d.omissions)
	}
	o.isAnyCut = o.isAnyCut || c.hidesAnnotation()
	return o
}

// hidesAnnotation reports whether the axis ranges hide a label, a fault, a leader change or part of a layer.
func (c *panel) hidesAnnotation() bool {
	positions := c.layerCorners()
	for _, curve := range c.Curves {
		for _, l := range curve.Labels {
			positions = append(positions, Point{l.X, c.y.height(l.Y)})
		}
	}
	for _, at := range c.LeaderChanges {
		positions = append(positions, Point{c.X.shown(max(at, 0).Seconds()), c.y.low})
	}
	isOutside := func(p Point) bool { return c.x.cuts(p.X) || c.y.cuts(p.Y) }
	return slices.ContainsFunc(positions, isOutside) || len(visibleBands(c.Faults, c.inValues(c.plot))) < len(c.Faults)
}

func (c *panel) hidesOnlyPeaks() bool {
	isHidden := func(p Point) bool { return c.x.cuts(p.X) || c.y.isBelow(c.y.height(p.Y)) }
	return !slices.ContainsFunc(c.Curves, func(curve Curve) bool { return slices.ContainsFunc(curve.Points, isHidden) })
}

// cutsBars reports whether the axis limits hide a row, or cut any bar or error bar.
func (c *panel) cutsBars() bool {
	for _, curve := range c.Curves {
		if slices.ContainsFunc(curve.Points, func(p Point) bool { return !c.showsRow(p.X) }) {
			return true
		}
	}
	for _, g := range c.groups {
		for _, b := range g.bars {
			isCut := c.y.limits(0) || c.y.limits(b.total) || c.y.limits(b.low) || c.y.limits(b.high)
			if isCut && !math.IsNaN(b.total) {
				return true
			}
		}
	}
	return false
}

// quantityAndUnit matches the start of an axis label such as "throughput (operations/s), mean of all runs".
var quantityAndUnit = regexp.MustCompile(`^([^(]*)(?:\(([^)]*)\))?`)

// peakNote returns the footnote for a chart whose peaks are cut, or "" if there are no such peaks. All the
// panels with the same y axis label have the same note.
func (c *panel) peakNote(all []*panel) string {
	peak := c.cutPeak()
	if math.IsInf(peak, -1) {
		return ""
	}
	for _, other := range all {
		if other.Y.Label == c.Y.Label {
			peak = max(peak, other.cutPeak())
		}
	}
	match := quantityAndUnit.FindStringSubmatch(c.Y.Label)
	subject := cmp.Or(strings.TrimSpace(match[1]), "a curve")
	first, size := utf8.DecodeRuneInString(subject)
	amount := strings.TrimSpace(roundedText(peak) + " " + match[2])
	return fmt.Sprintf("%c%s peaks above the plot, at %s.", unicode.ToUpper(first), subject[size:], amount)
}

// cutPeak returns the highest value that [Chart.CutPeaks] hides, or negative infinity if there is none.
func (c *panel) cutPeak() float64 {
	peak := math.Inf(-1)
	if !c.CutPeaks || c.hasBars() {
		return peak
	}
	for _, curve := range c.Curves {
		for _, p := range curve.Points {
			if isFinite(p.Y) && c.y.isAbove(p.Y) && !c.x.cuts(p.X) {
				peak = max(peak, p.Y)
			}
		}
	}
	return peak
}
