package plots

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/text"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"

	"quorumlab/internal/text/digits"
)

// stack is a stacked bar chart. The bars are horizontal so that each has space for its name, and so
// that time reads from left to right.
type stack struct {
	heading     string
	x           string // label of the groups
	y           Axis   // value axis, whose range applies only if it comes from Figure.SetRange
	sharedScale float64
	groups      []barGroup
}

// barGroup contains the bars of all curves at one X value.
type barGroup struct {
	name string
	bars []stackedBar
}

type stackedBar struct {
	name                string
	total, low, high    float64 // NaN if not available
	atLeast, overloaded bool
	segments            []segment
	curve               int  // index into the chart's curves
	look                look // used only on slides
}

type segment struct {
	name  string
	fill  fill
	value float64
}

func (c Chart) isStacked() bool {
	return slices.ContainsFunc(c.Curves, func(curve Curve) bool { return len(curve.Parts) > 0 })
}

// stack converts the chart to stacked bars, grouped in ascending order of X.
func (c Chart) stack() stack {
	s := stack{heading: c.Heading, x: c.X.Label, y: c.Y.clone(), sharedScale: c.Y.Max}
	xs, _ := c.values()
	slices.Sort(xs)
	for _, x := range slices.Compact(xs) {
		group := barGroup{name: c.X.name(x)}
		for i, curve := range c.Curves {
			if slices.ContainsFunc(curve.Points, func(p Point) bool { return p.X == x }) {
				bar := curve.barAt(x)
				bar.curve = i
				group.bars = append(group.bars, bar)
			}
		}
		s.groups = append(s.groups, group)
	}
	return s
}

func (c Curve) barAt(x float64) stackedBar {
	b := stackedBar{
		name: clean(c.Name), total: c.valueAt(x), low: math.NaN(), high: math.NaN(),
		atLeast: slices.Contains(c.AtLeast, x), overloaded: slices.Contains(c.Overloaded, x),
	}
	if i := slices.IndexFunc(c.Band, func(r Range) bool { return r.X == x }); i >= 0 {
		b.low, b.high = c.Band[i].Low, c.Band[i].High
	}
	for _, part := range c.Parts {
		if value := part.valueAt(x); value > 0 && b.total > 0 {
			b.segments = append(b.segments, segment{clean(part.Name), fillOf(part.Series), value})
		}
	}
	return b
}

// valueAt returns the curve's Y value at x, or NaN if that value is missing or infinite.
func (c Curve) valueAt(x float64) float64 {
	i := slices.IndexFunc(c.Points, func(p Point) bool { return p.X == x })
	if i < 0 || math.IsInf(c.Points[i].Y, 0) {
		return math.NaN()
	}
	return c.Points[i].Y
}

// extent returns the largest value that the group's axis must cover. Error bars count only up to
// twice the length of their bar, so that one wide interval does not shrink all the bars.
func (g barGroup) extent() (extent float64) {
	for _, b := range g.bars {
		if b.total > 0 {
			extent = max(extent, b.total)
		}
		if b.high > b.total {
			extent = max(extent, min(b.high, 2*b.total))
		}
	}
	return extent
}

// section is a sequence of consecutive bar groups that share an axis.
type section struct {
	groups []barGroup
	extent float64
}

// maxScaleRatio is the maximum ratio between the lengths of bar groups that share an axis. Beyond
// this ratio, the segments of the shorter bars are unreadable.
const maxScaleRatio = 30

// sections splits the bar groups into sections with separate axes wherever their magnitudes differ
// greatly. We cannot use a logarithmic axis instead, because stacked segments add up only on a
// linear scale.
func (s stack) sections() (all []section) {
	if s.y.clips() {
		return []section{{s.groups, s.y.Max}}
	}
	var minExtent float64 // smallest non-zero extent in the current section
	for _, g := range s.groups {
		extent, last := g.extent(), len(all)-1
		hasParts := slices.ContainsFunc(g.bars, func(b stackedBar) bool { return len(b.segments) > 0 })
		// A short bar without segments has no detail to lose, so it needs no separate axis.
		if !hasParts && last >= 0 && extent < all[last].extent {
			extent = 0
		}
		outOfScale := last >= 0 && extent > 0 && max(all[last].extent, extent) > maxScaleRatio*min(minExtent, extent)
		if last < 0 || outOfScale {
			all = append(all, section{})
			last++
			minExtent = math.Inf(1)
		}
		all[last].groups = append(all[last].groups, g)
		all[last].extent = max(all[last].extent, extent)
		if extent > 0 {
			minExtent = min(minExtent, extent)
		}
	}
	if len(all) == 1 && s.sharedScale <= maxScaleRatio*minExtent { // use the same scale as the neighbouring charts
		all[0].extent = max(all[0].extent, s.sharedScale)
	}
	return all
}

// stackLayout contains the dimensions shared by all stacked bar charts in a figure.
type stackLayout struct {
	resizing      resizing
	columns       int
	pitch         vg.Length // vertical distance between adjacent bars
	text          text.Style
	groups        vg.Length // column width for group names
	names         vg.Length // column width for bar names
	maxGroupWidth vg.Length // group names wider than this are wrapped
	columnWidth   vg.Length
}

// Dimensions of stacked bar charts.
const (
	barsHeight      = 3.4 * vg.Inch // target for the total height of a figure's bars
	defaultMaxPitch = 36 * point
	minStackPitch   = 20 * point // thinner bars have no space for segment labels
	totalLabelWidth = 44 * point // space to the right of the axis for a bar's total
	columnGap       = 10 * point

	compactNameShare = 0.38 // maximum fraction of a narrow page for the names of bars
)

func (r resizing) layOutStacks(stacks []stack, width, maxPitch vg.Length) stackLayout {
	l := stackLayout{resizing: r, columns: 1, text: r.text(tickText), maxGroupWidth: width / 5}
	if r.isCompact {
		l.maxGroupWidth = width / 4
	}
	// Wrap group names more tightly, since fitting two charts per row may avoid an extra page.
	if len(stacks) > 1 && maxPitch == minStackPitch {
		l.maxGroupWidth = width / 8
	}
	l.measureNames(stacks, width)
	if len(stacks) > 1 && l.groups+l.names+totalLabelWidth < width/4 {
		l.columns = 2
	}
	bars := 0.0
	for row := range slices.Chunk(stacks, l.columns) {
		for _, g := range row[0].groups {
			bars += float64(len(g.bars)) + 0.4
		}
	}
	l.pitch = min(max(barsHeight/vg.Length(bars), minStackPitch), cmp.Or(maxPitch, defaultMaxPitch))
	if r.isActive() {
		l.pitch = min(max(r.stretch*l.pitch, minStackPitch), 1.5*defaultMaxPitch)
	}
	if l.pitch == minStackPitch {
		l.text = gridText
		l.measureNames(stacks, width)
	}
	l.columnWidth = width / vg.Length(l.columns)
	return l
}

func (l *stackLayout) measureNames(stacks []stack, width vg.Length) {
	l.groups, l.names = 0, 0
	maxNameWidth := width / 4
	if l.resizing.isCompact {
		maxNameWidth = compactNameShare * width
	}
	for _, s := range stacks {
		for _, g := range s.groups {
			l.groups = max(l.groups, min(l.text.Width(g.name), l.maxGroupWidth))
			for _, b := range g.bars {
				l.names = max(l.names, min(l.text.Width(b.name), maxNameWidth))
			}
		}
	}
}

// stackBlocks lays out the component legend, followed by the rows of stacked bar charts.
func (f *Figure) stackBlocks(width vg.Length) []block {
	if len(f.stacks) == 0 {
		return nil
	}
	l := f.resizing.layOutStacks(f.stacks, width, f.maxPitch)
	blocks := []block{f.resizing.legendBlock(legendText, f.parts, width)}
	for row := range slices.Chunk(f.stacks, l.columns) {
		var columns [][]block
		var height vg.Length
		for _, s := range row {
			columns = append(columns, l.blocks(s))
			height = max(height, heightOf(columns[len(columns)-1]))
		}
		blocks = append(blocks, space(panelGap), block{height, func(c draw.Canvas) {
			for i, column := range columns {
				left := c.Min.X + vg.Length(i)*l.columnWidth
				drawStack(c, column, left, left+l.columnWidth)
			}
		}})
	}
	return append(blocks, space(panelGap))
}

// indent returns the width of the name columns to the left of the bars.
func (l stackLayout) indent() vg.Length {
	if l.groups == 0 {
		return l.names + 2*padding
	}
	return l.groups + columnGap + l.names + 2*padding
}

// blocks lays out one stacked bar chart from top to bottom.
func (l stackLayout) blocks(s stack) []block {
	width := l.columnWidth - panelGap
	blocks := []block{textBlock(s.heading, l.resizing.text(headingText), width), textBlock(s.x, l.text, width)}
	sections := s.sections()
	for i, section := range sections {
		if i > 0 {
			notice := textBlock("on a different scale:", l.text, width-l.indent())
			drawNotice := func(c draw.Canvas) { notice.draw(draw.Crop(c, l.indent(), 0, 0, 0)) }
			blocks = append(blocks, space(padding), block{notice.height, drawNotice})
		}
		p := newPlot("", "")
		p.HideY()
		p.Y.Min, p.Y.Max = 0, 1
		p.X.Min, p.X.Max = 0, section.extent
		if s.y.clips() {
			p.X.Min = s.y.Min
		} else if section.extent == 0 {
			p.X.Max = 1
		}
		p.X.Label.TextStyle.Font, p.X.Tick.Label.Font = l.text.Font, l.text.Font
		length := l.columnWidth - l.indent() - totalLabelWidth
		p.X.Tick.Marker = plot.ConstantTicks(densestTicks(p.X, length))
		spaceLabels(&p.X, length, p.X.Tick.Label.Width)
		if i == len(sections)-1 {
			p.X.Label.Text = wrapLabel(s.y.Label, p.X.Label.TextStyle, length-padding)
		}
		height := tickHeight
		if label := p.X.Label; label.Text != "" {
			height += label.TextStyle.Height(label.Text) + label.Padding
		}
		for _, g := range section.groups {
			height += l.heightOf(g)
		}
		blocks = append(blocks, block{height, func(c draw.Canvas) {
			own := *p // copy the plot, because this function may run more than once
			drawBars := func(data draw.Canvas, p *plot.Plot) { l.drawGroups(data, p, s.y, c.Min.X, section.groups) }
			layer(&own, verticalGrid(), plotterFunc(drawBars))
			own.Draw(draw.Crop(c, l.indent(), -totalLabelWidth, 0, 0))
		}})
	}
	return blocks
}

func (l stackLayout) lineHeight() vg.Length { return 1.2 * l.text.Font.Size }

func (l stackLayout) heightOf(g barGroup) vg.Length {
	lines := vg.Length(len(wrapToFit(g.name, l.text, l.groups)))
	return max(vg.Length(len(g.bars))*l.pitch, lines*l.lineHeight()) + 0.4*l.pitch
}

// drawGroups draws the bars in the plot's data area, and the group and bar names starting at the x
// coordinate left.
func (l stackLayout) drawGroups(c draw.Canvas, p *plot.Plot, values Axis, left vg.Length, groups []barGroup) {
	top := c.Max.Y
	for _, g := range groups {
		middle := top - l.heightOf(g)/2
		lines := wrapToFit(g.name, l.text, l.groups)
		for i, line := range lines {
			writeAround(c, l.text, left, middle+(vg.Length(len(lines)-1)/2-vg.Length(i))*l.lineHeight(), line)
		}
		for i, b := range g.bars {
			y := middle + (vg.Length(len(g.bars)-1)/2-vg.Length(i))*l.pitch
			name := shorten(b.name, l.text, l.names)
			writeAround(c, l.text, left+l.indent()-padding-l.text.Width(name), y, name)
			l.drawBar(c, p, values, b, y)
		}
		top -= l.heightOf(g)
	}
}

// writeAround draws a line of text that is vertically centred on middle.
func writeAround(c draw.Canvas, style text.Style, left, middle vg.Length, line string) {
	write(c, style, vg.Point{X: left, Y: middle - 0.35*style.Font.Size}, line)
}

func (l stackLayout) drawBar(c draw.Canvas, p *plot.Plot, values Axis, b stackedBar, middle vg.Length) {
	at := func(value float64) vg.Length { return c.X(min(max(p.X.Norm(value), 0), 1)) }
	half := 0.43 * l.pitch
	if math.IsNaN(b.total) {
		missing := "no valid result"
		if b.overloaded {
			missing = "overloaded"
		}
		style := l.text
		style.Color = captionGrey
		writeAround(c, style, at(0)+padding, middle, missing)
		return
	}
	if len(b.segments) == 0 {
		fillOf(-1).draw(&c, at(0), middle-half, at(b.total), middle+half)
	}
	sum := 0.0
	unmarked := b.betweenBreaks(values, at(0), at(b.total))
	for _, s := range b.segments {
		left, right := at(sum), at(sum+s.value)
		s.fill.draw(&c, left, middle-half, right, middle+half)
		s.label(c, max(left, unmarked.left), min(right, unmarked.right), middle+1)
		sum += s.value
	}
	b.drawBreaks(c, values, at(0), at(b.total), middle, half)
	end, total := at(b.total), digits.Two.Text(b.total, b.isLowerBound())
	isCut := p.X.Norm(b.high) > 1+1e-9
	switch {
	case b.isLowerBound():
		total = "≥ " + total
	case b.high > b.low && !values.hidesInterval(b): // draw the error bar below the segment labels
		drawInterval(c, at(b.low), at(b.high), middle-max(half-3, 7), isCut)
		if touchesTotal := half < 12; touchesTotal && l.resizing.isActive() {
			end = max(end, at(b.high))
		}
	}
	style, minSize := l.text, 8*point
	if l.resizing.isActive() {
		minSize = minLayoutFont
	}
	for style.Font.Size-1 >= minSize && end+padding+style.Width(total) > c.Max.X+totalLabelWidth {
		style.Font.Size--
	}
	writeAround(c, style, end+padding, middle+1, total)
}

// label draws the segment's name and value inside the segment. If they do not fit, it draws only
// the value, or nothing at all.
func (s segment) label(c draw.Canvas, left, right, middle vg.Length) {
	style := laneText
	style.Color = s.fill.textColour()
	for _, label := range []string{s.name + ": " + roundedText(s.value), roundedText(s.value)} {
		width := style.Width(label)
		if width+1.5*padding > right-left {
			continue
		}
		start := (left + right - width) / 2
		if s.fill.pattern != plainFill {
			fillRectangle(&c, s.fill.colour, start-2, middle-7, start+width+2, middle+7)
		}
		writeAround(c, style, start, middle, label)
		return
	}
}

// drawInterval draws a horizontal error bar, with a white outline that keeps it visible on dark
// segments. If the interval extends beyond the axis, the bar ends in an arrowhead.
func drawInterval(c draw.Canvas, low, high, y vg.Length, isCut bool) {
	const arm = 3 * point
	wings := high
	if isCut {
		wings -= 2 * arm
	}
	for _, style := range []draw.LineStyle{{Color: white, Width: 2.6}, {Color: black, Width: 1.2}} {
		c.StrokeLine2(style, low, y, high, y)
		c.StrokeLine2(style, low, y-arm, low, y+arm)
		c.StrokeLines(style, []vg.Point{{X: wings, Y: y - arm}, {X: high, Y: y}, {X: wings, Y: y + arm}})
	}
}

// roundedText formats a value with two significant digits, or as an integer if it is larger.
func roundedText(value float64) string { return digits.Two.Text(value, false) }

func (b stackedBar) isLowerBound() bool { return b.atLeast || b.overloaded }

// partLegend returns a legend entry for each component that is visible in at least one bar, in
// stacking order.
func partLegend(charts []Chart) (entries []legendEntry) {
	const minVisible = 0.003 // fraction of a bar's total
	for _, chart := range charts {
		for _, curve := range chart.Curves {
			isVisible := func(p Point) bool { return p.Y > minVisible*curve.valueAt(p.X) }
			next := len(entries) // insertion point that preserves this curve's component order
			for _, part := range slices.Backward(curve.Parts) {
				if i := slices.IndexFunc(entries, func(e legendEntry) bool { return e.text == part.Name }); i >= 0 {
					next = i
				} else if slices.ContainsFunc(part.Points, isVisible) {
					entries = slices.Insert(entries, next, legendEntry{fillOf(part.Series), part.Name})
				}
			}
		}
	}
	return entries
}
