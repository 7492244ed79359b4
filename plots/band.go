package plots

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// edges returns the left and right coordinates of band b on a canvas that spans the plot's time
// axis.
func edges(b Band, c *draw.Canvas, p *plot.Plot) (left, right vg.Length) {
	at := func(t time.Duration) vg.Length {
		return c.X(min(max(p.X.Norm(t.Seconds()), 0), 1))
	}
	left = at(b.Start)
	right = max(at(b.End), left+instantWidth)
	return left, right
}

// shade is a plotter that draws each fault as a translucent band over the full height of a panel. A
// failed expectation is drawn as a line along the top instead.
type shade []Band

func (s shade) Plot(c draw.Canvas, p *plot.Plot) {
	for _, band := range s {
		left, right := edges(band, &c, p)
		if band.Broken {
			fillRectangle(&c, vermillion, left, c.Max.Y-lineWidth, right, c.Max.Y)
		} else {
			fillRectangle(&c, bandGrey, left, c.Min.Y, right, c.Max.Y)
		}
	}
}

func (shade) Thumbnail(c *draw.Canvas) {
	fillRectangle(c, bandGrey, c.Min.X, c.Min.Y, c.Max.X, c.Max.Y)
}

// slideShade is a plotter that draws faults on a slide. The bands are pale and outlined so that
// they cannot be mistaken for confidence intervals in greyscale.
type slideShade []Band

func (s slideShade) Plot(c draw.Canvas, p *plot.Plot) {
	for _, band := range s {
		if band.Broken {
			shade{band}.Plot(c, p)
			continue
		}
		left, right := edges(band, &c, p)
		part := area(c, left, c.Min.Y, right, c.Max.Y)
		s.Thumbnail(&part)
	}
}

func (slideShade) Thumbnail(c *draw.Canvas) {
	fillRectangle(c, faded(laneGrey, 60), c.Min.X, c.Min.Y, c.Max.X, c.Max.Y)
	for _, x := range []vg.Length{c.Min.X, c.Max.X} {
		c.StrokeLine2(draw.LineStyle{Color: laneGrey, Width: 1.2}, x, c.Min.Y, x, c.Max.Y)
	}
}

// leaderChanges is a plotter that draws a vertical line at each leader change.
type leaderChanges []time.Duration

func (l leaderChanges) Plot(c draw.Canvas, p *plot.Plot) {
	for _, at := range l {
		x := c.X(p.X.Norm(max(at, 0).Seconds()))
		c.StrokeLine2(leaderLine, x, c.Min.Y, x, c.Max.Y)
	}
}

func (leaderChanges) Thumbnail(c *draw.Canvas) {
	x := c.Center().X
	c.StrokeLine2(leaderLine, x, c.Min.Y, x, c.Max.Y)
}

// maxLanes is the maximum number of rows of fault labels above a panel.
const maxLanes = 6

// minLabelScale is the smallest scale to which a fault label may be shrunk to fit inside its bar.
const minLabelScale = 0.8

// bar is the layout of one fault and its label in the rows (lanes) above a panel.
type bar struct {
	lane        int
	left, right vg.Length // extent of the fault, excluding the label
	label       string    // empty if the bar shares the previous bar's label
	text        vg.Length // left edge of the label
	scale       vg.Length // scale factor for the label's font
	isCovered   bool      // whether a label crosses this bar's edge
	isBroken    bool      // see Band.Broken
}

// arrange assigns faults to at most laneLimit lanes so that their labels do not overlap.
// Consecutive faults with the same name share a lane, and also share a label if there is not enough
// space to repeat it. arrange returns the bars, the number of lanes used, and the number of faults
// that did not fit.
func arrange(faults []Band, c *draw.Canvas, p *plot.Plot, laneLimit int) (bars []bar, lanes, unlabelled int) {
	return arrangeWithMinScale(minLabelScale, faults, c, p, laneLimit)
}

// arrangeOnSlide is like arrange, but never scales a label. If some faults do not fit, the last lane
// counts them, because readers would otherwise attribute their effect to the labelled faults.
func arrangeOnSlide(faults []Band, c *draw.Canvas, p *plot.Plot) (bars []bar, lanes int) {
	bars, lanes, unlabelled := arrangeWithMinScale(1, faults, c, p, slideLanes)
	if unlabelled == 0 {
		return bars, lanes
	}
	bars, lanes, unlabelled = arrangeWithMinScale(1, faults, c, p, slideLanes-1)
	label := fmt.Sprintf("and %d more faults", unlabelled)
	return append(bars, bar{lane: lanes, left: c.Min.X, right: c.Min.X, text: c.Min.X, label: label, scale: 1}), lanes + 1
}

// arrangeWithMinScale is like arrange, but lets the caller specify how far a fault's label may be
// scaled down to fit inside its bar.
func arrangeWithMinScale(
	minScale vg.Length, faults []Band, c *draw.Canvas, p *plot.Plot, laneLimit int,
) (bars []bar, lanes, unlabelled int) {
	type lane struct {
		label           string
		barEnd, textEnd vg.Length
	}
	var open []lane
	faults = slices.Clone(faults)
	slices.SortStableFunc(faults, func(a, b Band) int { return cmp.Compare(a.Start, b.Start) })
	for _, fault := range faults {
		left, right := edges(fault, c, p)
		label := shorten(clean(fault.Label), laneText, c.Max.X-c.Min.X-2*padding)
		width := laneText.Width(label)
		scale := vg.Length(1)
		if available := right - left - 2*padding; available < width && available >= minScale*width {
			scale, width = available/width, available
		}
		text := labelStart(left, right, width, c)
		start := min(left, text-padding)

		fits := func(l lane) bool { return start >= max(l.barEnd, l.textEnd)+laneGap }
		shares := func(l lane) bool { return l.label == label && left >= l.barEnd }
		i := slices.IndexFunc(open, func(l lane) bool { return fits(l) || shares(l) })
		if i < 0 {
			if len(open) == laneLimit {
				unlabelled++
				continue
			}
			i = len(open)
			open = append(open, lane{barEnd: vg.Length(math.Inf(-1)), textEnd: vg.Length(math.Inf(-1))})
		}
		placed := bar{lane: i, left: left, right: right, scale: scale, isBroken: fault.Broken}
		if fits(open[i]) {
			placed.label, placed.text = label, text
			open[i].textEnd = text + width
			overlaps, isInside := text < right && left < text+width, left <= text && text+width <= right
			placed.isCovered = overlaps && !isInside
		} else {
			placed.isCovered = left < open[i].textEnd
		}
		open[i].label, open[i].barEnd = label, right
		bars = append(bars, placed)
	}
	return bars, len(open), unlabelled
}

// labelStart returns the left edge of a label. The label goes inside its bar if it fits, or else
// next to the bar. As a last resort it overlaps the bar, so that the amount is not cut off.
func labelStart(left, right, width vg.Length, c *draw.Canvas) vg.Length {
	switch {
	case width <= right-left-2*padding:
		return left + padding
	case width <= c.Max.X-right-2*padding:
		return right + padding
	case width <= left-c.Min.X-2*padding:
		return left - padding - width
	}
	return min(left+padding, c.Max.X-padding-width)
}

// drawLanes draws the fault bars and their labels, starting at the top of the canvas. A bar that
// is partly covered by a label is drawn as a thin strip to keep the label readable.
func drawLanes(c draw.Canvas, bars []bar) {
	bottom := func(b bar) vg.Length { return c.Max.Y - vg.Length(b.lane+1)*laneHeight }
	for _, b := range bars {
		colour := laneGrey
		if b.isBroken {
			colour = laneRed
		}
		if b.isCovered {
			fillRectangle(&c, colour, b.left, bottom(b)-0.5, b.right, bottom(b)+1.5)
		} else {
			fillRectangle(&c, colour, b.left, bottom(b)+1, b.right, bottom(b)+laneHeight-1)
		}
	}
	for _, b := range bars {
		style := laneText
		style.Font.Size *= b.scale
		write(c, style, vg.Point{X: b.text, Y: bottom(b) + padding}, b.label)
	}
}
