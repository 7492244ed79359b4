package plots

import (
	"cmp"
	"math"
	"slices"
	"time"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
)

// edges returns the edges of a band on a canvas that covers the plot's time axis.
func edges(b Band, c *draw.Canvas, p *plot.Plot) (left, right vg.Length) {
	at := func(t time.Duration) vg.Length {
		return c.X(min(max(p.X.Norm(t.Seconds()), 0), 1))
	}
	left = at(b.Start)
	right = max(at(b.End), left+instantWidth)
	return left, right
}

// shade draws faults as translucent bands over the whole height of a panel, and broken expectations as lines
// along its top.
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

// slideShade draws faults on a slide. They are pale and have edges, so that in grey they don't look like an interval.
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

// leaderChanges draws a line at each change of leader.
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

// maxLanes limits the room for faults above a panel.
const maxLanes = 6

// minLabelScale is how far a label may shrink to fit into its bar.
const minLabelScale = 0.8

// bar is a labelled fault in the lanes above a panel.
type bar struct {
	lane        int
	left, right vg.Length // of the fault itself
	label       string    // empty if it shares the label of the previous bar
	text        vg.Length // where the label starts
	scale       vg.Length // of its font
	isCovered   bool      // by the label of a previous bar
	isBroken    bool      // see Band.Broken
}

// arrange puts faults into a limited number of lanes so that no labels collide. Successive faults with
// the same name share a lane, and a label if there is no room for each. It also returns the number
// of lanes and the number of faults without a place.
func arrange(faults []Band, c *draw.Canvas, p *plot.Plot, laneLimit int) (bars []bar, lanes, unlabelled int) {
	return arrangeWithMinScale(minLabelScale, faults, c, p, laneLimit)
}

// arrangeWithMinScale is arrange with a limit on how far labels shrink.
func arrangeWithMinScale(minScale vg.Length, faults []Band, c *draw.Canvas, p *plot.Plot, laneLimit int) (bars []bar, lanes, unlabelled int) {
	type lane struct {
		label           string
		barEnd, textEnd vg.Length
	}
	var open []lane
	faults = slices.Clone(faults)
	slices.SortStableFunc(faults, func(a, b Band) int { return cmp.Compare(a.Start, b.Start) })
	for _, fault := range faults {
		left, right := edges(fault, c, p)
		widest := max((right-left-2*padding)/minScale, c.Max.X-right-2*padding, left-c.Min.X-2*padding)
		label := shorten(clean(fault.Label), laneText, widest)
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
		} else {
			placed.isCovered = left < open[i].textEnd
		}
		open[i].label, open[i].barEnd = label, right
		bars = append(bars, placed)
	}
	return bars, len(open), unlabelled
}

// labelStart puts a label into its bar, or else beside it.
func labelStart(left, right, width vg.Length, c *draw.Canvas) vg.Length {
	switch {
	case width <= right-left-2*padding:
		return left + padding
	case width <= c.Max.X-right-2*padding:
		return right + padding
	}
	return max(left-padding-width, c.Min.X)
}

// drawLanes draws bars on a canvas with the height of their lanes. A bar below the label of an earlier one with
// the same name is only a thin strip, so that the label stays readable.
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
