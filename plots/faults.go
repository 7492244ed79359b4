package plots

import (
	"cmp"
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
		return c.X(clipped(p.X, t.Seconds()))
	}
	left = at(b.Start)
	right = max(at(b.End), left+instantWidth)
	return left, right
}

// visibleBands returns the bands that are at least partly within the range of the x axis.
func visibleBands(bands []Band, p *plot.Plot) []Band {
	return slices.DeleteFunc(slices.Clone(bands), func(b Band) bool { return !isVisible(p.X, b.Start.Seconds(), b.End.Seconds()) })
}

// faultShades is a plotter that shades faults. The bands are pale and outlined so that
// they cannot be mistaken for confidence intervals in greyscale.
type faultShades []Band

func (s faultShades) Plot(c draw.Canvas, p *plot.Plot) {
	for _, band := range visibleBands(s, p) {
		left, right := edges(band, &c, p)
		if band.Broken { // a failed expectation is a line along the top
			fillRectangle(&c, vermillion, left, c.Max.Y-lineWidth, right, c.Max.Y)
			continue
		}
		part := area(c, left, c.Min.Y, right, c.Max.Y)
		s.Thumbnail(&part)
	}
}

func (faultShades) Thumbnail(c *draw.Canvas) {
	fillRectangle(c, faded(laneGrey, 60), c.Min.X, c.Min.Y, c.Max.X, c.Max.Y)
	for _, x := range []vg.Length{c.Min.X, c.Max.X} {
		c.StrokeLine2(draw.LineStyle{Color: laneGrey, Width: 1.2}, x, c.Min.Y, x, c.Max.Y)
	}
}

// leaderChanges is a plotter that draws a vertical line at each leader change.
type leaderChanges []time.Duration

func (l leaderChanges) Plot(c draw.Canvas, p *plot.Plot) {
	for _, at := range l {
		if at := max(at, 0).Seconds(); isVisible(p.X, at, at) {
			x := c.X(p.X.Norm(at))
			c.StrokeLine2(leaderLine, x, c.Min.Y, x, c.Max.Y)
		}
	}
}

func (leaderChanges) Thumbnail(c *draw.Canvas) {
	x := c.Center().X
	c.StrokeLine2(leaderLine, x, c.Min.Y, x, c.Max.Y)
}

// The maximum number of rows of fault labels above a panel, if the charts are stacked or side by side.
const maxLanes, maxSlideLanes = 6, 3

// extent is a horizontal interval on a canvas.
type extent struct{ left, right vg.Length }

// bar is the layout of one fault and its label in the rows (lanes) above a panel.
type bar struct {
	extent
	lane     int
	label    string // empty if the bar shares an earlier bar's label
	text     extent // position of the label
	isBroken bool   // see Band.Broken
}

// newBar centres a fault's label on its bar, as far as the edges of the panel allow. A label next to
// its bar would appear to name whatever happens at that later or earlier time.
func newBar(fault Band, c *draw.Canvas, p *plot.Plot) bar {
	b := bar{label: shorten(clean(fault.Label), laneText, c.Size().X-2*padding), isBroken: fault.Broken}
	b.left, b.right = edges(fault, c, p)
	width := laneText.Width(b.label)
	b.text.left = max(c.Min.X, min((b.left+b.right-width)/2, c.Max.X-width))
	b.text.right = min(b.text.left+width, c.Max.X)
	return b
}

func (b bar) isUnlabelled() bool { return b.label == "" }

// withLabel returns the extent of the bar and its label together.
func (b bar) withLabel() extent {
	return extent{min(b.left, b.text.left), max(b.right, b.text.right)}
}

func (e extent) isNear(other extent) bool {
	return e.left < other.right+laneGap && other.left < e.right+laneGap
}

// groupByName returns the faults' bars in groups that have one name and do not overlap. A group
// repeats its label wherever there is space.
func groupByName(faults []Band, c *draw.Canvas, p *plot.Plot) (bars [][]bar) {
	type group struct {
		name     string
		end      vg.Length
		lastText extent
	}
	var groups []group
	faults = visibleBands(faults, p)
	slices.SortStableFunc(faults, func(a, b Band) int { return cmp.Compare(a.Start, b.Start) })
	for _, fault := range faults {
		b := newBar(fault, c, p)
		i := slices.IndexFunc(groups, func(g group) bool { return g.name == fault.Label && g.end <= b.left })
		if i < 0 {
			groups = append(groups, group{fault.Label, b.right, b.text})
			bars = append(bars, []bar{b})
			continue
		}
		groups[i].end = b.right
		if b.withLabel().isNear(groups[i].lastText) {
			b.label = ""
		} else {
			groups[i].lastText = b.text
		}
		bars[i] = append(bars[i], b)
	}
	return bars
}

// areApart reports whether two sets of bars would fit in one lane even if all of them had labels. An
// unlabelled bar is then closer to the label of its own set than to any other label.
func areApart(some, others []bar) bool {
	for _, a := range some {
		for _, b := range others {
			if a.withLabel().isNear(b.withLabel()) {
				return false
			}
		}
	}
	return true
}

// areDistinct is like areApart, but reserves a lane for any set that contains an unlabelled bar, so
// that the lane identifies the bar.
func areDistinct(some, others []bar) bool {
	hasUnlabelled := slices.ContainsFunc(some, bar.isUnlabelled) || slices.ContainsFunc(others, bar.isUnlabelled)
	return !hasUnlabelled && areApart(some, others)
}

// arrange assigns faults to at most laneLimit lanes, keeping the repetitions of a fault in one lane.
// It returns the bars, the number of lanes used, and the number of faults that did not fit.
func arrange(faults []Band, c *draw.Canvas, p *plot.Plot, laneLimit int) (bars []bar, lanes, unlabelled int) {
	groups := groupByName(faults, c, p)
	bars, lanes, unlabelled = fillLanes(groups, laneLimit, areDistinct)
	if unlabelled > 0 { // a shared lane is better than an omitted fault
		return fillLanes(groups, laneLimit, areApart)
	}
	return bars, lanes, 0
}

// fillLanes places each group in the first lane that is empty or that it can share.
func fillLanes(groups [][]bar, laneLimit int, canShare func(some, others []bar) bool) (bars []bar, lanes, unlabelled int) {
	byLane := make([][]bar, laneLimit)
	for _, group := range groups {
		lane := slices.IndexFunc(byLane, func(placed []bar) bool { return placed == nil || canShare(placed, group) })
		if lane < 0 {
			unlabelled += len(group)
			continue
		}
		for _, b := range group {
			b.lane = lane
			byLane[lane] = append(byLane[lane], b)
		}
		lanes = max(lanes, lane+1)
	}
	bars = slices.Concat(byLane...)
	slices.SortStableFunc(bars, func(a, b bar) int { return cmp.Compare(a.left, b.left) })
	return bars, lanes, unlabelled
}

// arrangeOrCount is like arrange, but if some faults do not fit, the last lane counts them, because
// readers would otherwise attribute their effect to the labelled faults.
func arrangeOrCount(faults []Band, c *draw.Canvas, p *plot.Plot, limit int) (bars []bar, lanes int) {
	bars, lanes, unlabelled := arrange(faults, c, p, limit)
	if unlabelled == 0 {
		return bars, lanes
	}
	bars, lanes, unlabelled = arrange(faults, c, p, limit-1)
	edge := extent{c.Min.X, c.Min.X}
	return append(bars, bar{extent: edge, lane: lanes, text: edge, label: "and " + counted(unlabelled, "more fault", "more faults")}), lanes + 1
}

// lanesBlock lays out the fault bars and their labels. The labels go inside the bars if all of them
// fit, and above thin bars otherwise.
func lanesBlock(bars []bar, lanes int) block {
	isTooShort := func(b bar) bool { return laneText.Width(b.label)+2*padding > b.right-b.left }
	areThin := slices.ContainsFunc(bars, isTooShort)
	pitch, thickness := laneHeight, laneHeight-2
	if areThin {
		pitch, thickness = laneHeight+thinBarHeight, thinBarHeight
	}
	return block{vg.Length(lanes) * pitch, func(c draw.Canvas) {
		bottom := func(b bar) vg.Length { return c.Max.Y - vg.Length(b.lane+1)*pitch }
		for _, b := range bars {
			colour := laneGrey
			if b.isBroken {
				colour = laneRed
			}
			fillRectangle(&c, colour, b.left, bottom(b)+1, b.right, bottom(b)+1+thickness)
		}
		for _, b := range bars {
			at := vg.Point{X: b.left + padding, Y: bottom(b) + padding}
			if areThin {
				at = vg.Point{X: b.text.left, Y: at.Y + thinBarHeight}
			}
			write(c, laneText, at, b.label)
		}
	}}
}
